/**
 * Computes the cluster-wide data in the leader's keepalive replies: the tools that runs require,
 * the offline nodes and the majority's wall time.
 */
import { offlineNodes, type JoinedNode } from '../../../core/cell/rules/joined-nodes.ts';
import { OFFLINE_NODES_SENT_MAX } from '../../../protocol/limits.ts';
import type { WantedTool } from '../../../core/lib/wanted-tool.ts';
import type { NodeContext } from '../../context.ts';
import type { Replica } from '../../member/replica.ts';
import { JUMP_MS } from '../clock-settling.ts';
import { isMajority, referenceClock, type PolledClock } from './clock-poll.ts';
import type { LeaderSessions } from './leader-sessions.ts';
import { wantedTools } from './wanted-tools.ts';

const POLL_EVERY_MS = 1000;

export class KeepaliveInfo {
  readonly #context: NodeContext;
  readonly #replica: Replica;
  readonly #sessions: LeaderSessions;
  #tools: readonly WantedTool[] = [];
  #toolsAt = 0;
  #polled: PolledClock | undefined;
  #pollAt = 0;
  #offline: readonly JoinedNode[] = [];
  #offlineAt = 0;

  constructor(context: NodeContext, replica: Replica, sessions: LeaderSessions) {
    this.#context = context;
    this.#replica = replica;
    this.#sessions = sessions;
  }

  /**
   * Invalidates the cached list of required tools, because the new run may need additional tools.
   */
  submitted(): void {
    this.#toolsAt = 0;
  }

  /**
   * Returns the tools that unfinished runs require. They are recomputed at most once a second,
   * because there may be thousands of runs.
   */
  tools(): readonly WantedTool[] {
    const now = this.#context.now();
    if (now < this.#toolsAt) return this.#tools;
    this.#toolsAt = now + POLL_EVERY_MS;
    this.#tools = wantedTools(this.#replica.state);
    return this.#tools;
  }

  /** Returns the nodes that went offline most recently. They are recomputed at most once a second. */
  offline(): readonly JoinedNode[] {
    const now = this.#context.now();
    if (now < this.#offlineAt) return this.#offline;
    this.#offlineAt = now + POLL_EVERY_MS;
    this.#offline = offlineNodes(this.#replica.state).slice(0, OFFLINE_NODES_SENT_MAX);
    return this.#offline;
  }

  /** Records the wall clock in a node's keepalive. A jump is polled at once. */
  clockReported(session: { clockAheadMs: number | undefined }, wall: number): void {
    const aheadMs = wall - this.#context.ports.clock.wall();
    if (Math.abs(aheadMs - (session.clockAheadMs ?? aheadMs)) > JUMP_MS) this.#pollAt = 0;
    session.clockAheadMs = aheadMs;
  }

  /**
   * Returns the time that most of the cluster's clocks show. It is recomputed at most once a
   * second, because there may be thousands of nodes.
   */
  clocks(): { readonly wall: number; readonly agreeing: number; readonly asked: number } {
    const now = this.#context.now();
    if (now >= this.#pollAt) {
      this.#pollAt = now + POLL_EVERY_MS;
      const known = Array.from(this.#sessions.all(), ({ clockAheadMs }) => clockAheadMs);
      this.#polled = referenceClock(
        known.filter((ahead) => ahead !== undefined),
        this.#context.ports.clock.wall(),
      );
      if (this.#polled !== undefined && isMajority(this.#polled)) {
        this.#replica.clocksAgree(this.#polled.aheadMs);
        this.#context.majorityAheadMs = this.#polled.aheadMs;
      }
    }
    if (this.#polled === undefined) return { wall: 0, agreeing: 0, asked: 0 };
    const { aheadMs, agreeing, asked } = this.#polled;
    return { wall: Math.round(this.#context.ports.clock.wall() + aheadMs), agreeing, asked };
  }
}
