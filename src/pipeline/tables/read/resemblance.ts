/** Compares the names and the forms of values in a sheet's rows. */
import { columnKey } from './columns.ts';
import { isNumber } from './numbers.ts';
import { TABLE_COLUMNS_MAX, type GridRow } from './table.ts';

/** The position of each column of the header, by `looseKey`. */
export type Positions = ReadonlyMap<string, number>;

export function hasDigit(value: string): boolean {
  return /\d/.test(value);
}

/** Returns the same text for IDs that differ only in their numbers, such as `s1` and `s12`. */
export function seriesOf(id: string): string {
  return id.replaceAll(/\d+/g, '9');
}

/** Reduces a value to its kinds of characters, so that `A01` and `H12` are both `A9`. */
export function shapeOf(value: string): string {
  return value
    .replaceAll(/\p{Lu}+/gu, 'A')
    .replaceAll(/\p{Ll}+/gu, 'a')
    .replaceAll(/\d+(?:[.,]\d+)?/g, '9');
}

/** Leaves out names that are numbers, because any row of data may repeat them. */
export function positionsOf({ cells }: GridRow): Positions {
  const positions = new Map<string, number>();
  for (const [column, name] of cells.entries())
    if (looseKey(name) !== '' && !isNumber(name)) positions.set(looseKey(name), column);
  return positions;
}

export function sharedNames(cells: readonly string[], positions: Positions): Set<string> {
  return new Set(cells.map(looseKey).filter((key) => positions.has(key)));
}

/** Two sheets may spell one name as `Sample ID`, `sample_id` or `#SampleID`. */
export function looseKey(name: string): string {
  return columnKey(name).replaceAll(/^#|[\s_"]/g, '');
}

/** A row from a sheet with another delimiter is read as one cell, which this splits. */
export function splitCells({ cells }: GridRow): readonly string[] {
  return cells.length === 1 ? cells[0]!.split(/[,;\t]/, TABLE_COLUMNS_MAX) : cells;
}
