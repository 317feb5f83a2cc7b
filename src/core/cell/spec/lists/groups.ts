/**
 * Matches the items of two modules over one table, either of which may take the rows in groups. Two
 * items match if they have a row in common. Indexes count all items, even if only some are selected.
 */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import { GROUP_ROWS_MAX } from '../limits.ts';
import type { ModuleSpec } from '../types.ts';

type Grouped = Pick<ModuleSpec, 'groups'>;
type Groups = NonNullable<ModuleSpec['groups']>;

const rowsByGroups = new WeakMap<Groups, ReadonlyMap<number, readonly number[]>>();

/** Returns the indexes of each group's rows. */
export function rowsOfGroups(groups: Groups): ReadonlyMap<number, readonly number[]> {
  const { ofRows } = groups;
  return getOrCreate(rowsByGroups, groups, () => Map.groupBy(ofRows.keys(), (row) => ofRows[row]!));
}

/** Returns the indexes of the items of `need` that match one item of `reader`, in row order. */
export function matchingIndexes(reader: Grouped, index: number, need: Grouped): readonly number[] {
  const rows = reader.groups ? (rowsOfGroups(reader.groups).get(index) ?? []) : [index];
  const { groups } = need;
  return groups ? [...new Set(rows.flatMap((row) => groups.ofRows[row] ?? []))] : rows;
}

/**
 * Whether an item of `reader` can match several items of `need`. The answer does not depend on the
 * table, so a group with one row gets its inputs in the same layout as any other.
 */
export function gathersRows(reader: Grouped, need: Grouped): boolean {
  const own = reader.groups?.by;
  if (own === undefined) return false;
  return need.groups === undefined || need.groups.by.some((column) => !own.includes(column));
}

/** Whether the items of two modules consist of the same rows. */
export function hasSameGroups(one: Grouped, other: Grouped): boolean {
  return !gathersRows(one, other) && !gathersRows(other, one);
}

/** Checks the groups of a submitted module. Returns the error message, or ''. */
export function groupsProblem({ name, groups, rows, foreach }: ModuleSpec): string {
  // The summary of a finished run has `groups` without `foreach`.
  if (groups === undefined || foreach === undefined) return '';
  if (!rows?.param || foreach.source.type !== 'list')
    return `module ${name} has groups, but does not iterate over a table parameter`;
  const isTooLarge = [...rowsOfGroups(groups).values()].some(
    ({ length }) => length > GROUP_ROWS_MAX,
  );
  return isTooLarge ? `module ${name} has a group of more than ${GROUP_ROWS_MAX} rows` : '';
}
