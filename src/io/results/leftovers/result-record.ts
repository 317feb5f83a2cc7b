/**
 * Records which result has put each file into a destination, and decides which files are left over
 * when a module saves its results there again. Publishing and downloading share these rules.
 */
import { hash } from 'node:crypto';
import type {
  LeftoverAction,
  SavedFile,
  SavedResult,
} from '../../../core/cell/spec/shares/result-identity.ts';
import { parentsOf } from '../../../core/cell/spec/shares/publishing.ts';
import { isSafePath } from '../../../protocol/blobs/tree-codec.ts';

/** The version of a file that Skein is not known to have written. No file matches it. */
export const UNKNOWN_VERSION = '';

/** Besides the new files, a record keeps this many of their leftovers, and of other results. */
export const RECORDED_FILES_MAX = 100_000;

/** The generation of the files that a newer version of their result lacks, until they are moved. */
const SUPERSEDED = 'superseded';
/** The generation of the files that may be from any number of results, so that none is superseded. */
const UNKNOWN_GENERATION = 'unknown';

export interface Leftover {
  readonly path: string;
  readonly version: string;
  /** Whether it belongs only to results that the new ones replace, and not to another item. */
  readonly isReplaced: boolean;
  /**
   * - `superseded`: a newer result has replaced the file's own, and only lacks files of it.
   * - `unclear`: that result also adds names. It may be a new version, or add to a collection.
   *   Or the file's item is absent, while the module has replaced the files of another.
   * - `apart`: no new result has a path in common with the file's own.
   */
  readonly relation: 'superseded' | 'unclear' | 'apart';
}

export interface UpdateOptions {
  /** Another result of the module is reported if it shares this with a new one. */
  readonly scope?: 'directory' | 'file' | undefined;
  /** @default 'warn' */
  readonly action?: LeftoverAction | undefined;
}

export interface RecordUpdate {
  /** The leftovers stay in the record until they are gone, so that a repetition finds them again. */
  readonly record: readonly SavedResult[];
  readonly leftovers: readonly Leftover[];
}

/** A record holds only paths below its destination, so that no other file can be removed. */
export function canRecord(path: string): boolean {
  return isSafePath(path);
}

/** @param found The paths that already had the right content, and so were not written. */
export function updateRecord(
  record: readonly SavedResult[],
  saved: readonly SavedResult[],
  found: ReadonlySet<string>,
  { scope = 'directory', action = 'warn' }: UpdateOptions = {},
): RecordUpdate {
  const recorded = new Map(record.flatMap(versionsOf));
  const versions = new Map(saved.flatMap(versionsOf));
  for (const [path, version] of versions)
    if (found.has(path) && recorded.get(path) !== version) versions.set(path, UNKNOWN_VERSION);
  const results = saved.map((result) => new NewResult(result, versions));
  const byName = Map.groupBy(results, ({ saved }) => fullNameOf(saved));
  const sharesDirectory = directoryTest(results);
  const owners = new Set(saved.map(({ owner }) => owner));
  const replacing = new Set(
    saved
      .filter(({ files }) => files.some(([path]) => recorded.has(path)))
      .map(({ owner }) => owner),
  );

  const others: SavedResult[] = [];
  const missing = new Map<string, Omit<Leftover, 'isReplaced'>>();
  for (const earlier of record) {
    const rest = earlier.files.filter(([path]) => !versions.has(path));
    const namesakes = earlier.name === null ? [] : (byName.get(fullNameOf(earlier)) ?? []);
    const successor = namesakes.find((result) => result.replaces(earlier));
    const sharesFile = owners.has(earlier.owner) && rest.length < earlier.files.length;
    const isNear = sharesFile || (scope === 'directory' && sharesDirectory(earlier));
    const relationOf =
      successor?.relationTo(earlier) ??
      (() => (replacing.has(earlier.owner) ? 'unclear' : 'apart'));
    if (successor !== undefined || isNear)
      for (const file of rest)
        missing.set(file[0], { path: file[0], version: file[1], relation: relationOf(file) });
    const isSuperseded = (file: SavedFile): boolean =>
      action !== 'keep' && relationOf(file) === 'superseded';
    if (successor !== undefined) successor.inherit(rest, generationOf(earlier), isSuperseded);
    else if (earlier.name === null) others.push({ ...earlier, files: rest });
    else others.push(withoutOverwritten(earlier, versions));
  }

  const held = pathsOf(others);
  const ofOtherModules = pathsOf(others.filter(({ owner }) => !owners.has(owner)));
  return {
    record: [...withNewestLeftovers(results), ...newestOf(others)],
    leftovers: [...missing.values()]
      .filter(({ path }) => !ofOtherModules.has(path))
      .map((file) => ({ ...file, isReplaced: !held.has(file.path) })),
  };
}

function versionsOf({ files }: SavedResult): [path: string, version: string][] {
  return files.map(([path, version]) => [path, version]);
}

/** Names the latest files of a recorded result, so that they stay apart from earlier ones. */
function generationOf({ files }: SavedResult): string {
  const latest = files.filter(([, , generation]) => generation === undefined);
  return hash('sha256', JSON.stringify(latest), 'base64url').slice(0, 8);
}

/** Marks the latest files of a result as saved together, for a record that has no ledger to say so. */
export function withLatestGeneration(result: SavedResult): SavedResult {
  return withGeneration(result, generationOf(result));
}

/** Version 0.7.0 lists the files of a result and of its earlier ones without a generation. */
export function withUnknownGenerations(result: SavedResult): SavedResult {
  return withGeneration(result, UNKNOWN_GENERATION);
}

function withGeneration(result: SavedResult, otherwise: string): SavedResult {
  const files = result.files.map(([path, version, generation = otherwise]): SavedFile => [
    path,
    version,
    generation,
  ]);
  return { ...result, files };
}

class NewResult {
  readonly saved: SavedResult;
  readonly directory: string;
  readonly #files: ReadonlyMap<string, string>;
  readonly #inherited = new Map<string, SavedFile>();

  constructor(saved: SavedResult, versions: ReadonlyMap<string, string>) {
    this.saved = saved;
    this.directory = directoryOf(saved);
    this.#files = new Map(saved.files.map(([path]) => [path, versions.get(path)!]));
  }

  /** @param earlier A result with the same owner and name. */
  replaces(earlier: SavedResult): boolean {
    const { key, depth = Infinity } = this.saved;
    if (key !== undefined && key === earlier.key) return true;
    if (earlier.files.some(([path]) => this.#files.has(path))) return true;
    const isOwnDirectory = this.directory !== '' && this.directory.split('/').length >= depth;
    return isOwnDirectory && this.directory === directoryOf(earlier);
  }

  /** Returns a function that tells how this result relates to a file that only `earlier` has. */
  relationTo({ files }: SavedResult): (file: SavedFile) => Leftover['relation'] {
    const common = files.filter(([path]) => this.#files.has(path));
    const replaced = new Set(common.map(([, , generation]) => generation));
    const addsFiles = common.length < this.#files.size;
    // The latest files come first. A repetition of an older result adds names to them.
    const latest = files[0]?.[2];
    return ([, , generation]) => {
      if (generation === SUPERSEDED) return 'superseded';
      if (!replaced.has(generation)) return 'apart';
      const addsNames = addsFiles || (generation === latest && replaced.size > 1);
      return addsNames || generation === UNKNOWN_GENERATION ? 'unclear' : 'superseded';
    };
  }

  /** @param latest The generation of those files that have none yet. */
  inherit(
    files: readonly SavedFile[],
    latest: string,
    isSuperseded: (file: SavedFile) => boolean,
  ): void {
    for (const file of files) {
      const [path, version, generation = latest] = file;
      this.#inherited.set(path, [path, version, isSuperseded(file) ? SUPERSEDED : generation]);
    }
  }

  get inheritedCount(): number {
    return this.#inherited.size;
  }

  recorded(inheritedMax: number): SavedResult {
    const inherited = [...this.#inherited.values()].slice(0, inheritedMax);
    return { ...this.saved, files: [...this.#files, ...inherited] };
  }
}

/** Without a limit, the record of results that accumulate would grow with every run. */
function withNewestLeftovers(results: readonly NewResult[]): SavedResult[] {
  const total = results.reduce((sum, { inheritedCount }) => sum + inheritedCount, 0);
  const fraction = Math.min(1, RECORDED_FILES_MAX / total);
  return results.map((result) => result.recorded(Math.round(result.inheritedCount * fraction)));
}

/** Returns a test for whether a result is in, above or below a new directory of its module. */
function directoryTest(results: readonly NewResult[]): (earlier: SavedResult) => boolean {
  const directories = new Set<string>();
  const above = new Set<string>();
  for (const { saved, directory } of results) {
    if (saved.files.length === 0) continue;
    const declared = directory.split('/').slice(0, saved.depth).join('/');
    directories.add(saved.owner + declared);
    for (const parent of withParents(declared)) above.add(saved.owner + parent);
  }
  return (earlier) => {
    const directory = directoryOf(earlier);
    if (above.has(earlier.owner + directory)) return true;
    return withParents(directory).some((parent) => directories.has(earlier.owner + parent));
  };
}

function withParents(directory: string): string[] {
  return ['', ...parentsOf(directory), directory];
}

/** Returns the deepest directory that has all files of a result. */
function directoryOf({ files }: SavedResult): string {
  const parents = parentsOf(files[0]?.[0] ?? '');
  for (const [path] of files)
    while (parents.length > 0 && !path.startsWith(`${parents.at(-1)}/`)) parents.pop();
  return parents.at(-1) ?? '';
}

function fullNameOf({ owner, name }: SavedResult): string {
  return JSON.stringify([owner, name]);
}

/** Results share a file for as long as they agree on its content. */
function withoutOverwritten(
  result: SavedResult,
  versions: ReadonlyMap<string, string>,
): SavedResult {
  const files = result.files.filter(([path, own]) => (versions.get(path) ?? own) === own);
  return { ...result, files };
}

function newestOf(results: readonly SavedResult[]): SavedResult[] {
  const newest: SavedResult[] = [];
  let count = 0;
  for (const result of results) {
    if (count >= RECORDED_FILES_MAX) break;
    count += result.files.length;
    if (result.files.length > 0) newest.push(result);
  }
  return newest;
}

export function pathsOf(results: readonly SavedResult[]): Set<string> {
  return new Set(results.flatMap(({ files }) => files.map(([path]) => path)));
}

export function withoutPaths(
  results: readonly SavedResult[],
  paths: Pick<ReadonlySet<string>, 'has'>,
): SavedResult[] {
  return results.map((result) => ({
    ...result,
    files: result.files.filter(([path]) => !paths.has(path)),
  }));
}

/** Checks a record that was read from a file. No path in it may leave the destination. */
export function isResultRecord(value: unknown): value is SavedResult[] {
  const isFile = (file: unknown): boolean =>
    Array.isArray(file) && typeof file[0] === 'string' && isSafePath(file[0]);
  const isResult = (result: Partial<SavedResult> | null): boolean =>
    typeof result?.owner === 'string' && Array.isArray(result.files) && result.files.every(isFile);
  return Array.isArray(value) && value.every(isResult);
}
