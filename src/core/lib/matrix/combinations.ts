/** Expands a matrix into its combinations, following the rules of GitHub Actions. */
import { isRecord } from '../../../records/json.ts';
import { jsonText } from '../json-text.ts';
import { DimensionFilter } from './filter.ts';
import { spelledMap, type SpelledValue, memberOf } from '../spelled-numbers.ts';

/** A literal list, or an expression (without `${{ }}`) that evaluates to a list. */
export type MatrixList = readonly SpelledValue[] | string;

export interface Matrix {
  /** The dimensions of the matrix, in source order. */
  readonly dimensions: readonly (readonly [string, MatrixList])[];
  readonly include: MatrixList;
  readonly exclude: MatrixList;
  /**
   * Whether `include` and `exclude` match only equal values. Stored runs without `loose`
   * are expanded in this way.
   */
  readonly isExact?: boolean;
  /** Whether `1.0` and `1` are different values, as they are for a Python function. */
  readonly isTyped?: boolean;
}

export type Matching = Pick<Matrix, 'isExact' | 'isTyped'>;

export class MatrixProblem extends Error {}

type Field = readonly [name: string, value: SpelledValue];
type Fields = ReadonlyMap<string, SpelledValue>;

/**
 * Called with the number of fields about to be created and compared. It may throw to abort the
 * expansion.
 */
type OnWork = (fields: number, comparisons: number) => void;

/**
 * Returns the combinations of a matrix.
 * @param evaluate Evaluates an expression.
 * @throws MatrixProblem with a message that continues the phrase "the matrix". The reducer may
 * store that message in its state, so it must not be reworded.
 */
export function combinationsOf(
  { dimensions, include, exclude, isExact = false, isTyped = false }: Matrix,
  evaluate: (text: string) => SpelledValue,
  combinationsMax: number,
  onWork?: OnWork,
): SpelledValue[] {
  const lists = dimensions.map(([name, list]) => [name, listOf(list, name, evaluate)] as const);
  const count = lists.reduce(
    (product, [, { length }]) => product * length,
    lists.length === 0 ? 0 : 1,
  );
  if (count > combinationsMax)
    throw new MatrixProblem(`has ${count} combinations, at most ${combinationsMax} are allowed`);
  const left = listOf(exclude, 'exclude', evaluate).map((each) => [...fieldsOf(each, 'exclude')]);
  const filters = new Map(lists.map(([name, values]) => [name, new DimensionFilter(values)]));
  const testOf = (entry: readonly Field[]): ((fields: Fields) => boolean) => {
    const selections = entry.map(([name, wanted]) => {
      const { value } = wanted;
      const filter = filters.get(name);
      // Equal values take precedence, so that an entry can tell `O` from `o`, or `0` from `false`.
      const selected =
        (isTyped ? filter?.identicalTo(wanted) : undefined) ??
        filter?.equalTo(value) ??
        (isExact ? undefined : filter?.similarTo(value, (count) => onWork?.(0, count)));
      return { name, selected };
    });
    return (fields) => selections.every(({ name, selected }) => selected?.has(fields.get(name)!));
  };
  const isEqual = ([name, { value }]: Field): boolean =>
    filters.get(name)!.equalTo(value) !== undefined;
  const differsOnlyInType = (field: Field): boolean =>
    isTyped && isEqual(field) && filters.get(field[0])!.identicalTo(field[1]) === undefined;
  // `count` is NaN if the product of the list lengths overflowed to Infinity and was then
  // multiplied by an empty list's length.
  const size = count || 0;
  onWork?.(size * lists.length, size * left.reduce((sum, away) => sum + away.length, 0));
  const excluded = left.map(testOf);
  const made = product(lists, size).filter((fields) => !excluded.some((test) => test(fields)));
  const more: Fields[] = [];
  const extended = new Map<Fields, Map<string, SpelledValue>>();
  for (const each of listOf(include, 'include', evaluate)) {
    const added = [...fieldsOf(each, 'include')];
    onWork?.(0, made.length * (1 + added.length));
    const ofDimensions = added.filter(([name]) => filters.has(name));
    // An entry without further fields can only be meant to add `1.0` beside `1`.
    const isNew = ofDimensions.length === added.length && added.some(differsOnlyInType);
    // An `include` entry extends every combination whose original values it does not change. If
    // there is no such combination, the entry becomes a new one.
    const joined = isNew ? [] : made.filter(testOf(ofDimensions));
    // An equal value replaces the original one, because it may spell a number differently.
    const kept = added.filter(
      (field) => !filters.has(field[0]) || (isEqual(field) && !differsOnlyInType(field)),
    );
    onWork?.(joined.length * added.length, 0);
    for (const fields of joined) {
      const own = extended.get(fields) ?? new Map(fields);
      for (const [name, value] of kept) own.set(name, value);
      extended.set(fields, own);
    }
    if (joined.length === 0) more.push(new Map(added));
  }
  if (made.length + more.length > combinationsMax)
    throw new MatrixProblem(
      `has ${made.length + more.length} combinations, at most ${combinationsMax} are allowed`,
    );
  return [...made, ...more].map((fields) => spelledMap([...(extended.get(fields) ?? fields)]));
}

/**
 * Expands a matrix that a program produced as a single value: either a map of lists or a list of
 * combinations.
 * @throws MatrixProblem
 */
export function combinationsOfValue(
  given: SpelledValue,
  combinationsMax: number,
  onWork?: OnWork,
  matching: Matching = {},
): SpelledValue[] {
  const { value } = given;
  if (typeof value !== 'object' || value === null)
    throw new MatrixProblem('is neither a map of lists nor a list of combinations');
  const lists = Array.isArray(value) ? new Map([['include', given]]) : fieldsOf(given, 'matrix');
  const written = new Map([...lists].map(([name, list]) => [name, itemsOf(list, name)]));
  const matrix: Matrix = {
    dimensions: [...written].filter(([name]) => name !== 'include' && name !== 'exclude'),
    include: written.get('include') ?? [],
    exclude: written.get('exclude') ?? [],
    ...matching,
  };
  return combinationsOf(matrix, () => ({ value: null }), combinationsMax, onWork);
}

/** Returns the Cartesian product of the lists. The last list varies fastest. */
function product(
  lists: readonly (readonly [string, readonly SpelledValue[]])[],
  count: number,
): Map<string, SpelledValue>[] {
  return Array.from({ length: count }, (_, position) => {
    const fields = new Map<string, SpelledValue>();
    let stride = count;
    for (const [name, values] of lists) {
      stride /= values.length;
      fields.set(name, values[Math.floor(position / stride) % values.length]!);
    }
    return fields;
  });
}

function listOf(
  list: MatrixList,
  name: string,
  evaluate: (text: string) => SpelledValue,
): readonly SpelledValue[] {
  if (typeof list !== 'string') return list;
  const given = evaluate(list);
  return itemsOf(typeof given.value === 'string' ? evaluate(`fromJSON(${list})`) : given, name);
}

function itemsOf(list: SpelledValue, name: string): readonly SpelledValue[] {
  if (!Array.isArray(list.value)) throw new MatrixProblem(`has no list for ${name}`);
  return list.value.map((_, at) => notedAt(list, at));
}

function fieldsOf(map: SpelledValue, name: string): Fields {
  const { value } = map;
  if (!isRecord(value)) throw new MatrixProblem(`has something else than maps under ${name}`);
  return new Map(Object.keys(value).map((key) => [key, notedAt(map, key)]));
}

function notedAt(whole: SpelledValue, key: string | number): SpelledValue {
  const { written, ...member } = memberOf(whole, key);
  return jsonText(member.value) === jsonText(written) ? member : { ...member, written: written! };
}
