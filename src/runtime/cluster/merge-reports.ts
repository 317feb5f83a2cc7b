/**
 * Tracks the merges in which this node leads one of the cells, and what blocks them. Beacons carry
 * the reports, so `skein status` shows them on every node of both cells. Each distinct obstacle is
 * logged once.
 */
import type { CellId } from '../../core/lib/ids.ts';
import type { NoteLevel } from '../../ports/observer.ts';
import { BEACON_MERGES_MAX } from '../../protocol/limits.ts';
import type { MergeReport } from '../../protocol/messages.ts';
import { CONDITION_TEXT_LENGTH_MAX } from '../limits.ts';

/**
 * A merge is no longer reported after this long without activity, which means that the other cell
 * is unreachable again.
 */
const REPORTED_MS = 15_000;
/**
 * The maximum number of distinct obstacles logged per merge. Further ones appear only in `status`.
 */
const LOGGED_MAX = 16;

/**
 * `unreachable`: the merge target does not answer. `waiting`: it has a chunk and has not committed it yet.
 * `upgrade-needed`: one side runs a version that is too old. `too-large`: a run is over the limit. `refused`: any other error.
 */
export type MergeObstacle = 'unreachable' | 'waiting' | 'upgrade-needed' | 'too-large' | 'refused';

/** The part of `NodeContext` that merge reports use. */
interface Context {
  now(): number;
  note(level: NoteLevel, event: string, message: string, data?: Record<string, unknown>): void;
}

export class Merge {
  readonly from: CellId;
  readonly into: CellId;
  touchedAt = 0;
  /**
   * The number of runs that the merge target does not have yet. `bytesLeft` counts the unsent
   * bytes of the runs being transferred.
   */
  runsLeft = 0;
  bytesLeft = 0;
  readonly #context: Context;
  readonly #since: number;
  readonly #logged = new Set<string>();
  #obstacle: MergeObstacle | '' = '';
  #detail = '';

  constructor(context: Context, from: CellId, into: CellId) {
    this.#context = context;
    this.from = from;
    this.into = into;
    this.#since = context.now();
  }

  advanced(): void {
    this.#obstacle = '';
    this.#detail = '';
  }

  /** @param detail What is wrong and what to do, without a full stop. */
  blocked(obstacle: MergeObstacle, detail: string): void {
    this.#obstacle = obstacle;
    this.#detail = detail.slice(0, CONDITION_TEXT_LENGTH_MAX).toWellFormed();
    if (this.#logged.has(detail) || this.#logged.size >= LOGGED_MAX) return;
    this.#logged.add(detail);
    const { from, into } = this;
    this.#context.note(
      obstacle === 'waiting' || obstacle === 'unreachable' ? 'warn' : 'error',
      'merge-blocked',
      `the merge with the other side of the partition makes no progress: ${detail}`,
      { from, into, obstacle },
    );
  }

  report(): MergeReport {
    const { from, into, runsLeft, bytesLeft } = this;
    const forMs = Math.round(this.#context.now() - this.#since);
    return {
      from,
      into,
      forMs,
      runsLeft,
      bytesLeft,
      obstacle: this.#obstacle,
      detail: this.#detail,
    };
  }
}

export class MergeReports {
  readonly #context: Context;
  #merges: Merge[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  /** Finds or creates the report for this merge, and keeps it from expiring. */
  of(from: CellId, into: CellId): Merge {
    let merge = this.#current().find((one) => one.from === from && one.into === into);
    if (merge === undefined) {
      merge = new Merge(this.#context, from, into);
      this.#merges = [merge, ...this.#merges].slice(0, BEACON_MERGES_MAX);
    }
    merge.touchedAt = this.#context.now();
    return merge;
  }

  /** Drops the reports of a cell that has finished merging into another. */
  ended(from: CellId): void {
    this.#merges = this.#merges.filter((merge) => merge.from !== from);
  }

  list(): MergeReport[] {
    return this.#current().map((merge) => merge.report());
  }

  #current(): Merge[] {
    const oldest = this.#context.now() - REPORTED_MS;
    return (this.#merges = this.#merges.filter(({ touchedAt }) => touchedAt > oldest));
  }
}
