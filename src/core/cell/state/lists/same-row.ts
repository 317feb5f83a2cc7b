/**
 * A row of a table sees a dependency over the same table as if that had only the same row: it gets
 * that row's artifacts, values and result, like those of a module without `foreach`.
 */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { filesOf } from '../../spec/files.ts';
import { indexesOfItems, indexOfItem } from '../../spec/foreach-spec.ts';
import { rowNeeds } from '../../spec/lists/rows.ts';
import type { Outcome } from '../../spec/types.ts';
import { specOf } from '../accessors.ts';
import { SKIPPED, statusOfNeeds, SUCCESS } from '../conditions.ts';
import { needEnd, type NeedEnd } from '../dependency-results.ts';
import { producersOf, valuesFor } from '../foreach.ts';
import { isFinal, type ModuleRecord, type RunRecord } from '../state.ts';
import { hasNoteCode } from '../note-codes.ts';

/** An item, which need not have been created yet. */
type Row = Pick<ModuleRecord, 'run' | 'template' | 'item'>;

const positionsByIndex = new WeakMap<readonly number[], ReadonlyMap<number, number>>();

export function isRowNeed({ run, template }: Row, need: number): boolean {
  return rowNeeds(run.spec, template).includes(need);
}

/** Returns the same row of a dependency, if it has that row. Either may have only selected rows. */
export function sameRow({ run, template, item }: Row, need: number): ModuleRecord | undefined {
  const index = indexOfItem(run.spec.modules[template]!, item);
  const indexes = indexesOfItems(run.spec.modules[need]!.foreach);
  const positions =
    indexes &&
    getOrCreate(positionsByIndex, indexes, () => new Map(indexes.map((one, at) => [one, at])));
  const at = positions === undefined ? index : positions.get(index);
  const { first = 0, count = 0 } = run.expansions.get(need) ?? {};
  return at !== undefined && at < count ? run.modules[first + at] : undefined;
}

/** Returns those producers of a dependency whose results a module or item gets. */
export function producersFor(reader: ModuleRecord, need: number): readonly ModuleRecord[] {
  if (reader.item === -1 || !isRowNeed(reader, need)) return producersOf(reader.run, need);
  const row = sameRow(reader, need);
  return row === undefined ? [] : [row];
}

export function rowValues(row: Row, need: number): Outcome['values'] {
  const { run, template } = row;
  const other = sameRow(row, need);
  return other === undefined ? {} : valuesFor(run, run.spec.modules[template]!, need, other.index);
}

export function rowEnd(row: Row, need: number): NeedEnd {
  const other = sameRow(row, need);
  return other === undefined && row.run.expansions.has(need)
    ? { result: 'skipped', outcome: 'skipped', failures: [] }
    : needEnd(row.run, other?.index ?? need);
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

/** Returns a dependency whose same row was skipped, or failed to make an artifact that `row` takes. */
export function lackingNeed(row: Row): number | undefined {
  const { inputs } = filesOf(row.run.spec.modules[row.template]!);
  return rowNeeds(row.run.spec, row.template).find((need) => {
    const phase = sameRow(row, need)?.phase ?? 'skipped';
    return phase === 'failed'
      ? inputs.some((input) => 'module' in input && input.module === need)
      : isFinal(phase) && phase !== 'succeeded';
  });
}

/** Whether a module has skipped a row that failed in an earlier stage. */
export function skipsFailedRow(run: RunRecord, template: number): boolean {
  if (rowNeeds(run.spec, template).length === 0 || !run.expansions.has(template)) return false;
  const skipped = new Set(producersOf(run, template).filter(({ phase }) => phase === 'skipped'));
  for (const row of skipped)
    for (const need of rowNeeds(run.spec, row.template)) {
      const other = sameRow(row, need);
      if (other?.phase === 'failed') return true;
      if (other?.phase === 'skipped') skipped.add(other);
    }
  return false;
}

/** Whether a row was skipped because of a dependency, and not because of its own condition. */
export function wasBlocked(row: ModuleRecord): boolean {
  return row.item !== -1 && row.phase === 'skipped' && !hasNoteCode(row, 'conditionFalse');
}
