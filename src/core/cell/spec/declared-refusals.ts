/** Finds the fields of a record that older levels refuse (`records/spec-field.ts`). */
import type { AddedShape, AnyShape } from '../../../records/shape.ts';
import { assert } from '../../lib/assert.ts';

/** Returns how a value uses a feature, or undefined if it does not. */
type Usage = (value: any) => unknown;

export interface DeclaredRefusal {
  readonly since: number;
  /** The name of the feature in error messages. */
  readonly name: string;
  readonly usage: Usage;
}

/**
 * Lists the refusals of a shape and of all records within it. A nested record that has an added
 * field without a decision fails an assertion.
 * @param path The name of the shape, for that assertion.
 */
export function declaredRefusals(shape: AnyShape, path: string): DeclaredRefusal[] {
  /** Lists the refusals of a part, and makes them read it from the whole value. */
  const within = (part: AnyShape, name: string, read: (usage: Usage) => Usage): DeclaredRefusal[] =>
    declaredRefusals(part, `${path}${name}`).map((refusal) => ({
      ...refusal,
      usage: read(refusal.usage),
    }));
  switch (shape.kind) {
    case 'added':
      return [...ownRefusal(shape, path), ...declaredRefusals(shape.shape, path)];
    case 'optional':
      return declaredRefusals(shape.shape, path);
    case 'struct':
      return Object.entries(shape.fields).flatMap(([name, field]) =>
        within(field, `.${name}`, (usage) => (record) => {
          const value: unknown = record[name];
          return value === undefined || value === null ? undefined : usage(value);
        }),
      );
    case 'union':
      return Object.entries(shape.variants).flatMap(([type, variant]) =>
        within(
          variant,
          `.${type}`,
          (usage) => (one) => (one.type === type ? usage(one) : undefined),
        ),
      );
    case 'either':
      return shape.shapes.flatMap((variant) => declaredRefusals(variant, path));
    case 'list':
      return within(shape.item, '[]', (usage) => (items: readonly unknown[]) => {
        const usages = items.map((item) => usage(item) ?? null);
        return usages.some((one) => one !== null) ? usages : undefined;
      });
    default:
      return [];
  }
}

function ownRefusal({ since, olderLevels }: AddedShape, path: string): DeclaredRefusal[] {
  if (since === undefined) return [];
  assert(
    olderLevels !== undefined,
    `${path} must declare what older levels do, with \`added\` of records/spec-field.ts`,
  );
  if (olderLevels.type === 'drop') return [];
  const usage: Usage = (value) => (value === false ? undefined : value);
  return [{ since, name: olderLevels.feature, usage }];
}
