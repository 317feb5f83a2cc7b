/** Which sessions may be given work, as the leader tells its planner. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { PlannableSession } from '../../core/plan/planner.ts';
import type { LeaderSessions } from './leader-sessions.ts';

/**
 * Load averages of one minute that differ by less, per core, do not tell which node is quieter now.
 */
const LOAD_STEP = 0.5;

/**
 * Sessions that are alive and want work. Among nodes that are equally free and about equally loaded
 * the leader's own comes first: neither the claim nor the result costs a message there, so a module
 * that everything waits for is done sooner.
 * @param heardAfter a node that was not heard after this time keeps its claims and gets no new
 * ones.
 */
export function plannable(
  all: LeaderSessions,
  self: NodeId,
  heardAfter = -Infinity,
): PlannableSession[] {
  const sessions: PlannableSession[] = [];
  const own = all.ofNode(self)?.load ?? Infinity;
  for (const session of all.all()) {
    const { id, node, slots, load, receiveBytesPerSecond, released, downSince } = session;
    if (released || downSince !== undefined || slots === 0) continue;
    if (session.lastHeardAt < heardAfter || all.isDoubtful(session)) continue;
    const near = Math.abs(load - own) < LOAD_STEP;
    sessions.push({
      session: id,
      slots,
      load: node === self ? own - LOAD_STEP / 2 : near ? own : load,
      bytesPerSecond: coarse(receiveBytesPerSecond),
    });
  }
  return sessions;
}

/**
 * Rounds a speed to steps of an eighth to a quarter. Two nodes on one network are equally fast,
 * whatever their last transfers say.
 */
export function coarse(bytesPerSecond: number): number {
  if (bytesPerSecond <= 0) return 0;
  const step = 2 ** (Math.floor(Math.log2(bytesPerSecond)) - 2);
  return Math.round(bytesPerSecond / step) * step;
}
