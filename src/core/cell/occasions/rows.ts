/** Reads triggers and their pauses from the replicated tables. */
import type {
  TriggerKind,
  TriggerSettings,
  TriggerValue,
} from '../../../records/automation/trigger.ts';
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { CellState } from '../state/state.ts';
import type { Row, Version } from '../tables/table.ts';
import { decodeValue } from '../tables/values.ts';

const decoded = new WeakMap<Version, TriggerValue>();

/** Returns the value of a trigger's version. The result is memoised. */
export function triggerValueOf(version: Version): TriggerValue {
  return getOrCreate(decoded, version, () => decodeValue('triggers', version.value)!);
}

export function triggerRow({ tables }: CellState, name: string, id: string): Row | undefined {
  return tables.triggers.rows.get(name)?.find((row) => row.id === id);
}

export function triggerIds({ tables }: CellState): Set<string> {
  return new Set([...tables.triggers.rows.values()].flat().map(({ id }) => id));
}

/** Returns the `overlap` that applies to an occasion of this kind. */
export function overlapOf(
  { overlap }: TriggerSettings,
  kind: TriggerKind,
): Exclude<TriggerSettings['overlap'], 'default'> {
  if (overlap !== 'default') return overlap;
  return kind === 'schedule' ? 'skip' : 'allow';
}

export function isTriggerPaused({ tables }: CellState, id: string): boolean {
  return tables.triggerPauses.rows.has(id);
}

/**
 * Whether this cell leaves its schedules to the cell that it split from. A cell that is being
 * imported does not count, because it fires nothing while it moves.
 */
export function leavesSchedules({ lineage }: CellState): boolean {
  for (const { yields, after, over } of lineage.divergedCells.values())
    if (yields && after === 0 && !over) return true;
  return false;
}
