/**
 * Reads cancels and pauses from a record that a cell below `MERGE_FACTS_LEVEL` wrote. Cells that do
 * so separately get the same row ids.
 */
import { PAUSE_KEY } from '../../../../records/tables.ts';
import { beginsAs, valuesIn } from '../../spec/sentences.ts';
import { cancelledFor } from '../../state/accessors.ts';
import { factsChanged, factValue } from '../../state/requests/facts.ts';
import type { CancelCode, CellState, RunRecord, Writable } from '../../state/state.ts';
import { mergeTable } from '../../tables/merge.ts';
import { newRow } from '../../tables/table.ts';
import { decodeValue } from '../../tables/values.ts';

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
  mergeTable(state.tables.runPauses, {
    rows: new Map([[requestKey, rows]]),
    tombstones: new Set(Array.from(pauses.tombstones, (id) => newRow(writeOf(id), '', 0).id)),
  });
  factsChanged(state, 'runPauses');
}

function codeOf(reason: string | undefined): CancelCode {
  if (reason === undefined || beginsAs(reason, 'removedElsewhere')) return '';
  if (beginsAs(reason, 'duplicate')) return 'duplicate';
  const isReplaced = valuesIn(reason, 'replaced') ?? valuesIn(reason, 'replacedByTrigger');
  return isReplaced === undefined ? 'user' : 'replaced';
}
