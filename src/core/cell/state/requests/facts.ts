/**
 * The tables `runCancels`, `runPauses` and `runReruns`, which keep what users have said about a
 * request. They outlive the run's record, and a merge sends them before any run. See
 * docs/internals/merges.md.
 */
import { tables } from '../../../../records/tables.ts';
import { mutant } from '../../../lib/mutants.ts';
import { runIdOf } from '../../spec/run-id.ts';
import { newRow, type Row } from '../../tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../../tables/values.ts';
import { cancelledFor } from '../accessors.ts';
import { originsOf } from '../lineage.ts';
import { isRunFinal, type CellState, type Pause, type RunRecord } from '../state.ts';
import { isEarlierUse, runsOfKey } from './duplicates.ts';

export const FACT_TABLES = ['runCancels', 'runPauses', 'runReruns'] as const;

type FactTable = (typeof FACT_TABLES)[number];
type Fact<T extends FactTable = FactTable> = ValueOf<T> & { readonly at: number };

/** The number of rows that are kept for a key that is used or rerun again and again. */
const ROWS_PER_KEY_MAX = 4;

/** Returns 0 for a run at work, 1 during its clean-up after a failure, and 2 after a cancel. */
function stageOf({ flow }: RunRecord): number {
  return flow?.ending == null ? 0 : flow.ending.cancelled ? 2 : 1;
}

/** Encodes the value of a row that is aimed at this run. */
export function factValue(run: RunRecord, reason: string): string {
  const { runId, submittedAt } = run;
  return encodeValue('runPauses', { reason, runId, submittedAt, stage: stageOf(run) });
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

export function isAimedAt(state: CellState, { runId }: Fact, run: RunRecord): boolean {
  return originsOf(state, run.number).some(({ cell, number }) => runIdOf(cell, number) === runId);
}

function concerns(state: CellState, fact: Fact, run: RunRecord): boolean {
  return isAimedAt(state, fact, run) || !isEarlierUse(state, fact.submittedAt, fact.at, run);
}

export function hasFacts(state: CellState, key: string): boolean {
  return FACT_TABLES.some((table) => state.tables[table].rows.has(key));
}

/** Returns a user's cancel of this run, or else of one of its duplicates. */
export function cancelOf(state: CellState, run: RunRecord): Fact<'runCancels'> | undefined {
  const cancels = factsOf(state, 'runCancels', run.requestKey).filter((fact) =>
    concerns(state, fact, run),
  );
  return cancels.find((fact) => isAimedAt(state, fact, run)) ?? cancels[0];
}

/** Returns the reason if a user has cancelled this run or one of its duplicates. */
export function userCancelOf(state: CellState, run: RunRecord): string | undefined {
  return cancelOf(state, run)?.reason;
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

/** Returns the reruns that followed a failure of this run, or of one of its duplicates. */
export function rerunsOf(state: CellState, run: RunRecord): Fact<'runReruns'>[] {
  return factsOf(state, 'runReruns', run.requestKey).filter((fact) => concerns(state, fact, run));
}

/** Returns the pause of a live run. A pause from before its clean-up does not block the clean-up. */
export function pauseOfRun(state: CellState, run: RunRecord): Pause | null {
  const pause = factsOf(state, 'runPauses', run.requestKey).find(
    (fact) => fact.stage >= stageOf(run) && (run.paused !== null || concerns(state, fact, run)),
  );
  return pause === undefined ? null : { reason: pause.reason, at: pause.at };
}

/** Marks a table as changed, and drops its oldest keys without a live run if it is over its limit. */
export function factsChanged(state: CellState, table: FactTable): void {
  state.sharedRevision = state.appliedIndex;
  const { rows } = state.tables[table];
  for (const key of rows.keys()) {
    if (rows.size <= tables[table].keysMax) return;
    if (runsOfKey(state, key).every(({ phase }) => isRunFinal(phase))) rows.delete(key);
  }
}
