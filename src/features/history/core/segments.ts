/**
 * The table of the blobs that hold the summaries of runs. A segment never changes, so a merge is the
 * union of both cells' rows, less those that either has replaced. See src/features/history/DESIGN.md.
 */
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { createRow, deleteRows, newRow, type Row } from '../../../core/cell/tables/table.ts';
import { decodeValue, encodeValue, type ValueOf } from '../../../core/cell/tables/values.ts';

/** A forgotten tombstone lets a merge bring back a segment, whose blob may be gone. */
const TOMBSTONES_KEPT = 20_000;

export interface HistorySegment extends ValueOf<'historySegments'> {
  readonly cid: Cid;
}

const decoded = new WeakMap<Row, HistorySegment>();

export function segmentsOf(state: CellState): HistorySegment[] {
  return Array.from(state.tables.historySegments.rows, ([cid, [row]]) =>
    getOrCreate(decoded, row!, () => ({
      cid: cid as Cid,
      ...decodeValue('historySegments', row!.versions[0].value)!,
    })),
  );
}

export function isSegment(state: CellState, cid: Cid): boolean {
  return state.tables.historySegments.rows.has(cid);
}

/** Whether the blob was a segment that has since been replaced or dropped. */
export function wasSegment(state: CellState, cid: Cid): boolean {
  const { tombstones } = state.tables.historySegments;
  return tombstones.size > 0 && tombstones.has(newRow(cid, '', 0).id);
}

export function replaceSegments(
  state: CellState,
  removed: readonly Cid[],
  added: readonly HistorySegment[],
): void {
  const table = state.tables.historySegments;
  for (const segment of added)
    if (!table.rows.has(segment.cid))
      createRow(table, segment.cid, segment.cid, encodeValue('historySegments', segment), 0);
  for (const cid of removed) deleteRows(table, cid);
  for (const id of table.tombstones) {
    if (table.tombstones.size <= TOMBSTONES_KEPT) break;
    table.tombstones.delete(id);
  }
  state.sharedRevision = state.appliedIndex;
}
