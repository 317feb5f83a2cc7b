/**
 * Reads the passthrough keys: simple module keys that are declared in `records/module.ts` and
 * copied unchanged into the run specification.
 */
import {
  passthroughFields,
  passthroughFieldsOf,
  type PassthroughFields,
} from '../../../records/module.ts';
import type { AnyShape, TextShape } from '../../../records/shape.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Keys, ValueType } from '../value-types.ts';
import * as types from '../value-types.ts';
import { defineField } from './field.ts';

const keys = Object.fromEntries(
  passthroughFields.map(([name, { shape, help }]) => [
    name,
    { type: typeOf(shape), description: help.replace(/\.?$/, '.') },
  ]),
) as Keys<keyof PassthroughFields>;

export const declaredField = defineField({
  keys,
  read(fields): PassthroughFields {
    const words: Record<string, unknown> = {};
    for (const [name, { shape }] of passthroughFields) {
      const value = read(fields, name, shape);
      if (value !== undefined) words[name] = value;
    }
    return words;
  },
  compile: (module) => passthroughFieldsOf(module),
  toJson: (module) => passthroughFieldsOf(module),
});

function typeOf(shape: AnyShape): ValueType {
  switch (shape.kind) {
    case 'text':
      return types.text({ minLength: shape.min, maxLength: shape.max });
    case 'flag':
      return types.boolean;
    case 'number':
      return shape.whole
        ? types.integer(shape.min, shape.max)
        : types.number({ minimum: shape.min, maximum: shape.max });
    default:
      throw new TypeError(`a key of kind ${shape.kind} needs a field of its own`);
  }
}

function read(fields: Fields, name: string, shape: AnyShape): unknown {
  switch (shape.kind) {
    case 'text':
      return readText(fields, name, shape);
    case 'flag':
      return fields.flag(name);
    case 'number':
      return shape.whole ? fields.integer(name, shape) : fields.number(name, shape);
    default:
      throw new TypeError(`a key of kind ${shape.kind} needs a field of its own`);
  }
}

function readText(fields: Fields, name: string, { min, max }: TextShape): string | undefined {
  const node = fields.get(name);
  const text = fields.text(name);
  if (node === undefined || text === undefined) return undefined;
  if (!text.isWellFormed()) return fields.wrong(node, name, 'contains an unpaired surrogate');
  if (text.length >= min && text.length <= max) return text;
  return fields.wrong(node, name, `has ${text.length} characters`, {
    allowed: `${min} to ${max} characters`,
  });
}
