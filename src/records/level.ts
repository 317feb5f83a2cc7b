/**
 * Removes the fields that the previous release lacks (`core/cell/spec/level.ts`) from records, before
 * they are sent to its nodes or written to their log.
 */
import type { AddedShape, AnyShape, FieldsShape, Infer, StructShape } from './shape.ts';

type Change = (value: any) => unknown;
type Removes = (field: AddedShape) => boolean;

/** The downgrade functions of each shape, by level. Building one walks the whole shape. */
const downgrades = new WeakMap<FieldsShape, Change[]>();

/**
 * Returns a function that removes the fields added after `level`. That function returns its
 * argument unchanged if it has no such fields.
 */
export function atLevel<S extends FieldsShape>(
  shape: S,
  level: number,
): <T extends Infer<S>>(value: T) => T {
  const byLevel = downgrades.get(shape) ?? [];
  downgrades.set(shape, byLevel);
  byLevel[level] ??= withoutFields(shape, ({ since = 0 }) => since > level);
  return byLevel[level] as <T extends Infer<S>>(value: T) => T;
}

/** Returns a function that removes the chosen trailing fields from a record, at any depth. */
export function withoutFields<S extends FieldsShape>(
  shape: S,
  removes: Removes,
): <T extends Infer<S>>(value: T) => T {
  return (changeOf(shape, removes) ?? ((value) => value)) as <T extends Infer<S>>(value: T) => T;
}

/** Returns undefined if the shape has no field to remove. */
function changeOf(shape: AnyShape, removes: Removes): Change | undefined {
  switch (shape.kind) {
    case 'struct':
      return structChange(shape, removes);
    case 'union': {
      const changes = Object.entries(shape.variants).map(
        ([type, variant]) => [type, changeOf(variant, removes)] as const,
      );
      if (changes.every(([, change]) => change === undefined)) return undefined;
      const ofType = new Map(changes);
      return (value) => ofType.get(value.type)?.(value) ?? value;
    }
    case 'either': {
      const [first, second] = shape.shapes.map((one) => changeOf(one, removes));
      if (first === undefined && second === undefined) return undefined;
      return (value) => (shape.key in value ? first : second)?.(value) ?? value;
    }
    case 'list': {
      const change = changeOf(shape.item, removes);
      return change && ((value: readonly unknown[]) => changed(value, change));
    }
    case 'added':
      return removes(shape) ? () => undefined : changeOf(shape.shape, removes);
    case 'optional':
      return changeOf(shape.shape, removes);
    case 'byHand':
      return shape.record && changeOf(shape.record, removes);
    default:
      return undefined;
  }
}

/** Maps a list, but returns the original array if no item changes. */
export function changed<T>(list: readonly T[], change: (item: T) => unknown): readonly T[] {
  const changes = (item: T): boolean => change(item) !== item;
  return list.some(changes) ? (list.map(change) as T[]) : list;
}

function structChange({ fields }: StructShape, removes: Removes): Change | undefined {
  const changes = Object.entries(fields).flatMap(([name, field]) => {
    const change = changeOf(field, removes);
    return change === undefined ? [] : [{ name, change }];
  });
  if (changes.length === 0) return undefined;
  return (value) => {
    let out = value;
    for (const { name, change } of changes) {
      if (value[name] === undefined || value[name] === null) continue;
      const field = change(value[name]);
      if (field === value[name]) continue;
      if (out === value) out = { ...value };
      if (field === undefined) delete out[name];
      else out[name] = field;
    }
    return out;
  };
}
