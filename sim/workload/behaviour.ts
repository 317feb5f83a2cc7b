/** What a simulated module does, written in the place of its shell command, e.g. `ok 120` or `late 3000`. */
import type { Json, ModuleSpec } from '../../src/core/cell/spec/types.ts';
import { Hasher } from '../../src/core/lib/hash.ts';
import { jsonText } from '../../src/core/lib/json-text.ts';

/**
 * - `ok`, `fail`: ends with that after the time given.
 * - `flaky`: fails the first time, then `ok`.
 * - `hang`: never ends by itself; killed by its timeout.
 * - `late`: ends with `ok`, and when told to stop goes on as long as the grace lets it.
 */
export type BehaviourKind = 'ok' | 'fail' | 'flaky' | 'hang' | 'late';

export interface Behaviour {
  readonly kind: BehaviourKind;
  readonly durationMs: number;
  /** When its first execution began, virtual ms, if that was before the simulation: it takes what is left then. */
  readonly sinceMs?: number;
}

const kinds: readonly string[] = ['ok', 'fail', 'flaky', 'hang', 'late'] satisfies BehaviourKind[];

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
 * The value that a module puts out: a function of its name and of what it needs, so that a result which was computed
 * from wrong inputs shows at the end of the run.
 * @param item of an item of a `foreach`: the value or the cid that it is. Where it stands in its list does not count, as a
 *   cached result may be that of another place.
 * @param generation of a module that varies.
 */
export function outputOf(
  name: string,
  needs: Readonly<Record<string, Readonly<Record<string, Json>>>>,
  item?: Json,
  generation = 1,
): number {
  const hasher = new Hasher().text(ownName(name));
  for (const need of Object.keys(needs).sort()) {
    const sum = needs[need]?.['sum'];
    // What it only comes `after` gives nothing, and is no part of the key of a cached result.
    if (sum !== undefined) hasher.text(need).text(jsonText(sum));
  }
  if (item !== undefined) hasher.text(jsonText(item));
  if (generation > 1) hasher.text(`made again ${generation}`);
  return hasher.digest()[0];
}

/** Set in the environment of a module that puts out something else when it runs again since its files were lost. */
export const VARIES_VARIABLE = 'VARIES';

/** `m3` for the item `m3[7]` too. */
export function ownName(name: string): string {
  return name.replace(/\[\d+\]$/, '');
}

/** Set in the environment of a module that puts out a list: how many items it has, and `text` or `matrix` if it is told as one. */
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

/** The items that `listOutput` stands for. */
export function itemsOfList(output: Json | undefined): readonly Json[] {
  const list = (typeof output === 'string' ? JSON.parse(output) : (output ?? [])) as
    | Json[]
    | { n: Json[] };
  return Array.isArray(list) ? list : list.n.map((n) => ({ n, os: 'a' }));
}

/** Set in the environment of a module that the system kills when fewer bytes are reserved for it. */
export const MEMORY_VARIABLE = 'MEMORY';

/** How a simulated module behaves, whatever kind it is. */
export function behaviourText({ action }: ModuleSpec): string {
  if (action.type === 'run') return action.command;
  return action.type === 'bundle' ? action.export : action.function;
}
