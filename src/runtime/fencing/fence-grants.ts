/**
 * Puts the cluster's fence timeout into effect on the leader. A longer one is granted once every
 * node that could take over knows it. After a shorter one, the earlier leases are still waited out.
 * A leader that is short of CPU requests a longer one itself, because it answers keepalives late.
 */
import { offlineNodes } from '../../core/cell/rules/joined-nodes.ts';
import {
  fenceGrants,
  grantedFenceMs,
  longestFenceMs,
  requestedFenceMs,
} from '../../core/cell/tables/fence-timeout.ts';
import { encodeValue } from '../../core/cell/tables/values.ts';
import type { LogIndex } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { OVERLOAD_KEY } from '../../records/fence-timeout.ts';
import type { Duty, Holds } from '../leader/duties/duty.ts';
import type { Leadership } from '../leader/duties/leadership.ts';
import { fenceWaitMs, sessionNeedsLease } from './fence-wait.ts';

/** The leases of an overloaded cell are this many times the profile's. None outlasts `stalledMs`. */
const OVERLOAD_LEASE_FACTOR = 2.5;

/** The setting and the grants, and when this leader first saw them together. */
interface Seen {
  readonly text: string;
  readonly index: LogIndex;
  readonly at: number;
}

export class FenceGrants implements Duty {
  readonly holds: Holds = { merge: 'A write would make the merge send the tables again.' };
  readonly #leadership: Leadership;
  #seen: Seen | undefined;
  /** The grant that is being written. */
  #pendingMs: number | undefined;
  /** When this node was last short of CPU, or became the leader. */
  #overloadedAt: number;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#overloadedAt = leadership.context.now();
  }

  /** The field that gives a reply the length of its lease, unless that is the profile's. */
  get field(): { readonly fenceMs?: number } {
    const fenceMs = Math.min(grantedFenceMs(this.#leadership.state()), this.#pendingMs ?? Infinity);
    return fenceMs === 0 ? {} : { fenceMs };
  }

  held(): void {
    this.#seen = undefined;
  }

  tick(now: number): void {
    const { context, replica } = this.#leadership;
    const { state } = replica;
    if (this.#pendingMs === undefined) this.#reviewOverload(now);
    if (this.#pendingMs !== undefined || longestFenceMs(state) === 0) return;
    const wantedMs = requestedFenceMs(state);
    const grants = fenceGrants(state);
    const seen = this.#see(now);
    const ownMs = grants.get(state.cellId) ?? 0;
    if (ownMs < wantedMs) {
      // A successor continues what its predecessor granted, although nodes are offline.
      const isInherited = state.lineage.former.some(({ id }) => wantedMs <= (grants.get(id) ?? 0));
      if (isInherited || this.#allHave(seen.index, now)) this.#write(state.cellId, wantedMs);
      return;
    }
    // A diverged cell may still be granting the leases of its row.
    const hasEnded =
      now - seen.at >= fenceWaitMs(context, state) && state.lineage.divergedCells.size === 0;
    if (!hasEnded && !mutant(context.init, 'fence-grant-forgotten')) return;
    const other = [...grants.keys()].find((key) => key !== state.cellId && key !== OVERLOAD_KEY);
    if (ownMs > wantedMs) this.#write(state.cellId, wantedMs);
    else if (other !== undefined) this.#write(other, 0);
  }

  /** Requests longer leases while this node is short of CPU, and withdraws the request later. */
  #reviewOverload(now: number): void {
    const { context, state: stateNow } = this.#leadership;
    const state = stateNow();
    if (context.patience.isShortOfCpu) {
      this.#overloadedAt = now;
      const overloadMs = OVERLOAD_LEASE_FACTOR * context.timing.selfFenceMs;
      // A request that cannot be granted would only delay the failover of a lost node's modules.
      if (requestedFenceMs(state) < overloadMs && this.#hasLeases() && this.#allHave(0, now))
        this.#write(OVERLOAD_KEY, overloadMs);
    } else if (
      state.tables.fenceGrants.rows.has(OVERLOAD_KEY) &&
      now - this.#overloadedAt >= fenceWaitMs(context, state) &&
      state.lineage.divergedCells.size === 0
    )
      this.#write(OVERLOAD_KEY, 0);
  }

  /** Whether an exclusive module depends on this leader's replies. */
  #hasLeases(): boolean {
    const { context, replica, sessions } = this.#leadership;
    return [...sessions.all()].some(
      ({ id, node }) =>
        !(replica.hasOnlyVote && node === context.self) && sessionNeedsLease(replica.state, id),
    );
  }

  #see(now: number): Seen {
    const { state, appliedIndex } = this.#leadership.replica;
    // The IDs of rows change with each write, even if it restores an earlier value.
    const { fenceTimeout, fenceGrants: grants } = state.tables;
    const rows = [...fenceTimeout.rows.values(), ...grants.rows.values()].flat();
    const text = [state.lineage.divergedCells.size, ...rows.map(({ id }) => id)].join();
    if (this.#seen?.text !== text) this.#seen = { text, index: appliedIndex, at: now };
    return this.#seen;
  }

  /** Whether all nodes that could take over have stored the log up to `index`. */
  #allHave(index: LogIndex, now: number): boolean {
    const { context, replica, sessions } = this.#leadership;
    // A lost member leaves the configuration, and may still have its session.
    const heardAfter = now - context.timing.sessionTtlMs / 2;
    return (
      replica.raft.progress().every(({ matchIndex }) => matchIndex >= index) &&
      [...sessions.all()].every(({ lastHeardAt }) => lastHeardAt > heardAfter) &&
      offlineNodes(replica.state).length === 0
    );
  }

  #write(cell: string, ms: number): void {
    const { context, propose, state } = this.#leadership;
    const row = { table: 'fenceGrants', key: cell, row: '', write: context.newWriteId() };
    this.#pendingMs = cell === state().cellId ? ms : Infinity;
    propose(
      ms === 0
        ? { type: 'delete', ...row }
        : { type: 'put', ...row, value: encodeValue('fenceGrants', { ms }) },
      () => (this.#pendingMs = undefined),
    );
  }
}
