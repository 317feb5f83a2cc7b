/** Finds the tasks that a file exports, for `FILE#TASK` and `skein trigger add --all`. */
import { isDeepStrictEqual } from 'node:util';
import { definitionMark, isDefinedPipeline, type DefinedPipeline } from './builder.ts';
import { importScript } from './load-script.ts';
import { refuseFile } from './text/problems.ts';

export interface ExportedTask {
  readonly name: string;
  readonly exportNames: readonly string[];
  /** Only the default export keeps its file's `on`, or one schedule would start every task. */
  readonly pipeline: DefinedPipeline;
  /** Whether the task had an `on` that the default export does not have either. */
  readonly losesEvents: boolean;
}

interface Task extends DefinedPipeline {
  readonly file: string;
  readonly definition: { readonly name: string; readonly on?: unknown };
}

function isTask(value: unknown): value is Task {
  return isDefinedPipeline(value) && value.file !== undefined;
}

/** @throws SkeinError PIPELINE_INVALID if there is no task, or two have the same name */
export async function exportedTasks(file: string): Promise<ExportedTask[]> {
  const own = /\.[cm]?[jt]s$/.test(file) ? await importScript(file) : {};
  // The default export of a CommonJS file is its whole `module.exports`.
  const exports = isTask(own['default']) ? own : { ...own, ...(own['default'] as object) };
  const main = isTask(exports['default']) ? exports['default'] : undefined;
  const byName = new Map<string, ExportedTask>();
  for (const [task, exportNames] of Map.groupBy(Object.keys(exports), (key) => exports[key])) {
    if (!isTask(task)) continue;
    const { on, ...rest } = task.definition;
    const [events, keys] = splitOn(on);
    const definition = { ...rest, ...(keys && { on: keys }) };
    const { name } = definition;
    if (byName.has(name)) refuseFile(file, `it exports two tasks named "${name}"; rename one`);
    byName.set(name, {
      name,
      exportNames,
      pipeline: task === main ? task : { [definitionMark]: true, file: task.file, definition },
      losesEvents:
        events !== undefined && !isDeepStrictEqual(events, splitOn(main?.definition.on)[0]),
    });
  }
  if (byName.size === 0)
    refuseFile(file, 'it exports no task; in TypeScript, write `export const NAME = task(…)`');
  return [...byName.values()];
}

/** Separates `keep-keys`, which every task keeps, from the rest of `on`. */
function splitOn(on: unknown): [events: unknown, keys?: object] {
  if (typeof on !== 'object' || on === null || !('keep-keys' in on)) return [on];
  const { 'keep-keys': time, ...events } = on;
  return [Object.keys(events).length === 0 ? undefined : events, { 'keep-keys': time }];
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
