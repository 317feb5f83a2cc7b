/** Derives sample values from shapes, so that a test covers each new field by itself. */
import type { AddedShape, AnyShape } from '../../src/records/shape.ts';

/** Returns a value of a shape in which no optional field is set. */
export function sampleOf(shape: AnyShape): any {
  switch (shape.kind) {
    case 'struct':
      return Object.fromEntries(
        Object.entries(shape.fields)
          .filter(([, { kind }]) => kind !== 'added' && kind !== 'optional' && kind !== 'mark')
          .map(([name, field]) => [name, sampleOf(field)]),
      );
    case 'union': {
      const [type, variant] = Object.entries(shape.variants)[0]!;
      return { type, ...sampleOf(variant) };
    }
    case 'either':
      return sampleOf(shape.shapes[0]);
    case 'added':
    case 'optional':
      return sampleOf(shape.shape);
    case 'list':
    case 'values':
      return [sampleOf(shape.item)];
    case 'jsonList':
      return [1];
    case 'textMap':
      return {};
    case 'text':
      return 'a';
    case 'number':
      return shape.min;
    case 'choice':
      return shape.words[0];
    case 'flag':
    case 'mark':
      return true;
    case 'byHand':
      throw new Error('a specification has no hand-written codecs');
  }
}

interface Field {
  readonly path: string;
  readonly shape: AddedShape;
  /** Returns a sample of the outermost shape in which the field has this value. */
  readonly set: (value: unknown) => any;
}

/** Lists the added fields of a shape and of the records within it. */
export function addedFields(shape: AnyShape, path: string, set: Field['set']): Field[] {
  switch (shape.kind) {
    case 'added':
      return [{ path, shape, set }, ...addedFields(shape.shape, path, set)];
    case 'optional':
      return addedFields(shape.shape, path, set);
    case 'struct':
      return Object.entries(shape.fields).flatMap(([name, field]) =>
        addedFields(field, `${path}.${name}`, (value) =>
          set({ ...sampleOf(shape), ...(value !== undefined && { [name]: value }) }),
        ),
      );
    case 'union':
      return Object.entries(shape.variants).flatMap(([type, variant]) =>
        addedFields(variant, `${path}.${type}`, (value) => set({ type, ...(value as object) })),
      );
    case 'either':
      return shape.shapes.flatMap((variant) => addedFields(variant, path, set));
    case 'list':
      return addedFields(shape.item, `${path}[]`, (value) => set([value]));
    default:
      return [];
  }
}
