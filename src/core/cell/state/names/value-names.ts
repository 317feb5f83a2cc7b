/**
 * Names the values of a list. Finished runs store these names, so they must not depend on a node's
 * locale, or on an order of keys that differs between replicas.
 */
import { jsonText } from '../../../lib/json-text.ts';
import { ITEM_NAME_LENGTH_MAX } from '../../spec/limits.ts';
import type { Json } from '../../spec/types.ts';
import { clip } from '../mutate.ts';
import { ROW_FILES } from '../../spec/lists/rows.ts';
import { mapInSlices, runToCompletion, type Slice } from '../../../lib/slice.ts';
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';

/** One pass over one value or field costs this many `Slice` steps. */
const VALUE_STEPS = 10;

type JsonMap = Readonly<Record<string, Json>>;

/** The order of a map's fields. An empty list stands for the map's own order. */
export type FieldOrder = readonly string[] | 'sorted';

/**
 * Returns the name of each value. A map, as from a matrix, is shown as its comma-separated values.
 * Of a map inside it, only the fields that tell the values apart are shown. The same applies to the
 * whole map if its name would otherwise be cut. Equal values get equal names.
 * @param written The values, with numbers spelled as the user wrote them.
 * @param order The order of a map's fields. Defaults to the map's own order.
 */
export function valueNames(
  written: readonly Json[],
  lengthMax = ITEM_NAME_LENGTH_MAX,
  order: readonly string[] = [],
): string[] {
  return runToCompletion((slice) => valueNamesInSlices(written, lengthMax, order, slice));
}

export function* valueNamesInSlices(
  written: readonly Json[],
  lengthMax: number,
  order: FieldOrder,
  slice: Slice,
): Generator<undefined, string[]> {
  const map = <T, Mapped>(list: readonly T[], make: (item: T, at: number) => Mapped) =>
    mapInSlices(list, make, 2 * VALUE_STEPS, slice);
  const rows = yield* map(written, (value) => (isMap(value) ? fieldsOf(value, order) : undefined));
  const labels = yield* labelsOfFields(rows, slice);
  const full = yield* map(rows, (fields, at) =>
    oneLine(
      fields?.map((field) => labels.get(field) ?? textOf(field[1])).join(', ') ??
        plainText(written[at]!),
    ),
  );
  const names = yield* map(full, (name) => clip(name, lengthMax));
  if (!full.some((name) => name.length > lengthMax)) return names;
  if (labels.size === 0 && (yield* varietyOf(names, slice)) === (yield* varietyOf(full, slice)))
    return names;
  const short = (yield* labelsOf(written.filter(isMap), slice)).values();
  return yield* map(names, (name, at) =>
    rows[at] === undefined ? name : clip(oneLine(short.next().value!), lengthMax),
  );
}

/** Counts the different texts. */
function* varietyOf(texts: readonly string[], slice: Slice): Generator<undefined, number> {
  const seen = new Set<string>();
  for (const text of texts) {
    seen.add(text);
    if (slice.spent(VALUE_STEPS)) yield undefined;
  }
  return seen.size;
}

/** The most columns in the name of a row. */
const NAME_COLUMNS_MAX = 3;

/** Names each row of a table by its first column, and by the next ones that tell rows apart. */
export function rowNames(
  written: readonly Json[],
  lengthMax = ITEM_NAME_LENGTH_MAX,
  order: readonly string[] = [],
): string[] {
  return runToCompletion((slice) => rowNamesInSlices(written, lengthMax, order, slice));
}

export function* rowNamesInSlices(
  written: readonly Json[],
  lengthMax: number,
  order: readonly string[],
  slice: Slice,
): Generator<undefined, string[]> {
  const rows = written.map((row) => (isMap(row) ? row : {}));
  const keys = order.length > 0 ? order : Object.keys(rows[0] ?? {});
  const groups = new Groups(rows.length);
  const chosen: Column['cells'][] = [];
  for (const key of keys.filter((each) => each !== ROW_FILES)) {
    const cellOf = (row: JsonMap, at: number) => [at, plainText(row[key] ?? '')] as const;
    const cells = yield* mapInSlices(rows, cellOf, VALUE_STEPS, slice);
    if ((yield* groups.split(cells, slice)) || chosen.length === 0) chosen.push(cells);
    if (groups.count >= rows.length || chosen.length === NAME_COLUMNS_MAX) break;
  }
  const nameOf = (_: JsonMap, at: number): string =>
    clip(oneLine(chosen.map((cells) => cells[at]![1]).join(', ')), lengthMax);
  return yield* mapInSlices(rows, nameOf, VALUE_STEPS, slice);
}

/**
 * Returns the JSON form of a name, in which a map that holds maps or lists is written out. Stored
 * runs have these names in `legacyName` and `legacyItemNames`.
 */
export function legacyValueName(
  written: Json,
  lengthMax = ITEM_NAME_LENGTH_MAX,
  order: FieldOrder = [],
): string {
  const fields = isMap(written) ? fieldsOf(written, order).map(([, field]) => field) : [written];
  const text = fields.every(isPrimitive) ? fields.map(plainText).join(', ') : jsonText(written);
  return clip(oneLine(text), lengthMax);
}

type Field = readonly [name: string, value: Json];

function fieldsOf(map: JsonMap, order: FieldOrder): Field[] {
  if (order === 'sorted') return Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.entries(map).sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
}

/** Labels the fields that hold maps, by comparing those that have the same name. */
function* labelsOfFields(
  rows: readonly (readonly Field[] | undefined)[],
  slice: Slice,
): Generator<undefined, ReadonlyMap<Field, string>> {
  const byName = new Map<string, Field[]>();
  for (const fields of rows) {
    for (const field of fields ?? [])
      if (isMap(field[1])) getOrCreate(byName, field[0], () => []).push(field);
    if (slice.spent(VALUE_STEPS)) yield undefined;
  }
  const labels = new Map<Field, string>();
  for (const group of byName.values()) {
    const maps = group.map(([, value]) => value as JsonMap);
    const texts = yield* labelsOf(maps, slice);
    for (const [at, field] of group.entries()) {
      labels.set(field, texts[at]!);
      if (slice.spent(VALUE_STEPS)) yield undefined;
    }
  }
  return labels;
}

/** A path to a value inside the maps, and its text in each map that has it. */
interface Column {
  readonly path: string;
  readonly key: string;
  readonly cells: (readonly [row: number, text: string])[];
}

/**
 * Labels each map with its `name` or `id`, and with as few other fields as tell it from the other
 * maps. A map for which that selects nothing is labelled with all its fields.
 */
function* labelsOf(maps: readonly JsonMap[], slice: Slice): Generator<undefined, string[]> {
  const all = maps.map((): string[] => []);
  const chosen = maps.map((): string[] => []);
  const groups = new Groups(maps.length);
  for (const column of yield* rankedColumns(maps, slice)) {
    const isChosen = (yield* groups.split(column.cells, slice)) || isName(column);
    for (const [row, text] of column.cells) {
      // A number or a boolean means little without its key.
      const isBare = !isName(column) && /^(?:true|false|null|\[\]|-?\d[\d.e+-]*|)$/.test(text);
      const shown = isBare ? `${column.key}=${text}` : text;
      all[row]!.push(shown);
      if (isChosen) chosen[row]!.push(shown);
      if (slice.spent(VALUE_STEPS)) yield undefined;
    }
  }
  const labelOf = (texts: readonly string[], row: number): string =>
    (texts.length > 0 ? texts : all[row]!).join(', ') || '{}';
  return yield* mapInSlices(chosen, labelOf, VALUE_STEPS, slice);
}

/** Returns the columns of the maps: names first, then those with many different, short values. */
function* rankedColumns(maps: readonly JsonMap[], slice: Slice): Generator<undefined, Column[]> {
  const columns = new Map<string, Column>();
  const collect = (map: JsonMap, row: number, above: string): void => {
    for (const [key, value] of Object.entries(map)) {
      const path = `${above}/${key}`;
      slice.spent(VALUE_STEPS);
      if (isMap(value)) collect(value, row, path);
      else {
        if (!columns.has(path)) columns.set(path, { path, key, cells: [] });
        columns.get(path)!.cells.push([row, textOf(value)]);
      }
    }
  };
  for (const [row, map] of maps.entries()) {
    collect(map, row, '');
    if (slice.over) yield undefined;
  }
  const measured = [];
  for (const column of columns.values()) {
    const texts = column.cells.map(([, text]) => text);
    const width = texts.reduce((widest, text) => Math.max(widest, text.length), 0);
    measured.push({ column, variety: yield* varietyOf(texts, slice), width });
  }
  return measured
    .sort(
      (a, b) =>
        Number(isName(b.column)) - Number(isName(a.column)) ||
        b.variety - a.variety ||
        a.width - b.width ||
        (a.column.path < b.column.path ? -1 : 1),
    )
    .map(({ column }) => column);
}

function isName({ path }: Column): boolean {
  return path === '/name' || path === '/id';
}

/** The groups of rows that the columns seen so far do not tell apart. */
class Groups {
  readonly #ofRow: number[];
  readonly #sizes: number[];

  constructor(rows: number) {
    this.#ofRow = Array.from({ length: rows }, () => 0);
    this.#sizes = [rows];
  }

  get count(): number {
    return this.#sizes.length;
  }

  /** Splits the groups by the texts of a column, and returns whether any group was split. */
  *split(cells: Column['cells'], slice: Slice): Generator<undefined, boolean> {
    const before = this.#sizes.length;
    const parts = new Map<string, Column['cells']>();
    for (const cell of cells) {
      getOrCreate(parts, `${this.#ofRow[cell[0]]!} ${cell[1]}`, () => []).push(cell);
      if (slice.spent(VALUE_STEPS)) yield undefined;
    }
    for (const part of parts.values()) {
      if (slice.spent(part.length)) yield undefined;
      const group = this.#ofRow[part[0]![0]]!;
      if (part.length === this.#sizes[group]) continue;
      this.#sizes[group]! -= part.length;
      for (const [row] of part) this.#ofRow[row] = this.#sizes.length;
      this.#sizes.push(part.length);
    }
    return this.#sizes.length > before;
  }
}

function isMap(value: Json): value is JsonMap {
  return !isPrimitive(value) && !Array.isArray(value);
}

function isPrimitive(value: Json): boolean {
  return typeof value !== 'object' || value === null;
}

/** Returns the text of a field. A list of plain values, such as compiler flags, reads as words. */
function textOf(value: Json): string {
  const list = Array.isArray(value) ? (value as readonly Json[]) : [];
  return list.length > 0 && list.every(isPrimitive)
    ? list.map(plainText).join(' ')
    : plainText(value);
}

function plainText(value: Json): string {
  return typeof value === 'string' ? value : jsonText(value);
}

function oneLine(text: string): string {
  return text.replaceAll(/[\p{Cc}\s]+/gu, ' ').trim();
}
