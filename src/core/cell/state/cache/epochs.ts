/**
 * The `epochs` table, which keeps a cached result replaced once no run has a key of the new epoch
 * (`result-cache.ts`). The old result may still exist on the other side of a partition,
 * under an old key, or as an execution in progress.
 */
import { tables } from '../../../../records/tables.ts';
import { splitKey } from './result-cache.ts';
import type { CellState } from '../state.ts';
import { decodeValue, encodeValue } from '../../tables/values.ts';

/** Returns the epoch in which the results of a work are looked up and stored. */
export function currentEpoch(state: CellState, work: string): number {
  const stored = (state.tables.epochs.rows.get(work) ?? []).map(
    ({ versions }) => decodeValue('epochs', versions[0].value)!.epoch,
  );
  return Math.max(state.cache.epochOf(work), ...stored);
}

/** Records the epoch of a key that is not in the cache, unless that epoch is known otherwise. */
export function keepEpoch(state: CellState, key: string): void {
  const { work, epoch } = splitKey(key);
  if (epoch === 0 || !Number.isSafeInteger(epoch) || epoch <= currentEpoch(state, work)) return;
  const { rows } = state.tables.epochs;
  // A merge prefers the version with the higher count, so the later epoch wins.
  const version = { id: '', count: epoch, value: encodeValue('epochs', { epoch }), replaced: [] };
  rows.delete(work);
  rows.set(work, [{ id: '', at: 0, versions: [version] }]);
  for (const oldest of rows.keys()) {
    if (rows.size <= tables.epochs.keysMax) break;
    rows.delete(oldest);
  }
  state.sharedRevision = state.appliedIndex;
}
