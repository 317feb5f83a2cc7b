/** Maps the artifacts of a downloaded run to safe paths of the form MODULE/OUTPUT/…. */

/** The file with the run's details, stored beside the module directories. */
export const RUN_FILE = 'run.json';

/** A module or `foreach` item of a run. */
export interface ResultMaker {
  readonly name: string;
  readonly item: { readonly of: string; readonly index: number } | null;
  /** The number of items, if this is a `foreach` module. */
  readonly items: number | null;
}

/**
 * Returns the directory of each module. The items of a `foreach` module get numbered subdirectories
 * in that module's directory. Names that would collide, such as `a/b` and `a_b`, get distinct
 * directories. The result does not depend on which modules are downloaded.
 */
export function moduleDirectories(modules: readonly ResultMaker[]): Map<string, string> {
  const folders = new Map<string, string>();
  const taken = new Set([RUN_FILE]);
  for (const { name, item } of modules) {
    if (item !== null) continue;
    const wanted = safeDirectoryName(name);
    let folder = wanted;
    for (let again = 2; taken.has(folder); again++) folder = `${wanted}~${again}`;
    taken.add(folder);
    folders.set(name, folder);
  }
  const items = new Map(modules.map(({ name, items: count }) => [name, count ?? 0]));
  for (const { name, item } of modules) {
    if (item === null) continue;
    const digits = String(Math.max(0, (items.get(item.of) ?? 0) - 1)).length;
    folders.set(
      name,
      `${folders.get(item.of) ?? safeDirectoryName(item.of)}/${String(item.index).padStart(digits, '0')}`,
    );
  }
  return folders;
}

/** Sanitises an untrusted name, so that it cannot escape its parent directory. */
export function safeDirectoryName(name: string): string {
  return /^\.{0,2}$/.test(name) ? `_${name}` : name.replaceAll(/[/\\\0]/g, '_');
}

/** Sanitises each component of an untrusted path. */
export function safePath(file: string): string {
  return file.split('/').map(safeDirectoryName).join('/');
}

/**
 * Returns the wanted module with its items, or all modules if `wanted` is undefined.
 * @param find Resolves display names and name prefixes.
 */
export async function selectModules<T extends Pick<ResultMaker, 'name' | 'item'>>(
  { moduleList }: { readonly moduleList: readonly T[] },
  wanted: string | undefined,
  find: (wanted: string) => Promise<Pick<ResultMaker, 'name'>>,
): Promise<readonly T[]> {
  if (wanted === undefined) return moduleList;
  const called = (asked: string): readonly T[] =>
    moduleList.filter(({ name, item }) => name === asked || item?.of === asked);
  const exact = called(wanted);
  return exact.length > 0 ? exact : called((await find(wanted)).name);
}
