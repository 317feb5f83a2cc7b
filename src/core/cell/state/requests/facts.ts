/**
 * The tables `runCancels`, `runPauses` and `runReruns`, which keep what users have said about a
 * request. They outlive the run's record, and a merge sends them before any run. See
 * src/core/cell/merge/DESIGN.md.
 */
import { tables } from '../../../../records/tables.ts';
import { mutant } from '../../../lib/mutants.ts';
import { newRow, type Row } from '../../tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../../tables/values.ts';
import { cancelledFor, specOf } from '../accessors.ts';
import { isFinal, isRunFinal, type CellState, type Pause, type RunRecord } from '../state.ts';
import { findTombstone, tombstoneHorizon } from '../lineage/tombstones.ts';
import { hasId, runsOfKey } from './duplicates.ts';

export const FACT_TABLES = ['runCancels', 'runPauses', 'runReruns'] as const;

type FactTable = (typeof FACT_TABLES)[number];
type Fact<T extends FactTable = FactTable> = ValueOf<T> & { readonly at: number };

/** The number of rows that are kept for a key that is used or rerun again and again. */
const ROWS_PER_KEY_MAX = 4;

/** A pause of this stage also blocks the clean-up after a failure. */
export const FAILURE_STAGE = 1;

/** Returns 0 for a run at work, 1 during its clean-up after a failure, and 2 after a cancel. */
function stageOf({ flow }: RunRecord): number {
  return flow?.ending == null ? 0 : flow.ending.cancelled ? 2 : FAILURE_STAGE;
}

/** Encodes the value of a row that is aimed at this run. */
export function factValue(run: RunRecord, reason: string, stageMin = 0): string {
  const stage = Math.max(stageOf(run), stageMin);
  return encodeValue('runPauses', { reason, runId: run.runId, stage });
}

/** Returns the last stage that the pauses of a run cover. */
export function pausedStageOf(state: CellState, run: RunRecord): number {
  return Math.max(0, ...factsAbout(state, 'runPauses', run).map(({ stage }) => stage));
}

function rowsOf(state: CellState, table: FactTable, key: string): readonly Row[] {
  return state.tables[table].rows.get(key) ?? [];
}

export function factsOf<T extends FactTable>(
  state: CellState,
  table: T,
  requestKey: string,
): Fact<T>[] {
  return rowsOf(state, table, requestKey).map(({ versions, at }) => ({
    ...decodeValue(table, versions[0].value)!,
    at,
  }));
}

export function factsAbout<T extends FactTable>(
  state: CellState,
  table: T,
  run: RunRecord,
): Fact<T>[] {
  return factsOf(state, table, run.requestKey).filter(
    ({ runId }) => !run.earlierRuns.includes(runId),
  );
}

/**
 * Returns the `earlierRuns` of a run whose key this cell is about to accept. A cell that has or had a
 * run accepts its key again only after forgetting it. Any other row came from an interrupted merge
 * ahead of its run, so the new run is a retry of that request.
 */
export function earlierRunsOf(state: CellState, key: string): string[] {
  if (mutant(state.hooks, 'reused-key-is-duplicate')) return [];
  const runs = runsOfKey(state, key);
  const facts = FACT_TABLES.flatMap((table) => factsOf(state, table, key)).filter(
    ({ at }) =>
      runs.length > 0 || findTombstone(state, key) !== undefined || at < tombstoneHorizon(state),
  );
  return [...new Set([...runs, ...facts].map(({ runId }) => runId))];
}

export function hasFacts(state: CellState, key: string): boolean {
  return FACT_TABLES.some((table) => state.tables[table].rows.has(key));
}

/** Returns a user's cancel of this run, or else of one of its duplicates. */
export function cancelOf(state: CellState, run: RunRecord): Fact<'runCancels'> | undefined {
  const cancels = factsAbout(state, 'runCancels', run);
  return cancels.find(({ runId }) => hasId(state, run, runId)) ?? cancels[0];
}

/**
 * Whether a run's effectful clean-up must wait, because a merge has brought the cancel of a duplicate
 * but not yet its record. Only the record says whether that clean-up has already run.
 */
export function awaitsCancelledRun(state: CellState, run: RunRecord): boolean {
  if (run.cancelCode !== 'user' || state.lineage.divergedCells.size === 0) return false;
  if (mutant(state.hooks, 'cleanup-before-record')) return false;
  const cancel = cancelOf(state, run);
  return (
    cancel !== undefined &&
    !runsOfKey(state, run.requestKey).some((one) => hasId(state, one, cancel.runId)) &&
    findTombstone(state, run.requestKey) === undefined &&
    run.modules.some((module) => specOf(module).effectful && !isFinal(module.phase))
  );
}

/** Adds the row for a run that a user has cancelled, unless its request has one. */
export function recordCancel(state: CellState, run: RunRecord): void {
  if (run.cancelCode !== 'user' || cancelOf(state, run) !== undefined) return;
  if (mutant(state.hooks, 'cancel-not-recorded')) return;
  const value = factValue(run, cancelledFor(run) ?? run.reason);
  const row = newRow(run.runId, value, run.finishedAt || state.now);
  addFact(state, 'runCancels', run.requestKey, row);
}

/** Adds a row, unless the table has it or has deleted it. */
export function addFact(state: CellState, table: FactTable, key: string, row: Row): void {
  const { rows, tombstones } = state.tables[table];
  const before = rowsOf(state, table, key);
  if (tombstones.has(row.id) || before.some(({ id }) => id === row.id)) return;
  rows.delete(key);
  rows.set(key, [...before, row].slice(-ROWS_PER_KEY_MAX));
  factsChanged(state, table);
}

/** Returns the reruns that followed a failure or cancel of this run, or of one of its duplicates. */
export function rerunsOf(state: CellState, run: RunRecord): Fact<'runReruns'>[] {
  return factsAbout(state, 'runReruns', run).filter(({ isLinkOnly }) => isLinkOnly !== true);
}

/** Returns the pause of a live run, unless the run has moved beyond the pause's `stage`. */
export function pauseOfRun(state: CellState, run: RunRecord): Pause | null {
  const pause = factsAbout(state, 'runPauses', run).find(({ stage }) => stage >= stageOf(run));
  return pause === undefined ? null : { reason: pause.reason, at: pause.at };
}

/** Marks a table as changed, and drops its oldest keys without a live run if it is over its limit. */
export function factsChanged(state: CellState, table: FactTable): void {
  state.sharedRevision = state.appliedIndex;
  const { rows } = state.tables[table];
  for (const key of rows.keys()) {
    if (rows.size <= tables[table].keysMax || mutant(state.hooks, 'facts-never-evicted')) return;
    const isOver = runsOfKey(state, key).every(({ phase }) => isRunFinal(phase));
    if (isOver || mutant(state.hooks, 'live-fact-evicted')) rows.delete(key);
  }
}
