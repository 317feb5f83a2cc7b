/**
 * Decides when a node without slots passes the leadership to a voter with much more memory. Such a
 * node is usually a small third voter, and a leader needs more memory than a follower. The object
 * outlives terms, because it must remember earlier attempts. See src/runtime/member/DESIGN.md.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import { mutant, type Mutants } from '../../core/lib/mutants.ts';
import type { Capabilities } from '../../records/capabilities.ts';
import type { NodeContext } from '../context.ts';
import type { RuntimeMutant } from '../mutants.ts';
import { backoffMs } from '../../core/lib/backoff.ts';

/** A voter must have at least this many times the leader's memory. */
const MEMORY_FACTOR_MIN = 2;
/**
 * A voter must have been healthy under this leader for this share of `voterDeadMs`. After all of
 * it, a cluster that has lost one of three voters is left with its leader as the only one.
 */
const HEALTHY_SHARE_MIN = 1 / 4;
/**
 * A voter that has lost the leadership is passed over for this long, because it may have given it
 * up for being overloaded or for a stalled disk.
 */
const FORMER_LEADER_MS = 5 * 60_000;
/**
 * The pause after an attempt. It doubles with each attempt, whatever its outcome: a transfer that
 * fails stops planning for an election timeout, and one that is reversed costs two elections.
 */
const PAUSE_MS_MIN = 5 * 60_000;
const PAUSE_MS_MAX = 6 * 3_600_000;
/** After this long without an attempt, the pause is the shortest again. */
const PAUSE_RESET_MS = 24 * 3_600_000;

/** A voter that is connected, is staying in the cluster, and reports no problem. */
export interface HealthyVoter {
  readonly node: NodeId;
  /** The memory that it offers, in bytes. */
  readonly memory: number;
  readonly isCaughtUp: boolean;
}

interface Context extends Pick<NodeContext, 'timing'> {
  readonly init: { readonly mutants?: Mutants<RuntimeMutant> };
}

export class MemoryHandover {
  readonly #context: Context;
  #leader: NodeId | '' = '';
  /** When each node was last seen to lose the leadership. */
  readonly #ledUntil = new Map<NodeId, number>();
  #healthySince = new Map<NodeId, number>();
  #lastAttempt: { readonly target: NodeId; readonly at: number } | undefined;
  #pauseMs = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Call this whenever the role, the term or the leader changes. */
  leaderChanged(leader: NodeId | '', now: number): void {
    if (this.#leader !== '' && this.#leader !== leader) this.#ledUntil.set(this.#leader, now);
    for (const [node, until] of this.#ledUntil)
      if (now - until >= FORMER_LEADER_MS) this.#ledUntil.delete(node);
    this.#leader = leader;
    this.#healthySince.clear();
  }

  /**
   * Returns the voter that should lead instead, if any, and counts that as an attempt. Call this
   * periodically while this node leads.
   */
  attempt<Voter extends HealthyVoter>(
    own: Pick<Capabilities, 'slots' | 'memory'>,
    voters: readonly Voter[],
    now: number,
  ): Voter | undefined {
    if (own.slots > 0) return undefined;
    this.#healthySince = new Map(
      voters.map(({ node }) => [node, this.#healthySince.get(node) ?? now]),
    );
    const sinceAttemptMs = now - (this.#lastAttempt?.at ?? -Infinity);
    if (sinceAttemptMs < this.#pauseMs && !mutant(this.#context.init, 'handover-repeated'))
      return undefined;
    const larger = voters
      .filter(({ memory }) => memory > 0 && memory >= MEMORY_FACTOR_MIN * own.memory)
      .filter((voter) => this.#isReady(voter, now))
      .sort((a, b) => b.memory - a.memory);
    const target = larger.find(({ node }) => node !== this.#lastAttempt?.target) ?? larger[0];
    if (target === undefined) return undefined;
    this.#lastAttempt = { target: target.node, at: now };
    this.#pauseMs =
      sinceAttemptMs >= PAUSE_RESET_MS ? PAUSE_MS_MIN : backoffMs(this.#pauseMs, PAUSE_MS_MAX, 1);
    return target;
  }

  #isReady({ node, isCaughtUp }: HealthyVoter, now: number): boolean {
    const { init, timing } = this.#context;
    const healthyMs = now - this.#healthySince.get(node)!;
    const hasJustLed =
      now - (this.#ledUntil.get(node) ?? -Infinity) < FORMER_LEADER_MS &&
      !mutant(init, 'handover-to-former-leader');
    return isCaughtUp && !hasJustLed && healthyMs >= HEALTHY_SHARE_MIN * timing.voterDeadMs;
  }
}
