/**
 * Names the values of a list. Finished runs store these names, so they must not depend on a node's
 * locale or on the order of a map's keys.
 */
import { jsonText } from '../../../lib/json-text.ts';
import { ITEM_NAME_LENGTH_MAX } from '../../spec/limits.ts';
import type { Json } from '../../spec/types.ts';
import { clip } from '../mutate.ts';
import { ROW_FILES } from '../../spec/lists/rows.ts';

type JsonMap = Readonly<Record<string, Json>>;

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
  const rows = written.map((value) => (isMap(value) ? fieldsOf(value, order) : undefined));
  const labels = labelsOfFields(rows.flatMap((fields) => fields ?? []));
  const full = rows.map((fields, at) =>
    oneLine(
      fields?.map((field) => labels.get(field) ?? textOf(field[1])).join(', ') ??
        plainText(written[at]!),
    ),
  );
  const names = full.map((name) => clip(name, lengthMax));
  const isCut = full.some((name) => name.length > lengthMax);
  if (!isCut || (labels.size === 0 && new Set(names).size === new Set(full).size)) return names;
  const short = labelsOf(written.filter(isMap)).values();
  return names.map((name, at) =>
    rows[at] === undefined ? name : clip(oneLine(short.next().value!), lengthMax),
  );
}

/** The most columns in the name of a row. */
const NAME_COLUMNS_MAX = 3;

/** Names each row of a table by its first column, and by the next ones that tell rows apart. */
export function rowNames(
  written: readonly Json[],
  lengthMax = ITEM_NAME_LENGTH_MAX,
  order: readonly string[] = [],
): string[] {
  const rows = written.map((row) => (isMap(row) ? row : {}));
  const keys = order.length > 0 ? order : Object.keys(rows[0] ?? {});
  const groups = new Groups(rows.length);
  const chosen: Column['cells'][] = [];
  for (const key of keys.filter((each) => each !== ROW_FILES)) {
    const cells = rows.map((row, at) => [at, plainText(row[key] ?? '')] as const);
    if (groups.split({ path: key, key, cells }) || chosen.length === 0) chosen.push(cells);
    if (groups.count >= rows.length || chosen.length === NAME_COLUMNS_MAX) break;
  }
  return rows.map((_, at) =>
    clip(oneLine(chosen.map((cells) => cells[at]![1]).join(', ')), lengthMax),
  );
}

/**
 * Returns the name that a value has below level 5, where a map that holds maps or lists is shown as
 * JSON. Old logs store these names, and users' scripts may contain them.
 */
export function legacyValueName(
  written: Json,
  lengthMax = ITEM_NAME_LENGTH_MAX,
  order: readonly string[] = [],
): string {
  const fields = isMap(written) ? fieldsOf(written, order).map(([, field]) => field) : [written];
  const text = fields.every(isPrimitive) ? fields.map(plainText).join(', ') : jsonText(written);
  return clip(oneLine(text), lengthMax);
}

type Field = readonly [name: string, value: Json];

function fieldsOf(map: JsonMap, order: readonly string[]): Field[] {
  return Object.entries(map).sort(([a], [b]) => order.indexOf(a) - order.indexOf(b));
}

/** Labels the fields that hold maps, by comparing those that have the same name. */
function labelsOfFields(fields: readonly Field[]): ReadonlyMap<Field, string> {
  const byName = Map.groupBy(
    fields.filter(([, value]) => isMap(value)),
    ([name]) => name,
  );
  const labels = new Map<Field, string>();
  for (const group of byName.values()) {
    const texts = labelsOf(group.map(([, value]) => value as JsonMap));
    for (const [at, field] of group.entries()) labels.set(field, texts[at]!);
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
function labelsOf(maps: readonly JsonMap[]): string[] {
  const all = maps.map((): string[] => []);
  const chosen = maps.map((): string[] => []);
  const groups = new Groups(maps.length);
  for (const column of rankedColumns(maps)) {
    const isChosen = groups.split(column) || isName(column);
    for (const [row, text] of column.cells) {
      // A number or a boolean means little without its key.
      const isBare = !isName(column) && /^(?:true|false|null|\[\]|-?\d[\d.e+-]*|)$/.test(text);
      const shown = isBare ? `${column.key}=${text}` : text;
      all[row]!.push(shown);
      if (isChosen) chosen[row]!.push(shown);
    }
  }
  return chosen.map((texts, row) => (texts.length > 0 ? texts : all[row]!).join(', ') || '{}');
}

/** Returns the columns of the maps: names first, then those with many different, short values. */
function rankedColumns(maps: readonly JsonMap[]): Column[] {
  const columns = new Map<string, Column>();
  const collect = (map: JsonMap, row: number, above: string): void => {
    for (const [key, value] of Object.entries(map)) {
      const path = `${above}/${key}`;
      if (isMap(value)) collect(value, row, path);
      else {
        if (!columns.has(path)) columns.set(path, { path, key, cells: [] });
        columns.get(path)!.cells.push([row, textOf(value)]);
      }
    }
  };
  for (const [row, map] of maps.entries()) collect(map, row, '');
  return Array.from(columns.values(), (column) => ({
    column,
    variety: new Set(column.cells.map(([, text]) => text)).size,
    width: column.cells.reduce((widest, [, text]) => Math.max(widest, text.length), 0),
  }))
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
  split({ cells }: Column): boolean {
    const before = this.#sizes.length;
    const parts = Map.groupBy(cells, ([row, text]) => `${this.#ofRow[row]!} ${text}`);
    for (const part of parts.values()) {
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
