import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import type { NodeRuntime } from '../../node-runtime.ts';

/** An ordinary change of leader takes fewer election timeouts than this. */
const ELECTION_TIMEOUTS_MAX = 3;

/** Whether a client is better served by another node, if that one is on the side of the majority. */
export function lacksMajority(runtime: NodeRuntime): boolean {
  if (runtime.isCutOff) return true;
  // A minority that has founded its own cell has a quorum again.
  const state = runtime.current?.state;
  if (state === undefined ? runtime.hasFollowedMinority : leavesSchedules(state)) return true;
  if (runtime.hasQuorum) return false;
  const { asOf = -Infinity, context } = runtime;
  return context.ports.clock.wall() - asOf > ELECTION_TIMEOUTS_MAX * context.timing.electionMs;
}
