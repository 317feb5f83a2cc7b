/**
 * The leader's replication state for one follower. In `probe` it sends one Append at a time until
 * the logs match. In `replicate` it pipelines Appends, bounded by count and bytes.
 *
 *   probe ──ok──▶ replicate ──rejected──▶ probe
 *   probe / replicate ──entries compacted──▶ snapshot
 *   snapshot ──ok or log reachable again──▶ probe / replicate
 */
import type { LogIndex, MemberId } from '../lib/ids.ts';
import { INFLIGHT_APPENDS_MAX, INFLIGHT_BYTES_MAX, INFLIGHT_BYTES_MIN } from './limits.ts';
import type { FollowerProgress } from './types.ts';

interface Inflight {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
  readonly sentAt: number;
}

export class Progress {
  readonly member: MemberId;
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /**
   * The highest index known to be synced on the follower.
   * Invariant: it is at most the leader's last index, and only `regressed` lowers it.
   */
  matchIndex: LogIndex = 0;
  /**
   * The index of the next entry to send. In `replicate`, the entries between `matchIndex` and this
   * one have been sent but not acknowledged.
   * Invariant: `matchIndex < nextIndex` in `replicate`.
   */
  nextIndex: LogIndex;
  /**
   * The commit index in the most recent Append to this follower, or -1 before the first.
   * Invariant: it never falls, and is at most the leader's commit index. It may exceed `matchIndex`.
   */
  sentCommit: LogIndex = -1;
  /**
   * Whether an Append sent in the `probe` state is still unanswered. No further entries are sent
   * until the reply arrives. It has no meaning in the other states.
   */
  probeSent = false;
  /**
   * The sequence number (`round`) of the first Append that probed the current `nextIndex`.
   * Rejections of earlier Appends are stale. After `becomeProbe`, it is Infinity until that Append
   * is sent.
   */
  probeRound = 0;
  /**
   * The highest Append sequence number (`round`) that the follower has replied to.
   * Invariant: it never falls, and is at most the leader's `round`.
   */
  ackedRound = 0;
  /**
   * When the newest Append that the follower has accepted or rejected was sent.
   * Invariant: it never falls, and is never in the future. The leader lease depends on this.
   */
  lastAckedSentAt = -Infinity;
  /** When the last acknowledged `#tip` was sent. The follower has the whole log of that time. */
  caughtUpAt = -Infinity;
  /** When a snapshot was last requested for the follower. It has a meaning only in `snapshot`. */
  snapshotAskedAt = -Infinity;
  /**
   * A lower bound on the index of the snapshot that the follower is receiving.
   * Invariant: it does not change while the state is `snapshot`.
   */
  snapshotFrom: LogIndex = 0;
  /**
   * Set once the member has been removed. It still receives the log up to `index`, the
   * configuration entry that removes it. Sending stops at time `until` in any case.
   * Invariant: once set, it never changes. A member that is added again gets a new record.
   */
  leaves: { readonly index: LogIndex; readonly until: number } | undefined;
  /** Whether an alarm has already been raised because the follower's log shrank. */
  alarmed = false;
  /**
   * The unacknowledged Appends that have entries, in ascending order of `lastIndex`.
   * Invariant: it is empty outside `replicate`, and has at most `INFLIGHT_APPENDS_MAX` items.
   */
  #inflight: Inflight[] = [];
  /** Invariant: it is the sum of the `bytes` in `#inflight`. */
  #inflightBytes = 0;
  /**
   * The window. Nothing is added to a full one, but the Append that fills it may exceed it.
   * Invariant: `INFLIGHT_BYTES_MIN <= #bytesMax <= INFLIGHT_BYTES_MAX`.
   */
  #bytesMax = INFLIGHT_BYTES_MIN;
  #resizedAt = -Infinity;
  /** The Append that `sentTip` has recorded, until it is acknowledged. */
  #tip: { readonly index: LogIndex; readonly sentAt: number } | undefined;

  constructor(member: MemberId, nextIndex: LogIndex) {
    this.member = member;
    this.nextIndex = nextIndex;
  }

  get inflightAppends(): number {
    return this.#inflight.length;
  }

  get inflightBytes(): number {
    return this.#inflightBytes;
  }

  get windowFull(): boolean {
    return this.#inflight.length >= INFLIGHT_APPENDS_MAX || this.#inflightBytes >= this.#bytesMax;
  }

  becomeProbe(nextIndex: LogIndex): void {
    this.state = 'probe';
    this.nextIndex = nextIndex;
    this.probeSent = false;
    this.probeRound = Infinity;
    this.#clearInflight();
  }

  becomeReplicate(): void {
    this.state = 'replicate';
    this.nextIndex = this.matchIndex + 1;
    this.#clearInflight();
  }

  /**
   * Enters the `snapshot` state.
   * @param from Index of the leader's newest snapshot. It is ignored if the follower is already in
   * this state, because an older snapshot may still be in transit.
   */
  becomeSnapshot(now: number, from: LogIndex): void {
    if (this.state !== 'snapshot') this.snapshotFrom = from;
    this.state = 'snapshot';
    this.snapshotAskedAt = now;
    this.#clearInflight();
  }

  /** Records that an Append ending at `lastIndex` was sent. */
  sent(
    lastIndex: LogIndex,
    entryCount: number,
    bytes: number,
    round: number,
    sentAt: number,
  ): void {
    if (this.state === 'probe') {
      if (!this.probeSent) this.probeRound = round;
      this.probeSent = true;
    } else if (entryCount > 0) {
      this.nextIndex = lastIndex + 1;
      this.#inflight.push({ lastIndex, bytes, sentAt });
      this.#inflightBytes += bytes;
    }
  }

  /**
   * Records an Append that included the leader's newest entry. Its acknowledgement advances
   * `caughtUpAt`. Only the oldest unanswered Append of this kind is remembered; otherwise, under
   * steady load, each would be replaced before its reply arrived.
   */
  sentTip(index: LogIndex, sentAt: number): void {
    this.#tip ??= { index, sentAt };
  }

  /**
   * Records an acknowledgement and adjusts the limit on unacknowledged bytes (the window). The
   * window doubles while replies are fast and halves when they are slow. Data must be acknowledged
   * well within an election timeout. Otherwise the heartbeats queued behind it arrive late, and
   * every burst of large entries deposes the leader.
   * @param slowMs A reply that takes longer than this is slow.
   */
  acked(index: LogIndex, now: number, slowMs: number): void {
    if (index > this.matchIndex) this.matchIndex = index;
    if (this.state === 'replicate' && this.nextIndex <= index) this.nextIndex = index + 1;
    let done = 0;
    let [oldestAt, newestAt] = [now, -Infinity];
    // The window grows only if its byte limit was reached. Reaching the limit on the number of
    // Appends reveals nothing about the bandwidth.
    const wasFull = this.#inflightBytes >= this.#bytesMax;
    for (const item of this.#inflight) {
      if (item.lastIndex > index) break;
      this.#inflightBytes -= item.bytes;
      done += 1;
      oldestAt = Math.min(oldestAt, item.sentAt);
      newestAt = item.sentAt;
    }
    if (done > 0) this.#inflight.splice(0, done);
    // Resize only after an Append sent since the last resize is acknowledged. Earlier Appends do
    // not reflect the current window size.
    if (done > 0 && newestAt >= this.#resizedAt)
      this.#resize(now, now - oldestAt > slowMs, wasFull);
    if (this.#tip !== undefined && index >= this.#tip.index) {
      this.caughtUpAt = this.#tip.sentAt;
      this.#tip = undefined;
    }
  }

  /** Lowers `matchIndex` for a follower that has lost entries that it had acknowledged. */
  regressed(matchIndex: LogIndex): void {
    this.matchIndex = matchIndex;
    this.caughtUpAt = -Infinity;
    this.#tip = undefined;
  }

  view(): FollowerProgress {
    return {
      member: this.member,
      matchIndex: this.matchIndex,
      lastAckedSentAt: this.lastAckedSentAt,
      receivesSnapshot: this.state === 'snapshot',
      caughtUpAt: this.caughtUpAt,
    };
  }

  #resize(now: number, slow: boolean, full: boolean): void {
    if (!slow && !full) return;
    this.#bytesMax = slow
      ? Math.max(INFLIGHT_BYTES_MIN, this.#bytesMax / 2)
      : Math.min(INFLIGHT_BYTES_MAX, this.#bytesMax * 2);
    this.#resizedAt = now;
  }

  #clearInflight(): void {
    this.#inflight = [];
    this.#inflightBytes = 0;
  }
}
