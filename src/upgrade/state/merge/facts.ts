/**
 * Reads cancels and pauses from a record that a cell below level 6 wrote. Cells that do
 * so separately get the same row ids.
 */
import { PAUSE_KEY } from '../../../records/tables.ts';
import { beginsAs, valuesIn } from '../../../core/cell/spec/sentences.ts';
import { cancelledFor } from '../../../core/cell/state/accessors.ts';
import type { Origin } from '../../../core/cell/state/lineage/lineage-state.ts';
import { originOf, TRIGGER_ORIGIN_MIN } from '../../../core/cell/state/lineage/lineage.ts';
import { runsOfKey } from '../../../core/cell/state/requests/duplicates.ts';
import { factsChanged, factValue } from '../../../core/cell/state/requests/facts.ts';
import type { CancelCode, CellState, RunRecord, Writable } from '../../../core/cell/state/state.ts';
import { mergeTable } from '../../../core/cell/tables/merge.ts';
import { newRow } from '../../../core/cell/tables/table.ts';
import { decodeValue } from '../../../core/cell/tables/values.ts';

/** Sets the run's `cancelCode`, and moves its pauses and resumes to the table `runPauses`. */
export function deriveFacts(state: CellState, run: Writable<RunRecord>): void {
  const { pauses, requestKey } = run;
  run.cancelCode = codeOf(cancelledFor(run));
  run.pauses = null;
  if (pauses === null) return;
  // The old ids are unique only within one request.
  const writeOf = (id: string): string => `${id} ${requestKey}`;
  const rows = (pauses.rows.get(PAUSE_KEY) ?? []).map(({ id, at, versions }) =>
    newRow(writeOf(id), factValue(run, decodeValue('pauses', versions[0].value)!.reason), at),
  );
  const table = state.tables.runPauses;
  // Merging into the whole table would visit every key for each run.
  const own = new Map([[requestKey, table.rows.get(requestKey) ?? []]]);
  mergeTable(
    { ...table, rows: own },
    {
      rows: new Map([[requestKey, rows]]),
      tombstones: new Set(Array.from(pauses.tombstones, (id) => newRow(writeOf(id), '', 0).id)),
    },
  );
  if (own.size === 0) table.rows.delete(requestKey);
  else table.rows.set(requestKey, own.get(requestKey)!);
  factsChanged(state, 'runPauses');
}

/** Derives a run's `earlierRuns`. One log accepts a key twice only if it has forgotten the key. */
export function earlierInLog(state: CellState, run: RunRecord, home: Origin): string[] {
  return runsOfKey(state, run.requestKey).flatMap(({ number, runId, submittedAt }) => {
    const other = originOf(state, number);
    const isBefore =
      other.cell === home.cell && other.number < home.number && home.number < TRIGGER_ORIGIN_MIN;
    // The cell may have changed its ID in between, but it then dated the key's entry anew.
    const isRenewed =
      state.runs.has(run.number) &&
      number < run.number &&
      submittedAt < run.submittedAt &&
      state.requests.get(run.requestKey)?.at === run.submittedAt;
    return isBefore || isRenewed ? [runId] : [];
  });
}

function codeOf(reason: string | undefined): CancelCode {
  if (reason === undefined || beginsAs(reason, 'removedElsewhere')) return '';
  if (beginsAs(reason, 'duplicate')) return 'duplicate';
  const isReplaced = valuesIn(reason, 'replaced') ?? valuesIn(reason, 'replacedByTrigger');
  return isReplaced === undefined ? 'user' : 'replaced';
}
