/** Describes executions that were signalled to stop and are within their `grace` period. */
import { specOf } from '../../cell/state/accessors.ts';
import { graceMsOf } from '../../cell/spec/policy.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { ModuleSpec } from '../../cell/spec/types.ts';
import type { SessionId } from '../../lib/ids.ts';
import { formatSpan } from '../../text/duration.ts';
import type { SessionStatus } from './nodes.ts';
import { nodeName } from './format.ts';
import { kindOf } from '../../../records/actions.ts';

/**
 * Describes a claimed module that has exceeded its timeout, or returns '' if it has time left. A
 * node does not report when it signals a module to stop, so the signal is inferred from the elapsed
 * time.
 */
export function overdueText(module: ModuleRecord, now: number): string {
  const spec = specOf(module);
  const overMs = now - module.startedAt - spec.timeoutMs;
  return spec.timeoutMs === 0 || overMs < 0
    ? ''
    : `exceeded its timeout of ${formatSpan(spec.timeoutMs)} and was signalled to stop ${formatSpan(overMs)} ago${killText(spec, overMs)}`;
}

/**
 * Whether the module was cancelled but is still running on its node. Without a leader, this is
 * known only for modules that hold a limit or a concurrency group.
 */
export function isStopping(
  state: CellState,
  { phase, nodeId, fence }: ModuleRecord,
  outlook: ReadonlyMap<SessionId, SessionStatus> | undefined,
): boolean {
  if (phase !== 'cancelled' || nodeId === '') return false;
  const known = outlook?.get(state.sessionOfNode.get(nodeId) ?? 0);
  return state.ending.has(fence) || known?.running?.some((one) => one.fence === fence) === true;
}

/**
 * Describes a cancelled module that is still running.
 * @param spec The module's specification, or undefined if it is no longer stored.
 */
export function stoppingText(
  state: CellState,
  { nodeId, finishedAt }: ModuleRecord,
  spec: ModuleSpec | undefined,
  now: number,
): string {
  const agoMs = now - finishedAt;
  const kill =
    spec === undefined ? '; it will be killed when its `grace` period ends' : killText(spec, agoMs);
  return `was signalled to stop ${formatSpan(agoMs)} ago and is still running on ${nodeName(state, nodeId)}${kill}`;
}

function killText(spec: ModuleSpec, agoMs: number): string {
  // A function that runs inside the node's process cannot be killed.
  if (!kindOf(spec.action).killable) return '';
  const graceMs = graceMsOf(spec);
  const grace = `its \`grace\` period of ${formatSpan(graceMs)}`;
  return agoMs < graceMs
    ? `; it will be killed in ${formatSpan(graceMs - agoMs + 999)}, when ${grace} ends`
    : `; ${grace} has ended`;
}
