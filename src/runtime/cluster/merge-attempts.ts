/**
 * Tracks this node's attempts to merge its cell into another: their progress, why they fail, and
 * when the next is due.
 */
import type { Reply } from '../../core/cell/spec/types.ts';
import { backoffMs } from '../../core/lib/backoff.ts';
import type { CellId } from '../../core/lib/ids.ts';
import type { CellSighting } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import { SLICE_BYTES } from '../paced-sender.ts';
import type { Merge, MergeObstacle } from './merge-reports.ts';

/**
 * The initial pause after a failed attempt. It doubles with each rejection, and with each failure
 * that wasted a large transfer.
 */
export const MERGE_RETRY_MS = 5000;
const RETRY_MS_MAX = 600_000;
/**
 * The maximum pause while waiting for an upgrade, so that the upgrade is noticed within this time.
 */
const UPGRADE_RETRY_MS_MAX = 60_000;
const LARGE_TRANSFER_BYTES = 16 * SLICE_BYTES;
/** An attempt that has not advanced for this long is reported as waiting. */
const QUIET_MS = 10_000;
const UNREACHABLE = 'the leader of the merge target does not answer; check the connection to it';

export class MergeAttempts {
  readonly #context: NodeContext;
  #between: { readonly from: CellId; readonly into: CellId; readonly term: number } | undefined;
  #notBefore = -Infinity;
  #pauseMs = MERGE_RETRY_MS;
  #advancedAt = 0;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  /**
   * Whether a merge attempt may start now. The backoff is reset if the merge target or its leader
   * has changed, because the new leader may accept the merge.
   */
  isDue(from: CellId, { id: into, term }: CellSighting): boolean {
    const now = this.#context.now();
    const known = this.#between;
    if (known?.from !== from || known.into !== into || known.term < term) {
      this.#between = { from, into, term };
      this.#notBefore = Math.min(this.#notBefore, now + MERGE_RETRY_MS);
      this.#pauseMs = MERGE_RETRY_MS;
    }
    this.#advancedAt = now;
    this.#context.merges.of(from, into);
    return now >= this.#notBefore;
  }

  /**
   * Reports that the merge target appears in gossip but is not connected. This is normal for a
   * short time, while the connection is being opened.
   */
  unconnected(): void {
    const merge = this.#merge;
    if (merge.report().forMs >= MERGE_RETRY_MS) merge.blocked('unreachable', UNREACHABLE);
  }

  /**
   * Reports that the merge target uses an older log format, so importing this cell would lose part
   * of this cell's state. The report is delayed, because a new cell needs a moment to raise its level.
   */
  targetIsOlder(): void {
    if (this.#merge.report().forMs < MERGE_RETRY_MS) return;
    this.#merge.blocked(
      'upgrade-needed',
      'the merge target still uses the log format of an older version of Skein; the merge starts a few seconds after its last node is upgraded',
    );
  }

  /**
   * Updates the progress. Call this regularly during an attempt.
   * @param bytesLeft The unsent bytes of the chunks in transit.
   */
  watch(bytesLeft: number): void {
    const merge = this.#merge;
    if (bytesLeft !== merge.bytesLeft) this.#advancedAt = this.#context.now();
    if (bytesLeft < merge.bytesLeft) merge.advanced();
    merge.bytesLeft = bytesLeft;
    if (this.#context.now() - this.#advancedAt >= QUIET_MS)
      merge.blocked(
        'waiting',
        'the merge target has not acknowledged the data sent to it; run `skein status` on one of its nodes',
      );
  }

  /** @param runsLeft The number of runs that the merge target does not have yet. */
  counted(runsLeft: number): void {
    const merge = this.#merge;
    if (runsLeft < merge.runsLeft) merge.advanced();
    merge.runsLeft = runsLeft;
    this.#advancedAt = this.#context.now();
  }

  /**
   * Records why a chunk was not imported, and schedules the next attempt.
   * @param what Describes the chunk in messages.
   * @param reply Undefined if the merge target did not respond.
   */
  failed(what: string, bytes: number, reply: Reply | undefined): void {
    const error = reply?.type === 'error' ? reply : undefined;
    const obstacle = obstacleOf(error?.code);
    const merge = this.#merge;
    merge.bytesLeft = 0;
    merge.blocked(
      obstacle,
      error === undefined ? UNREACHABLE : `${what} is refused (${error.code}): ${error.message}`,
    );
    const now = this.#context.now();
    // The chunks of one attempt often fail together, so back off only once.
    if (now < this.#notBefore) return;
    // `CELL_CLOSED` is temporary: the target is itself merging into a third cell, which will accept
    // the import.
    const isTemporary = error === undefined || error.code === 'CELL_CLOSED';
    if (isTemporary && bytes < LARGE_TRANSFER_BYTES) return this.pause();
    const pauseMsMax = obstacle === 'upgrade-needed' ? UPGRADE_RETRY_MS_MAX : RETRY_MS_MAX;
    this.#notBefore = now + this.#pauseMs;
    this.#pauseMs = backoffMs(this.#pauseMs, pauseMsMax, 1);
  }

  /** Delays the next attempt by at least the shortest pause. */
  pause(): void {
    this.#notBefore = Math.max(this.#notBefore, this.#context.now() + MERGE_RETRY_MS);
  }

  get #merge(): Merge {
    const { from, into } = this.#between!;
    return this.#context.merges.of(from, into);
  }
}

function obstacleOf(code: string | undefined): MergeObstacle {
  if (code === undefined) return 'unreachable';
  if (code === 'VERSION_MISMATCH') return 'upgrade-needed';
  return code === 'REQUEST_TOO_LARGE' ? 'too-large' : 'refused';
}
