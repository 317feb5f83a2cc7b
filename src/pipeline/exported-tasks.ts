/** Finds the tasks that a file exports, for `FILE#TASK` and `skein trigger add --all`. */
import { definitionMark, isDefinedPipeline, type DefinedPipeline } from './builder.ts';
import { importScript } from './load-script.ts';
import { refuseFile } from './text/problems.ts';
import { loadedExports, type Exports } from './load-tasks.ts';

export interface ExportedTask {
  readonly name: string;
  readonly exportNames: readonly string[];
  /** Only a default export keeps its file's `on`, or one schedule would start every task. */
  readonly pipeline: DefinedPipeline;
  /** Set if the task's file has an `on` that starts nothing. It says which, and what to do. */
  readonly unusedOn: string | undefined;
}

/** The `on` of one call of `defineTasks`, and those of its tasks by name. */
export interface DeclaredOn {
  readonly ofFile: unknown;
  readonly ofTasks: ReadonlyMap<string, unknown>;
}

interface Task extends DefinedPipeline {
  readonly name: string;
  readonly file: string;
  readonly definition: { readonly name: string; readonly on?: unknown };
  readonly declaredOn: DeclaredOn;
}

function isTask(value: unknown): value is Task {
  return isDefinedPipeline(value) && value.file !== undefined;
}

/** @throws SkeinError PIPELINE_INVALID if there is no task, or two have the same name */
export async function exportedTasks(file: string): Promise<ExportedTask[]> {
  const exports = isScript(file) ? unwrapped(await importScript(file)) : {};
  const byName = new Map<string, ExportedTask>();
  for (const [task, exportNames] of Map.groupBy(Object.keys(exports), (key) => exports[key])) {
    if (!isTask(task)) continue;
    const { name } = task;
    if (byName.has(name)) refuseFile(file, `it exports two tasks named "${name}"; rename one`);
    const exporters = [exports, await exportsOfOwnFile(task)];
    const keepsOn = hasOwnOn(task) || exporters.some((one) => isSameTask(one['default'], task));
    byName.set(name, {
      name,
      exportNames,
      pipeline: keepsOn ? task : withoutEvents(task),
      unusedOn: unusedOn(task, exporters),
    });
  }
  if (byName.size === 0)
    refuseFile(file, 'it exports no task; in TypeScript, write `export const NAME = task(…)`');
  return [...byName.values()];
}

function isScript(file: string): boolean {
  return /\.[cm]?[jt]s$/.test(file);
}

/** The default export of a CommonJS file is its whole `module.exports`. */
function unwrapped(own: Exports): Exports {
  return isTask(own['default']) ? own : { ...own, ...(own['default'] as object) };
}

/** Returns the exports of the file that defines a task, if they decide about an `on`. */
async function exportsOfOwnFile({ file, declaredOn }: Task): Promise<Exports> {
  if (!hasEvents(declaredOn.ofFile) && declaredOn.ofTasks.size === 0) return {};
  return unwrapped(await (loadedExports(file) ?? importScript(file)));
}

/** A file that had to be loaded a second time has other objects for the same tasks. */
function isSameTask(value: unknown, { name, file }: Pick<Task, 'name' | 'file'>): boolean {
  return isTask(value) && value.name === name && value.file === file;
}

function hasOwnOn({ name, declaredOn }: Task): boolean {
  return declaredOn.ofTasks.has(name);
}

function unusedOn({ file, declaredOn }: Task, exporters: readonly Exports[]): string | undefined {
  const exported = exporters.flatMap((exports) => Object.values(exports));
  for (const name of declaredOn.ofTasks.keys())
    if (!exported.some((value) => isSameTask(value, { name, file })))
      return `the \`on\` of task "${name}" starts nothing, because ${file} does not export that task; export it`;
  const isTaken = exporters.some(
    ({ default: main }) => isTask(main) && main.file === file && !hasOwnOn(main),
  );
  if (isTaken || !hasEvents(declaredOn.ofFile)) return undefined;
  return `the \`on\` of defineTasks in ${file} starts nothing, because it applies only to a default export without an \`on\` of its own; move it into the options of a task`;
}

/** `keep-keys` starts nothing, and every task of the file keeps it. */
function hasEvents(on: unknown): boolean {
  if (typeof on !== 'object' || on === null) return on !== undefined;
  return Object.keys(on).some((key) => key !== 'keep-keys');
}

function withoutEvents({ file, definition: { on, ...rest } }: Task): DefinedPipeline {
  const time: unknown = Reflect.get(Object(on), 'keep-keys');
  const definition = { ...rest, ...(time !== undefined && { on: { 'keep-keys': time } }) };
  return { [definitionMark]: true, file, definition };
}

/** Splits `jobs.ts#charge`. Returns undefined for any other path. */
export function parseTaskPath(text: string): { file: string; task: string } | undefined {
  const match = /^(.+\.[cm]?[jt]s)#([\w$.-]+)$/.exec(text);
  return match === null ? undefined : { file: match[1]!, task: match[2]! };
}

/** @param wanted The name of the task, or else that of its export. */
export async function exportedTask(file: string, wanted: string): Promise<ExportedTask> {
  const tasks = await exportedTasks(file);
  const names = tasks.map(({ name }) => name).join(', ');
  return (
    tasks.find(({ name }) => name === wanted) ??
    tasks.find(({ exportNames }) => exportNames.includes(wanted)) ??
    refuseFile(file, `it exports no task "${wanted}"; its tasks are ${names}`)
  );
}
