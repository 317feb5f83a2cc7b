/**
 * The behaviour of a simulated module, written in place of its shell command, such as `ok 120` or
 * `late 3000`.
 */
import type { Json, ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { Hasher } from '../../src/core/lib/hash.ts';
import { jsonText } from '../../src/core/lib/json-text.ts';
import type { Execution } from '../../src/ports/executor.ts';
import { TASK_EXPORT } from '../../src/core/cell/spec/task-modules.ts';

/**
 * How a simulated module ends:
 * - `ok`, `fail`: it succeeds or fails after the given time.
 * - `exact`: like `ok`, but its duration does not vary.
 * - `flaky`: it fails on the first attempt and then succeeds.
 * - `hang`: it runs until its timeout kills it.
 * - `late`: like `ok`, but it ignores SIGTERM for its whole grace period.
 */
export type BehaviourKind = 'ok' | 'exact' | 'fail' | 'flaky' | 'hang' | 'late';

export interface Behaviour {
  readonly kind: BehaviourKind;
  readonly durationMs: number;
  /**
   * Virtual start time of a first execution that began before the simulation. That execution takes
   * only the remaining time.
   */
  readonly sinceMs?: number;
}

const kinds: readonly string[] = [
  'ok',
  'exact',
  'fail',
  'flaky',
  'hang',
  'late',
] satisfies BehaviourKind[];

export function commandOf({ kind, durationMs, sinceMs }: Behaviour): string {
  return `${kind} ${durationMs}${sinceMs === undefined ? '' : ` ${sinceMs}`}`;
}

export function behaviourOf(command: string): Behaviour {
  const [kind = '', durationMs = '', sinceMs] = command.split(' ');
  if (!kinds.includes(kind) || !(Number(durationMs) >= 0))
    throw new Error(`not a simulated command: ${command}`);
  return {
    kind: kind as BehaviourKind,
    durationMs: Number(durationMs),
    ...(sinceMs === undefined ? {} : { sinceMs: Number(sinceMs) }),
  };
}

/**
 * Computes a module's output value from its name and its dependencies' outputs, so that a result
 * from wrong inputs is detectable.
 * @param item The value or CID of a `foreach` item. Its position is ignored, since a cached result
 * may come from another position.
 * @param generation The generation, for a module whose output varies between rebuilds.
 */
export function outputOf(
  name: string,
  needs: Execution['needs'],
  item?: Json,
  generation = 1,
): number {
  const hasher = new Hasher().text(ownName(name));
  for (const need of Object.keys(needs).sort()) {
    const sum = needs[need]?.['sum'];
    // An `after` dependency passes no outputs and is not part of the cache key.
    if (sum !== undefined) hasher.text(need).text(jsonText(sum));
  }
  if (item !== undefined) hasher.text(jsonText(item));
  if (generation > 1) hasher.text(`made again ${generation}`);
  return hasher.digest()[0];
}

/** Returns the output value of an execution. */
export function sumOf({ spec, needs, item, generation }: Execution): number {
  return outputOf(
    spec.name,
    spec.env[ITEM_ONLY_VARIABLE] === undefined ? needs : {},
    item === undefined ? undefined : (item.file?.cid ?? item.value),
    spec.env[VARIES_VARIABLE] === undefined ? 1 : generation,
  );
}

/** Identifies an execution's inputs. Its own generation is not one of them, and a merge may raise it. */
export function inputsSumOf(execution: Execution): number {
  return sumOf({ ...execution, generation: 1 });
}

/** Environment variable that makes a module produce a different output each time it is rebuilt. */
export const VARIES_VARIABLE = 'VARIES';

/** Every execution of a module that sets this environment variable has different output files. */
export const UNIQUE_FILES_VARIABLE = 'UNIQUE_FILES';

/** Environment variable with the size of an item's only output file, which is named after the item. */
export const RESULT_BYTES_VARIABLE = 'RESULT_BYTES';

/** Environment variable with the attempt whose failure is final. */
export const FINAL_ATTEMPT_VARIABLE = 'FINAL_ATTEMPT';

/** Environment variable with the virtual time until which a task throws `RetryLater`. */
export const REFUSED_UNTIL_VARIABLE = 'REFUSED_UNTIL';

/** Environment variable that makes an item's output depend on its item alone. */
export const ITEM_ONLY_VARIABLE = 'ITEM_ONLY';

/** Strips the item index from a name: `m3[7]` becomes `m3`. */
export function ownName(name: string): string {
  return name.replace(/\[\d+\]$/, '');
}

/**
 * Environment variable that makes a module output a list: the number of items, optionally followed
 * by the format `text` or `matrix`.
 */
export const LIST_VARIABLE = 'LIST';

export function listOutput(
  env: Readonly<Record<string, string>>,
  sum: number,
): Record<string, Json> {
  const [count, form] = (env[LIST_VARIABLE] ?? '').split(' ');
  if (count === undefined || count === '') return {};
  const list = Array.from({ length: Number(count) }, (_, at) => sum + at);
  if (form === 'matrix')
    return { list: JSON.stringify({ n: list, os: ['a', 'b'], exclude: [{ os: 'b' }] }) };
  return { list: form === 'text' ? JSON.stringify(list) : list };
}

/** Returns the items of a list produced by `listOutput`. */
export function itemsOfList(output: Json | undefined): readonly Json[] {
  const list = (typeof output === 'string' ? JSON.parse(output) : (output ?? [])) as
    | Json[]
    | { n: Json[] };
  return Array.isArray(list) ? list : list.n.map((n) => ({ n, os: 'a' }));
}

/**
 * Environment variable with the bytes that a module uses. The module is killed if less memory is
 * reserved.
 */
export const MEMORY_VARIABLE = 'MEMORY';

/** Environment variable with the length of a further output, `text`, whose end is also the log. */
export const TEXT_VARIABLE = 'TEXT';

export function textOutput(length: number, sum: number): string {
  return ''.padEnd(length, `${sum} `);
}

/** The environment variable that names a service whose log a module leaves beside its own. */
export const SERVICE_VARIABLE = 'SERVICE';
/** A module with this variable leaves its value as a summary, if its log has a blob. */
export const SUMMARY_VARIABLE = 'SUMMARY';

/** The column in which a row of a table maps module names to its own behaviour in them. */
export const BEHAVIOURS_COLUMN = 'behaviours';

/** Returns the behaviour string of an execution, which a row of a table may set for itself. */
export function behaviourTextOf({ spec, item }: Execution): string {
  const row = spec.rows && (item?.value as Record<string, Record<string, string>> | undefined);
  return row?.[BEHAVIOURS_COLUMN]?.[ownName(spec.name)] ?? behaviourText(spec);
}

/** Returns a simulated module's behaviour string, for any kind of action. */
export function behaviourText({ action }: ModuleSpec): string {
  if (action.type === 'run') return action.command;
  if (action.type === 'steps') return action.steps[0]?.command ?? '';
  if (action.type === 'worker') return JSON.parse(action.with) as string;
  if (action.type === 'bundle' && action.export === TASK_EXPORT) return action.sourceName;
  return action.type === 'registered' ? action.function : action.export;
}

/** A module that sets this environment variable ignores a failed write of its result, and exits with 0. */
export const CARELESS_VARIABLE = 'SIM_CARELESS';
