/** Formatting helpers for explanations: lists, durations, and the names of nodes and modules. */
import { moduleTitle } from '../../cell/state/item-names.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { NAMES_SHOWN_MAX } from '../limits.ts';
import { fallbackName } from '../../lib/worker-ids.ts';

/** Formats a list of names as `a`, `a and b` or `a, b, c, d and 12 more`. */
export function formatList(names: readonly string[]): string {
  if (names.length > NAMES_SHOWN_MAX)
    return `${names.slice(0, NAMES_SHOWN_MAX).join(', ')} and ${names.length - NAMES_SHOWN_MAX} more`;
  return names.length < 2
    ? (names[0] ?? '')
    : `${names.slice(0, -1).join(', ')} and ${names.at(-1)!}`;
}

/** Formats a duration in whole units, rounded down: `14 s`, `3 min`, `2 h`, `5 d`. */
export function formatSpan(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800
    ? `${Math.floor(seconds / 3_600)} h`
    : `${Math.floor(seconds / 86_400)} d`;
}

export function formatCount(amount: number, noun: string): string {
  return `${amount} ${noun}${amount === 1 ? '' : 's'}`;
}

export function nodeName(state: CellState, node: NodeId | ''): string {
  return node === '' ? 'a node' : (state.nodeNames.get(node) ?? fallbackName(node));
}

/** Formats a module with its short run ID: `ab3d/encode`, `ab3d/test (linux, 22)`. */
export function moduleLabel(module: ModuleRecord): string {
  return `${module.run.shortId}/${moduleTitle(module)}`;
}

/** Formats where and for how long an execution has been running, such as "on node-b for 3 min". */
export function onNode(
  state: CellState,
  { nodeId, startedAt }: Pick<ModuleRecord, 'nodeId' | 'startedAt'>,
  now: number,
): string {
  return `on ${nodeName(state, nodeId)} for ${formatSpan(now - startedAt)}`;
}

/** Formats an ordinal number: `2nd`, `3rd`. */
export function ordinal(number: number): string {
  const last = number % 100 >= 11 && number % 100 <= 13 ? 0 : number % 10;
  return `${number}${last === 1 ? 'st' : last === 2 ? 'nd' : last === 3 ? 'rd' : 'th'}`;
}
