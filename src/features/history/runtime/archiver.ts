/**
 * Stores the summaries of finished runs in segments, on the leader. A run stays in the replicated
 * state until its segment has its copies and is recorded, so a failure at any step loses nothing.
 * For the same reason, nothing is stored until a run is about to expire or many have finished.
 */
import { historyKeysOf, isDeleted } from '../core/deletions.ts';
import { joinPeriods, markOf, NO_PERIOD, periodAt } from '../core/mark.ts';
import { segmentsOf } from '../core/segments.ts';
import {
  FINISHED_BYTES_MAX,
  FINISHED_MODULES_MAX,
  FINISHED_RUNS_MAX,
} from '../../../core/cell/spec/limits.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import type { LogIndex, RunNumber } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import { formatCount } from '../../../core/text/count.ts';
import { wait, type Flow } from '../../../runtime/flow.ts';
import type { Duty, Holds, Pause } from '../../../runtime/leader/duties/duty.ts';
import { inTurns } from '../../../runtime/turns.ts';
import { rowOf, type Row } from './format.ts';
import { SEAL_RUNS } from './limits.ts';
import { SegmentWriter, type SegmentWriterInit } from './segment-writer.ts';
import { hasDecisiveResult, summaryOf } from './summary.ts';
import { Upkeep } from './upkeep.ts';

const PAUSE_MS = 1000;
const RETRY_MS = 10_000;
const OVERLOAD = 2;
/** The `Slice` steps that a summary costs besides its modules. */
const SUMMARY_STEPS = 100;

interface Pending {
  readonly run: RunRecord;
  /** Taken early, because the state forgets a run's IDs when it removes the run. */
  readonly keys: readonly string[];
}

function* withPause(work: Flow<Error | undefined>): Flow<number> {
  const error = yield* work;
  return error ? RETRY_MS : PAUSE_MS;
}

export class Archiver implements Duty {
  readonly holds: Holds = {
    merge: 'The merge target gets the finished runs, and writes their summaries.',
  };
  readonly #init: SegmentWriterInit;
  readonly #writer: SegmentWriter;
  readonly #upkeep: Upkeep;
  /** The finished runs whose current summaries are in no segment. */
  readonly #pending = new Map<RunNumber, Pending>();
  /** The mark's `mergedIndex` when the state was last scanned for such runs. */
  #scannedFor: LogIndex | undefined;
  #scannedRevision = -1;
  /** The runs that had to be removed without a summary, until the log has recorded them. */
  #dropped = NO_PERIOD;
  #isUrgent = false;
  #isFailing = false;

  constructor(init: SegmentWriterInit) {
    this.#init = init;
    this.#writer = new SegmentWriter(init);
    this.#upkeep = new Upkeep(init, this.#writer);
  }

  get #state(): CellState {
    return this.#init.replica.state;
  }

  applied(events: readonly CellEvent[]): void {
    if (this.#scannedFor !== undefined) for (const event of events) this.#onEvent(event);
  }

  #onEvent(event: CellEvent): void {
    if (event.type === 'runFinal' || event.type === 'runAdopted') this.#add(event.run);
    if (event.type !== 'runRetired' || !this.#pending.has(event.run)) return;
    if (event.asked) this.#pending.delete(event.run);
    else this.#isUrgent = true;
  }

  /**
   * Whether a run may leave the state. If its summary is not stored yet, that is done soon. While
   * that fails, the state may grow to `OVERLOAD` times its limits.
   */
  mayRetire(run: RunRecord): boolean {
    this.#scan();
    if (!this.#pending.has(run.number)) return true;
    this.#isUrgent = true;
    if (mutant(this.#init.context.init, 'retired-before-archived')) return true;
    const { finished, finishedModules, finishedBytes, failedJobs } = this.#state;
    return (
      this.#isFailing &&
      (finished.size - failedJobs.size > OVERLOAD * FINISHED_RUNS_MAX ||
        finishedModules > OVERLOAD * FINISHED_MODULES_MAX ||
        finishedBytes > OVERLOAD * FINISHED_BYTES_MAX)
    );
  }

  tick(now: number): Pause {
    this.#scan();
    if (this.#scannedFor === undefined) return;
    if (this.#isUrgent || this.#pending.size >= SEAL_RUNS) return withPause(this.#seal());
    if (this.#upkeep.isDue(now)) return withPause(this.#upkeep.run());
  }

  /** Finds the pending runs when leadership begins, and again after a merge. */
  #scan(): void {
    const state = this.#state;
    if (state.sharedRevision === this.#scannedRevision) return;
    this.#scannedRevision = state.sharedRevision;
    const { storedIndex, mergedIndex } = markOf(state);
    if (mergedIndex === this.#scannedFor) return;
    this.#scannedFor = mergedIndex;
    for (const run of state.finished.values())
      if (run.revision > storedIndex) this.#add(run.number);
  }

  #add(number: RunNumber): void {
    const run = this.#state.finished.get(number);
    if (run === undefined) this.#pending.delete(number);
    else this.#pending.set(number, { run, keys: historyKeysOf(this.#state, run) });
  }

  *#seal(): Flow<Error | undefined> {
    const { context } = this.#init;
    // A summary under an earlier time of its run can be recognised only while the run is retained.
    if (this.#upkeep.isDue(context.now(), true)) yield* this.#upkeep.run();
    this.#scan();
    const storedIndex = this.#state.appliedIndex;
    const batch = [...this.#pending.values()];
    const rows = yield* wait<Row[]>((done) =>
      inTurns(context, (slice) => this.#rowsOf(batch, slice), done),
    );
    const added = yield* this.#writer.write(rows);
    const dropped = this.#dropped;
    const error =
      added instanceof Error ? added : yield* this.#writer.record({ added, storedIndex, dropped });
    this.#isFailing = error !== undefined;
    if (error !== undefined) return yield* this.#failed(error);
    this.#dropped = NO_PERIOD;
    this.#isUrgent = false;
    for (const one of batch)
      if (this.#pending.get(one.run.number) === one) this.#pending.delete(one.run.number);
    return undefined;
  }

  *#rowsOf(batch: readonly Pending[], slice: Slice): Generator<undefined, Row[]> {
    const version = 1 + segmentsOf(this.#state).reduce((top, one) => Math.max(top, one.version), 0);
    const rows: Row[] = [];
    for (const { run, keys } of batch.toSorted((a, b) => a.run.submittedAt - b.run.submittedAt)) {
      // A merge may have reopened the run, which is pending again when it finishes.
      if (!run.summary) continue;
      // A merge may also have brought a copy of a run whose summary was deleted.
      if (isDeleted(this.#state, keys)) continue;
      const isDecisive = hasDecisiveResult(run);
      rows.push(rowOf(summaryOf(this.#state, run), keys, { isDecisive, version }));
      if (slice.spent(SUMMARY_STEPS + run.modules.length)) yield undefined;
    }
    return rows;
  }

  /** Reports a failure, and gives up the runs that a limit has forced out of the state. */
  *#failed(error: Error): Flow<Error> {
    const { context } = this.#init;
    for (const [number, { run }] of this.#pending) {
      if (this.#state.runs.has(number)) continue;
      this.#pending.delete(number);
      this.#dropped = joinPeriods(this.#dropped, periodAt(run.submittedAt));
    }
    const dropped = this.#dropped;
    if (dropped.runs === 0) {
      const message = `finished runs are retained for longer, because their summaries cannot be stored: ${error.message}`;
      context.note('warn', 'history-not-stored', message);
      return error;
    }
    const message = `the history has lost ${formatCount(dropped.runs, 'run')}, because their summaries cannot be stored: ${error.message}`;
    context.note('error', 'history-dropped', message);
    if ((yield* this.#writer.record({ dropped })) === undefined) this.#dropped = NO_PERIOD;
    return error;
  }
}
