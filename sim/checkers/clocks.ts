/**
 * Records the drift and suspends of each node's clocks. Invariants S20, S25 and S28 rely on leases,
 * which assume that clock rates are within 10 % of each other, and that a node notices a suspend.
 */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { ExecutionRecord } from '../ledger.ts';

const RATIO_MAX = 1.1;
/**
 * A node does not detect suspends shorter than this, because the clocks that reveal a suspend may
 * have a resolution of one second.
 */
export const SLEEP_NOTICED_MS = 1000;

/**
 * Facts about the simulated environment that determine which guarantees the checkers can require.
 */
export interface Conditions {
  /** Returns the virtual time in ms. */
  now(): number;
  readonly electionMs: number;
  readonly sessionTtlMs: number;
  /**
   * The session TTL minus the time after which a disconnected worker kills its own exclusive
   * modules.
   */
  readonly marginMs: number;
  readonly clocks: ClockRecord;
  /** Whether these executions overlap because a node that was confirmed to be off has restarted. */
  excusesOverlap?(executions: readonly ExecutionRecord[]): boolean;
  /** Whether one of these started under a restored leader that had not met that of the other. */
  wereUnaware?(first: ExecutionRecord, second: ExecutionRecord): boolean;
}

interface Rate {
  readonly at: number;
  readonly rate: number;
}

export class ClockRecord {
  readonly #rates = new Map<NodeId, Rate[]>();
  readonly #sleeps = new Map<NodeId, { readonly from: number; to: number }[]>();

  /** Records that from virtual time `at` this node's clocks run at `rate` times the true speed. */
  rateChanged(node: NodeId, rate: number, at: number): void {
    const list = this.#rates.get(node);
    if (list === undefined) this.#rates.set(node, [{ at, rate }]);
    else list.push({ at, rate });
  }

  /** Records that this node is suspended, which stops its monotonic clock. */
  fellAsleep(node: NodeId, at: number): void {
    const list = this.#sleeps.get(node);
    if (list === undefined) this.#sleeps.set(node, [{ from: at, to: Infinity }]);
    else list.push({ from: at, to: Infinity });
  }

  wokeUp(node: NodeId, at: number): void {
    const last = this.#sleeps.get(node)?.at(-1);
    if (last !== undefined && last.to === Infinity) last.to = at;
  }

  /**
   * Returns the assumption that these nodes have broken since `sinceMs`: `suspend` if one was
   * suspended for longer than `sleepMaxMs`, or `clock-drift` if their rates differed by over 10 %.
   * @param now Virtual time, used for nodes that are still suspended.
   */
  breach(
    nodes: readonly NodeId[],
    sinceMs: number,
    now: number,
    sleepMaxMs: number,
  ): 'suspend' | 'clock-drift' | undefined {
    if (nodes.some((node) => this.sleptMs(node, sinceMs, now) > sleepMaxMs)) return 'suspend';
    return this.haveDrifted(nodes, sinceMs) ? 'clock-drift' : undefined;
  }

  /** Whether the clock rates of these nodes have differed by over 10 % since `sinceMs`. */
  haveDrifted(nodes: readonly NodeId[], sinceMs: number): boolean {
    const rates = nodes.flatMap((node) => this.#ratesSince(node, sinceMs));
    return Math.max(...rates) > RATIO_MAX * Math.min(...rates);
  }

  /** Returns the node's suspends that had not ended by `sinceMs`. One in progress ends at Infinity. */
  suspendsSince(node: NodeId, sinceMs: number): { readonly from: number; readonly to: number }[] {
    return (this.#sleeps.get(node) ?? []).filter(({ to }) => to > sinceMs);
  }

  /** Returns the most time that can have passed on the node's clock from `sinceMs` until `now`. */
  elapsedMsMax(node: NodeId, sinceMs: number, now: number): number {
    return (now - sinceMs) * Math.max(...this.#ratesSince(node, sinceMs));
  }

  #ratesSince(node: NodeId, sinceMs: number): readonly number[] {
    const list = this.#rates.get(node);
    if (list === undefined) return EXACT;
    const first = list.findLastIndex(({ at }) => at <= sinceMs);
    const rates = list.slice(Math.max(0, first)).map(({ rate }) => rate);
    return first === -1 ? [1, ...rates] : rates;
  }

  /**
   * Returns the virtual time that was `ms` ago according to this node. The node does not count
   * suspends that were too short for it to detect.
   */
  ago(node: NodeId, ms: number, now: number): number {
    let at = now - ms;
    for (const { from, to } of this.#sleeps.get(node)?.toReversed() ?? []) {
      if (to <= at) break;
      if (to - from <= SLEEP_NOTICED_MS) at -= to - from;
    }
    return at;
  }

  /** Returns the duration of this node's longest suspend that had not ended by `sinceMs`. */
  sleptMs(node: NodeId, sinceMs: number, now: number): number {
    let longest = 0;
    for (const { from, to } of this.#sleeps.get(node) ?? [])
      if (to >= sinceMs) longest = Math.max(longest, Math.min(to, now) - from);
    return longest;
  }
}

const EXACT: readonly number[] = [1];
