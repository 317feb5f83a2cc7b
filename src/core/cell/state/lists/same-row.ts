/**
 * A row of a table sees a dependency over the same table as if that had only the same row: it gets
 * that row's artifacts, values and result, like those of a module without `foreach`. A group of rows
 * sees it as a `foreach` over only the group's rows, and a row sees only its own group.
 */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { filesOf } from '../../spec/files/files.ts';
import { indexesOfItems, indexOfItem } from '../../spec/lists/foreach-spec.ts';
import { rowNeeds } from '../../spec/lists/rows.ts';
import type { Outcome } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import { SKIPPED, statusOfNeeds, SUCCESS } from '../conditions.ts';
import { endOfItems, needEnd, succeededNeed, type NeedEnd } from '../dependency-results.ts';
import { producersOf, valuesFor, valuesOfItems } from '../foreach.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { hasNoteCode } from '../notes/note-codes.ts';
import { gathersRows, matchingIndexes } from '../../spec/lists/groups.ts';
import { takesFailedFiles } from '../failed-files/rule.ts';

/** An item, which need not have been created yet. */
type Row = Pick<ModuleRecord, 'run' | 'template' | 'item'>;

const skippedNeed: NeedEnd = { result: 'skipped', outcome: 'skipped', failures: [] };

const positionsByIndex = new WeakMap<readonly number[], ReadonlyMap<number, number>>();

export function isRowNeed({ run, template }: Row, need: number): boolean {
  return rowNeeds(run.spec, template).includes(need);
}

/** Whether a group gets several items of a dependency over its table. */
export function gathersNeed({ run: { spec }, template }: Row, need: number): boolean {
  return gathersRows(spec.modules[template]!, spec.modules[need]!);
}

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

/** Returns the one matching item of a dependency that is not gathered, if it has that item. */
export function sameRow(row: Row, need: number): ModuleRecord | undefined {
  return matchingItems(row, need)[0];
}

/** Returns those producers of a dependency whose results a module or item gets. */
export function producersFor(reader: ModuleRecord, need: number): readonly ModuleRecord[] {
  if (reader.item === -1 || !isRowNeed(reader, need)) return producersOf(reader.run, need);
  return sameRows(reader, need);
}

export function rowValues(row: Row, need: number): Outcome['values'] {
  const { run, template } = row;
  const reader = run.spec.modules[template]!;
  if (gathersNeed(row, need)) return valuesOfItems(run, reader, need, sameRows(row, need));
  const other = sameRow(row, need);
  return other === undefined ? {} : valuesFor(run, reader, need, other.index);
}

export function rowEnd(row: Row, need: number): NeedEnd {
  if (!row.run.expansions.has(need)) return needEnd(row.run, need);
  if (gathersNeed(row, need)) {
    const end = endOfItems(sameRows(row, need));
    return end === succeededNeed && lackingItems(row, need).length > 0 ? skippedNeed : end;
  }
  const other = sameRow(row, need);
  return other === undefined ? skippedNeed : needEnd(row.run, other.index);
}

/** Returns the `lackingNeed` of a row, unless its condition lets it run after a skip. */
export function blockingNeed(row: ModuleRecord): number | undefined {
  const { run, template, index } = row;
  if (run.flow === null || statusOfNeeds(row) !== SUCCESS) return undefined;
  const { under = SUCCESS, open = false } = specOf(row).condition ?? {};
  const { answers } = run.flow;
  const answer = open ? (answers.get(index) ?? answers.get(template)) : undefined;
  return (under & (answer ?? under) & SKIPPED) === 0 ? lackingNeed(row) : undefined;
}

/** Returns a dependency that has `lackingItems` for `row`. */
export function lackingNeed(row: Row): number | undefined {
  return rowNeeds(row.run.spec, row.template).find((need) => lackingItems(row, need).length > 0);
}

/**
 * Returns the `matchingItems` that were skipped, or failed to make an artifact that `row` takes. A
 * group does without the rows that a condition has left out, as long as it has others.
 */
export function lackingItems(row: Row, need: number): (ModuleRecord | undefined)[] {
  const items = matchingItems(row, need);
  if (items.every((item) => item?.phase === 'succeeded')) return [];
  if (items.every((item) => item?.phase === 'skipped')) return items;
  const reader = row.run.spec.modules[row.template]!;
  const { inputs } = filesOf(reader);
  const takesArtifact = inputs.some((input) => 'module' in input && input.module === need);
  const isIncomplete = causesOfSkips(items).length > 0;
  return items.filter((item) => {
    if (item === undefined) return true;
    if (item.phase === 'skipped') return isIncomplete;
    if (item.phase === 'failed') return takesArtifact && !takesFailedFiles(reader);
    return item.phase === 'cancelled';
  });
}

/**
 * Follows the skipped ones among `items` back through the earlier stages. Returns the items there
 * that have failed, were cancelled, or are undefined because they were not selected.
 */
function causesOfSkips(items: readonly (ModuleRecord | undefined)[]): (ModuleRecord | undefined)[] {
  const causes: (ModuleRecord | undefined)[] = [];
  const skipped = new Set(items.flatMap((item) => (item?.phase === 'skipped' ? item : [])));
  for (const row of skipped)
    for (const need of rowNeeds(row.run.spec, row.template)) {
      if (!row.run.expansions.has(need)) continue;
      for (const other of matchingItems(row, need))
        if (other?.phase === 'skipped') skipped.add(other);
        else if (!other || other.phase === 'failed' || other.phase === 'cancelled')
          causes.push(other);
    }
  return causes;
}

/** Whether a module has skipped a row that failed in an earlier stage. */
export function skipsFailedRow(run: RunRecord, template: number): boolean {
  if (rowNeeds(run.spec, template).length === 0 || !run.expansions.has(template)) return false;
  return causesOfSkips(producersOf(run, template)).some((cause) => cause?.phase === 'failed');
}

/** Whether a row was skipped because of a dependency, and not because of its own condition. */
export function wasBlocked(row: ModuleRecord): boolean {
  return row.item !== -1 && row.phase === 'skipped' && !hasNoteCode(row, 'conditionFalse');
}
