/** Finds the items of two modules over one table that have a row in common. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { indexesOfItems, indexOfItem } from '../../spec/lists/foreach-spec.ts';
import { matchingIndexes } from '../../spec/lists/groups.ts';
import { rowNeeds } from '../../spec/lists/rows.ts';
import { specOf } from '../accessors.ts';
import { hasNoteCode } from '../notes/note-codes.ts';
import type { ModuleRecord } from '../state.ts';

/** An item, which need not have been created yet. */
export type Row = Pick<ModuleRecord, 'run' | 'template' | 'item'>;

const positionsByIndex = new WeakMap<readonly number[], ReadonlyMap<number, number>>();

/**
 * Returns the items of a dependency that have a row in common with an item. Either module may have
 * only selected items, and those that the dependency lacks are undefined.
 */
export function matchingItems(
  { run, template, item }: Row,
  need: number,
): (ModuleRecord | undefined)[] {
  const [reader, needed] = [run.spec.modules[template]!, run.spec.modules[need]!];
  const indexes = indexesOfItems(needed.foreach);
  const positions =
    indexes &&
    getOrCreate(positionsByIndex, indexes, () => new Map(indexes.map((one, at) => [one, at])));
  const { first = 0, count = 0 } = run.expansions.get(need) ?? {};
  return matchingIndexes(reader, indexOfItem(reader, item), needed).map((index) => {
    const at = positions === undefined ? index : positions.get(index);
    return at !== undefined && at < count ? run.modules[first + at] : undefined;
  });
}

/** Returns the `matchingItems` that the dependency has. */
export function sameRows(row: Row, need: number): ModuleRecord[] {
  return matchingItems(row, need).filter((other) => other !== undefined);
}

/**
 * Follows the skipped ones among `items` back through the earlier stages. Returns the items there
 * that have failed, were cancelled, or are undefined because they were not selected.
 */
export function causesOfSkips(
  items: readonly (ModuleRecord | undefined)[],
): (ModuleRecord | undefined)[] {
  const causes: (ModuleRecord | undefined)[] = [];
  const skipped = new Set(items.flatMap((item) => (item?.phase === 'skipped' ? item : [])));
  for (const row of skipped)
    for (const need of isFilteredOut(row) ? [] : rowNeeds(row.run.spec, row.template)) {
      if (!row.run.expansions.has(need)) continue;
      for (const other of matchingItems(row, need))
        if (other?.phase === 'skipped') skipped.add(other);
        else if (!other || other.phase === 'failed' || other.phase === 'cancelled')
          causes.push(other);
    }
  return causes;
}

/**
 * Returns a test of whether an item has no result because of a failure or a cancel, and not because
 * a condition or `--only` has left it out. It examines each group once, however many rows follow it.
 */
export function missedRowTest(): (item: ModuleRecord) => boolean {
  const known = new Map<ModuleRecord, boolean>();
  const hasMissedRow = (row: ModuleRecord): boolean =>
    rowNeeds(row.run.spec, row.template).some((need) => sameRows(row, need).some(isMissed));
  const isMissed = (item: ModuleRecord): boolean => {
    if (item.phase !== 'skipped') return item.phase === 'failed' || item.phase === 'cancelled';
    return getOrCreate(known, item, () => !isFilteredOut(item) && hasMissedRow(item));
  };
  return isMissed;
}

/** Whether a row was left out by a condition that was evaluated before its earlier stages ended. */
function isFilteredOut(row: ModuleRecord): boolean {
  return specOf(row).independentRows?.startsEarly === true && !wasBlocked(row);
}

/** Returns the failed items of earlier stages because of which these items were skipped. */
export function failuresBehind(items: readonly ModuleRecord[]): ModuleRecord[] {
  return [...new Set(causesOfSkips(items))].flatMap((one) => (one?.phase === 'failed' ? one : []));
}

/** Whether a row was skipped because of a dependency, and not because of its own condition. */
export function wasBlocked(row: ModuleRecord): boolean {
  return row.item !== -1 && row.phase === 'skipped' && !hasNoteCode(row, 'conditionFalse');
}
