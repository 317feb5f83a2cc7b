/**
 * A row of a table sees a dependency over the same table as if that had only the same row: it gets
 * that row's artifacts, values and result, like those of a module without `foreach`. A group of rows
 * sees it as a `foreach` over only the group's rows, and a row sees only its own group.
 */
import { filesOf } from '../../spec/files/files.ts';
import { rowNeeds } from '../../spec/lists/rows.ts';
import type { Outcome } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import { SKIPPED, statusOfNeeds, SUCCESS, isFault } from '../conditions.ts';
import { endOfItems, needEnd, succeededNeed, type NeedEnd } from '../dependency-results.ts';
import { producersOf, valuesFor, valuesOfItems } from '../foreach.ts';
import type { ModuleRecord, RunRecord } from '../state.ts';
import { gathersRows } from '../../spec/lists/groups.ts';
import { takesFailedFiles } from '../failed-files/rule.ts';
import { independentNeeds } from '../../spec/lists/independent-rows.ts';
import {
  causesOfSkips,
  failuresBehind,
  matchingItems,
  sameRows,
  type Row,
} from './matching-items.ts';

const skippedNeed: NeedEnd = { result: 'skipped', outcome: 'skipped', failures: [] };

export function isRowNeed({ run, template }: Row, need: number): boolean {
  return rowNeeds(run.spec, template).includes(need);
}

/** Whether a group gets several items of a dependency over its table. */
export function gathersNeed({ run: { spec }, template }: Row, need: number): boolean {
  return gathersRows(spec.modules[template]!, spec.modules[need]!);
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
 * Returns the `matchingItems` that were skipped, or failed to make an artifact that `row` takes. For
 * an independent row, any failure counts that `continue-on-error` does not cover. A
 * group does without the rows that a condition has left out, as long as it has others.
 */
export function lackingItems(row: Row, need: number): (ModuleRecord | undefined)[] {
  const items = matchingItems(row, need);
  if (items.every((item) => item?.phase === 'succeeded')) return [];
  if (items.every((item) => item?.phase === 'skipped')) return items;
  const reader = row.run.spec.modules[row.template]!;
  const { inputs } = filesOf(reader);
  const takesArtifact = inputs.some((input) => 'module' in input && input.module === need);
  const isIndependent = independentNeeds(row.run.spec, row.template).includes(need);
  const isIncomplete = causesOfSkips(items).length > 0;
  return items.filter((item) => {
    if (item === undefined) return true;
    if (item.phase === 'skipped') return isIncomplete;
    if (item.phase === 'failed')
      return (takesArtifact && !takesFailedFiles(reader)) || (isIndependent && isFault(item));
    return item.phase === 'cancelled';
  });
}

/** Whether a module has skipped a row that failed in an earlier stage. */
export function skipsFailedRow(run: RunRecord, template: number): boolean {
  if (rowNeeds(run.spec, template).length === 0 || !run.expansions.has(template)) return false;
  return failuresBehind(producersOf(run, template)).length > 0;
}
