/**
 * Decides when the next snapshot is due. A snapshot's cost is proportional to the size of the
 * state, so the next one waits until the log has grown by the size of the last one. If the state
 * does not grow, snapshots then write no more bytes than the log does, and startup replays at most
 * about one snapshot's worth of log. Snapshots are taken sooner only if the log would otherwise
 * fill memory, or take long to replay.
 */
import type { CellEvent } from '../../core/cell/spec/types.ts';
import type { Bytes } from '../../core/lib/patched-bytes.ts';
import type { Entry } from '../../core/raft/types.ts';
import type { StorageTuning } from '../init.ts';

/** For a small state, a snapshot is due after this many entries or SNAPSHOT_LOG_BYTES of log. */
const SNAPSHOT_ENTRIES = 20_000;
const SNAPSHOT_LOG_BYTES = 32 * 1024 * 1024;
/**
 * A log of this size triggers a snapshot however large the state is, because the log is held in
 * memory.
 */
const LOG_BYTES_MAX = 128 * 1024 * 1024;
/** So do this many entries, because a short entry takes several times its size in memory. */
const LOG_ENTRIES_MAX = 100_000;
/**
 * So do this many stored jobs. Replaying one takes several times as long as reading it from a
 * snapshot, and a snapshot encodes only the new pages of jobs.
 */
const STORED_JOBS_MAX = 50_000;
/** So do this many finished runs, which batches and groups of results put into few entries. */
const FINISHED_RUNS_MAX = 50_000;
/** The overhead of an entry in addition to its data. */
const ENTRY_BYTES = 16;
/** With `savesMemory`, the log stays this many times shorter, at the cost of as many more snapshots. */
const SHORT_LOG_FACTOR = 4;

export class SnapshotPace {
  readonly #entriesMin: number;
  readonly #logBytesMax: number;
  readonly #factor: number;
  /** The size of the newest snapshot. */
  #snapshotBytes = 0;
  /** The size of the entries applied since the newest snapshot was started. */
  #logBytes = 0;
  /** The number of jobs that those entries have stored. */
  #storedJobs = 0;
  /** The number of runs that they have finished. */
  #finishedRuns = 0;
  #isHurried = false;

  constructor({
    snapshotEntries = SNAPSHOT_ENTRIES,
    snapshotLogBytesMax = LOG_BYTES_MAX,
    savesMemory = false,
  }: StorageTuning = {}) {
    this.#entriesMin = snapshotEntries;
    this.#logBytesMax = snapshotLogBytesMax;
    this.#factor = savesMemory ? SHORT_LOG_FACTOR : 1;
  }

  applied({ data }: Entry, events: readonly CellEvent[] = []): void {
    for (const { type } of events)
      if (type === 'jobStored') this.#storedJobs++;
      else if (type === 'runFinal') this.#finishedRuns++;
    this.#logBytes += data.length + ENTRY_BYTES;
  }

  /** Records that a snapshot is starting. Later entries count toward the next one. */
  begun(): void {
    this.#logBytes = 0;
    this.#storedJobs = 0;
    this.#finishedRuns = 0;
    this.#isHurried = false;
  }

  /** Makes the next snapshot due at once. */
  hurry(): void {
    this.#isHurried = true;
  }

  /**
   * Records the size of a snapshot that was taken locally, read at startup or received from a
   * leader.
   */
  taken(sections: readonly Bytes[]): void {
    this.#snapshotBytes = sections.reduce((sum, { length }) => sum + length, 0);
  }

  /** @param entries The number of entries applied since the last snapshot. */
  isDue(entries: number): boolean {
    if (this.#isHurried || this.#storedJobs >= STORED_JOBS_MAX) return true;
    if (this.#finishedRuns >= FINISHED_RUNS_MAX) return true;
    const logBytes = this.#factor * this.#logBytes;
    if (this.#factor * entries < this.#entriesMin && logBytes < SNAPSHOT_LOG_BYTES) return false;
    if (this.#factor * entries >= LOG_ENTRIES_MAX) return true;
    return logBytes >= Math.min(this.#snapshotBytes, this.#logBytesMax);
  }
}
