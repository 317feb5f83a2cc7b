/** Reads the layout of an `exec` run from its specification, for a download by another command. */
import { filesOf } from '../../../../core/cell/spec/files/files.ts';
import { sourceParam } from '../../../../core/cell/spec/files/source.ts';
import type { ModuleSpec, RunSpec } from '../../../../core/cell/spec/types.ts';
import { itemOfListedPath, itemOfNumberedValue } from '../../../../core/lib/paths/exec-item.ts';
import type { ModuleJson } from '../../../../http/views/runs.ts';
import type { DownloadFile } from '../../../../io/results/result-tree.ts';
import type { Tree, Trees } from '../../../../client/download/trees.ts';
import { linksAmong, mirroredPath, type Layout, type RunTask, type SentFile } from './layout.ts';
import { STDOUT } from '../invocation.ts';
import { withheldBits } from './withheld-bits.ts';
import { execRowOf } from '../../../../core/cell/spec/lists/exec-rows.ts';
import { submittedRows } from '../../../../core/cell/spec/lists/rows.ts';
import { directoryOfScript } from '../../../../upgrade/exec/stored-script.ts';

function directoryOf(module: ModuleSpec): string | undefined {
  return module.invocation?.directory ?? directoryOfScript(module);
}

/** Whether `skein exec` submitted the run. A pipeline may have the name `exec` too. */
export function isExecSpec({ name, modules }: RunSpec): boolean {
  return name === 'exec' && modules.every((module) => directoryOf(module) !== undefined);
}

/** Returns a text that is equal only for the runs of one command, whatever their items. */
export function storedCommand({ modules }: RunSpec, { runId, shared }: Layout): string {
  const module = modules[0]!;
  const mayHaveStdin = module.invocation?.stdin !== '';
  if (mayHaveStdin) return runId;
  const withoutItems = { ...module, foreach: undefined, rows: undefined };
  return JSON.stringify([withoutItems, shared.map(({ path }) => path)]);
}

/**
 * @param home The directory that takes the place of the one in which `skein exec` ran. No result is
 * placed outside it.
 */
export async function storedLayout(
  runId: string,
  spec: RunSpec,
  home: string,
  trees: Trees,
): Promise<Layout> {
  const first = spec.modules[0]!;
  const directory = directoryOf(first)!;
  const local = (remote: string): string => mirroredPath(home, directory, remote);
  const sentFile = ({ path, cid, size, executable, marks, link }: DownloadFile): SentFile => ({
    path: local(path),
    cid,
    size,
    executable,
    mode: marks?.mode,
    ...(link !== undefined && { link: local(link) }),
  });
  const treeOf = async (param: string): Promise<Tree> =>
    Object.hasOwn(spec.params, param)
      ? trees.of(spec.params[param] as ModuleJson['files'][string])
      : { files: [] };
  const linksOf = ({ folders = [] }: Tree): Layout['links'] =>
    linksAmong(folders).map(({ path, link }) => ({ path: local(path), link: local(link) }));
  const source = await treeOf(sourceParam(''));
  const tasks: Unnumbered[] = [];
  for (const module of spec.modules) {
    const { name, foreach, invocation } = module;
    if (foreach === undefined || foreach.source.type === 'nodes') tasks.push({ module: name });
    else if (module.rows !== undefined) {
      const rows = submittedRows(module).map((row) => execRowOf(row)!);
      await trees.load(rows.flatMap(({ tree }) => tree ?? []));
      for (const [at, { argument, number, tree }] of rows.entries()) {
        const own = tree && (await trees.of(tree));
        const inputs = own && { inputs: own.files.map(sentFile), links: linksOf(own) };
        tasks.push({ module: `${name}[${at}]`, argument, number, ...inputs });
      }
    } else if (foreach.source.type === 'list')
      for (const [at, value] of (foreach.source.values as readonly string[]).entries()) {
        const item = invocation?.isNumbered === true ? itemOfNumberedValue(value) : undefined;
        tasks.push({ module: `${name}[${at}]`, argument: value, ...item });
      }
    else
      for (const [at, file] of (await treeOf(name)).files.entries()) {
        const { argument, number } = itemOfListedPath(file.path)!;
        tasks.push({
          module: `${name}[${at}]`,
          argument,
          // Without an invocation, the numbers start again in each module.
          ...(invocation !== undefined && { number }),
          file: sentFile({ ...file, path: `${directory}/${argument}` }),
        });
      }
  }
  const outputs = filesOf(first).outputs.filter(({ name }) => name !== STDOUT);
  return {
    runId,
    directory,
    outputs: Object.fromEntries(outputs.map(({ name, pattern }) => [name, pattern])),
    allowed: [home],
    shared: source.files.map(sentFile),
    links: linksOf(source),
    withheldBits: withheldBits(spec),
    tasks: numbered(tasks),
  };
}

type Unnumbered = Omit<RunTask, 'number'> & { readonly number?: number };

/** Gives the tasks without a number the unused ones, in order. */
function numbered(tasks: readonly Unnumbered[]): RunTask[] {
  const used = new Set(tasks.map(({ number }) => number));
  let last = 0;
  const unused = (): number => {
    do last++;
    while (used.has(last));
    return last;
  };
  return tasks
    .map((task) => ({ ...task, number: task.number ?? unused() }))
    .toSorted((a, b) => a.number - b.number);
}
