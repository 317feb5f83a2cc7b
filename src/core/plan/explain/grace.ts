/** Executions that were told to stop, and have their `grace` to do so. */
import { specOf } from '../../cell/state/accessors.ts';
import { graceMsOf } from '../../cell/spec/policy.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import type { SessionId } from '../../lib/ids.ts';
import type { NodeOutlook } from './nodes.ts';
import { nodeName, span } from './format.ts';
import { kindOf } from '../../../records/actions.ts';

/**
 * Of a module that is claimed. Its node stops it without a word to anybody, so only the clock tells.
 * @returns '' while it has time left.
 */
export function overdueText(module: ModuleRecord, now: number): string {
  const spec = specOf(module);
  const overMs = now - module.startedAt - spec.timeoutMs;
  return spec.timeoutMs === 0 || overMs < 0
    ? ''
    : `exceeded its timeout of ${span(spec.timeoutMs)} and was signalled to stop ${span(overMs)} ago${killText(spec, overMs)}`;
}

/** It is cancelled, and its node still has it. Without a leader that is known of those that hold a limit or a group. */
export function isStopping(
  state: CellState,
  { phase, nodeId, fence }: ModuleRecord,
  outlook: ReadonlyMap<SessionId, NodeOutlook> | undefined,
): boolean {
  if (phase !== 'cancelled' || nodeId === '') return false;
  const known = outlook?.get(state.sessionOfNode.get(nodeId) ?? 0);
  return state.ending.has(fence) || known?.running?.some((one) => one.fence === fence) === true;
}

/** @param spec undefined when it is not kept. */
export function stoppingText(
  state: CellState,
  { nodeId, finishedAt }: ModuleRecord,
  spec: ModuleSpec | undefined,
  now: number,
): string {
  const agoMs = now - finishedAt;
  const kill =
    spec === undefined ? '; it will be killed when its `grace` period ends' : killText(spec, agoMs);
  return `was signalled to stop ${span(agoMs)} ago and is still running on ${nodeName(state, nodeId)}${kill}`;
}

function killText(spec: ModuleSpec, agoMs: number): string {
  // A function in the process of a node cannot be killed.
  if (!kindOf(spec.action).killable) return '';
  const graceMs = graceMsOf(spec);
  const grace = `its \`grace\` period of ${span(graceMs)}`;
  return agoMs < graceMs
    ? `; it will be killed in ${span(graceMs - agoMs + 999)}, when ${grace} ends`
    : `; ${grace} has ended`;
}
