/** Derives key lists, types and a reading order from a list of fields. */
import { assert } from '../../core/lib/assert.ts';
import { quote } from '../text/problems.ts';
import { acceptsExpressions, type Keys } from './value-types.ts';

/** The common shape of `ModuleField` and `PipelineField`. */
export interface AnyField {
  readonly keys: Keys;
  readonly dependsOn?: readonly AnyField[];
  draft?(...args: never[]): object;
  read?(...args: never[]): object;
}

type Intersection<Union> = (Union extends unknown ? (value: Union) => void : never) extends (
  value: infer All,
) => void
  ? All
  : never;

/** The combined type of the properties that the fields' `read` hooks return. */
export type ValuesOf<List extends readonly AnyField[]> = Intersection<
  ReturnType<NonNullable<List[number]['read']>>
>;

/** The combined type of the properties that the fields' `draft` hooks return. */
export type DraftsOf<List extends readonly AnyField[]> = Intersection<
  ReturnType<NonNullable<List[number]['draft']>>
>;

export function keysOf<List extends readonly AnyField[]>(
  fields: List,
): Intersection<List[number]['keys']> {
  const entries = fields.flatMap(({ keys }) => Object.entries(keys));
  const keys = Object.fromEntries(entries);
  assert(Object.keys(keys).length === entries.length, 'two fields declare the same key');
  return keys as Intersection<List[number]['keys']>;
}

/** Lists the keys that accept expressions, for error messages. */
export function expressionKeysText(keys: Keys): string {
  return Object.entries(keys)
    .filter(([, key]) => acceptsExpressions(key))
    .map(([name]) => quote(name))
    .join(', ');
}

/**
 * Sorts the fields so that each comes after the fields in its `dependsOn`. Otherwise the given
 * order is kept.
 */
export function dependenciesFirst<Field extends AnyField>(
  fields: readonly Field[],
): readonly Field[] {
  const sorted = new Set<AnyField>();
  const visit = (field: AnyField): void => {
    field.dependsOn?.forEach(visit);
    sorted.add(field);
  };
  fields.forEach(visit);
  return [...sorted] as Field[];
}
