/** Arranges the items of a matrix in rows and columns, by the values in their names. */

export interface Matrix {
  readonly columns: readonly string[];
  readonly rows: readonly {
    readonly label: string;
    /** For each column, the index of its item, or undefined if the combination is excluded. */
    readonly cells: readonly (number | undefined)[];
  }[];
  /** The positions, within an item's name, of the values that label the rows. */
  readonly rowAxes: readonly number[];
  readonly columnAxis: number;
}

const COLUMNS_MAX = 5;
const ROWS_MAX = 12;
export const MATRIX_ITEMS_MAX = COLUMNS_MAX * ROWS_MAX;
/** Items that fill less of their grid than this share are a list, not a matrix. */
const FILLED_MIN = 0.6;

/**
 * Returns the grid for item names such as `3.13, postgres`, or undefined if they do not form one
 * that is small enough to draw.
 */
export function matrixOf(names: readonly string[]): Matrix | undefined {
  if (names.length < 3 || names.length > MATRIX_ITEMS_MAX) return undefined;
  const items = names.map((name) => name.split(', '));
  const valuesOf = (axes: readonly number[]): string[] =>
    items.map((values) => axes.map((axis) => values[axis]).join(', '));
  const variety = (axes: readonly number[]): number => new Set(valuesOf(axes)).size;
  // Values that tell no further items apart, such as those that `include` adds, are not axes.
  const axes: number[] = [];
  for (let axis = 0; items.every((values) => axis < values.length); axis++)
    if (variety([...axes, axis]) > variety(axes)) axes.push(axis);
  if (axes.length < 2 || variety(axes) < items.length) return undefined;
  for (const columnAxis of axes.toReversed()) {
    const rowAxes = axes.filter((axis) => axis !== columnAxis);
    const [inRow, inColumn] = [valuesOf(rowAxes), valuesOf([columnAxis])];
    const [labels, columns] = [[...new Set(inRow)], [...new Set(inColumn)]];
    if (columns.length > COLUMNS_MAX || labels.length > ROWS_MAX) continue;
    if (items.length < FILLED_MIN * labels.length * columns.length) continue;
    const rows = labels.map((label) => ({
      label,
      cells: columns.map((column) =>
        [...items.keys()].find((item) => inRow[item] === label && inColumn[item] === column),
      ),
    }));
    return { columns, rows, rowAxes, columnAxis };
  }
  return undefined;
}
