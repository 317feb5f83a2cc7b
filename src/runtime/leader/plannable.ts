/** Selects the sessions that the planner may assign work to. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { PlannableSession } from '../../core/plan/planner.ts';
import type { LeaderSessions } from './sessions/leader-sessions.ts';

/** Per-core one-minute load averages that differ by less than this are treated as equal. */
const LOAD_STEP = 0.5;

/**
 * Returns the live sessions that accept work. Among nodes with equal free capacity and similar
 * load, the leader is preferred: its claims and results need no network messages, so modules on the
 * critical path finish sooner.
 * @param heardAfter Nodes whose last message is older than this time are excluded. They keep their
 * existing claims.
 * @param canQueue Whether a node's version takes claims ahead.
 */
export function plannable(
  all: LeaderSessions,
  self: NodeId,
  heardAfter = -Infinity,
  canQueue: (node: NodeId) => boolean = () => false,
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
      gpuHolders: session.gpuHolders,
      canQueue: canQueue(node),
    });
  }
  return sessions;
}

/**
 * Rounds a transfer rate coarsely, keeping three significant bits. Nodes on the same network then
 * compare as equal despite measurement noise.
 */
export function coarse(bytesPerSecond: number): number {
  if (bytesPerSecond <= 0) return 0;
  const step = 2 ** (Math.floor(Math.log2(bytesPerSecond)) - 2);
  return Math.round(bytesPerSecond / step) * step;
}
