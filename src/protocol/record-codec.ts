/**
 * Derives wire codecs from record declarations (`src/records`). Records become positional lists,
 * and enum values become their indexes.
 */
import {
  positional,
  readEntireList,
  type Form,
  type Item,
  type Positional,
} from '../records/positional.ts';
import type { CustomCodecShape, FieldsShape, Infer, NumberShape } from '../records/shape.ts';
import { LIST_LENGTH_MAX, NAME_LENGTH_MAX, TEXT_LENGTH_MAX, VALUE_BYTES_MAX } from './limits.ts';
import { flat, invalid, type Reader } from './encoding/reader.ts';

export type RecordCodec<T> = Positional<T, Reader>;

/**
 * Returns a codec for a part of a run specification. The codec enforces only the general wire
 * limits. The limits declared in `shape` are checked later, when a violation can be reported by
 * field name.
 */
export function codecOf<S extends FieldsShape>(shape: S): RecordCodec<Infer<S>> {
  return positional(specForm, shape, '');
}

/**
 * Returns a codec for a message between nodes. It rejects values that exceed the declared limits.
 */
export function messageCodecOf<S extends FieldsShape>(shape: S): RecordCodec<Infer<S>> {
  return positional(messageForm, shape, '');
}

/** Declares a field with a hand-written codec, for irregular formats and hot paths. */
export function customCodec<T>(
  write: (value: T) => unknown,
  read: (reader: Reader) => T,
): CustomCodecShape<T> {
  return { kind: 'byHand', write, read };
}

/**
 * Wraps a record so that its declared limits are not enforced while decoding. They are checked
 * later, when a violation can be reported by field name.
 */
export function unchecked<S extends FieldsShape>(record: S): CustomCodecShape<Infer<S>> {
  const codec = codecOf(record);
  return { ...customCodec(codec.fields, (reader) => readEntireList(codec, reader.sub())), record };
}

interface Bounds {
  /** Maps the declared maximum of an integer to the maximum that the codec enforces. */
  readonly value: (max: number) => number;
  readonly length: (max: number) => number;
  readonly count: (max: number) => number;
}

const specForm = formWithin({
  value: () => Infinity,
  length: (max) => {
    if (max <= NAME_LENGTH_MAX) return NAME_LENGTH_MAX;
    return max <= TEXT_LENGTH_MAX ? TEXT_LENGTH_MAX : Math.max(max, VALUE_BYTES_MAX);
  },
  count: () => LIST_LENGTH_MAX,
});

const same = <T>(value: T): T => value;

const messageForm = formWithin({ value: same, length: same, count: same });

function formWithin(bounds: Bounds): Form<Reader> {
  return {
    tagsVariants: false,
    list: (reader, _what, countMax) =>
      reader.sub(countMax === undefined ? undefined : bounds.count(countMax)),
    lists: (reader, _what, countMax) => reader.list((one) => one, bounds.count(countMax)),
    listOrNull: (reader) => reader.maybe((one) => one),
    value: (shape): Item<Reader> => {
      switch (shape.kind) {
        case 'text': {
          const lengthMax = bounds.length(shape.max);
          return {
            write: shape.cut === true ? (value: string) => value.slice(0, lengthMax) : same,
            read: (reader) => reader.string(lengthMax),
          };
        }
        case 'number':
          return numberItem(shape, bounds.value(shape.max));
        case 'flag':
          return { write: same, read: (reader) => reader.boolean() };
        case 'choice': {
          const { words } = shape;
          return { write: (value) => words.indexOf(value), read: (reader) => reader.oneOf(words) };
        }
        case 'jsonList':
          return { write: same, read: readJsonList };
        case 'textMap': {
          const lengthMax = bounds.length(shape.value.max);
          return {
            write: (value) => flat(value),
            read: (reader) => reader.record((field) => field.string(lengthMax)),
          };
        }
        case 'byHand':
          return shape;
      }
    },
  };
}

/**
 * Returns the codec of a number. Integers on the wire are non-negative, so a field that can be
 * negative is encoded as an offset from its minimum.
 */
function numberItem({ whole, min }: NumberShape, max: number): Item<Reader> {
  if (!whole) return { write: same, read: (reader) => reader.number() };
  const least = Math.min(0, min);
  if (least === 0 && max >= Number.MAX_SAFE_INTEGER)
    return { write: same, read: (reader) => reader.int() };
  return {
    write: (value) => value - least,
    read: (reader) => {
      const value = reader.int() + least;
      if (value > max) throw invalid(`${value} exceeds the maximum of ${max}`);
      return value;
    },
  };
}

function readJsonList(reader: Reader): unknown {
  const value = reader.json();
  if (!Array.isArray(value)) throw invalid('expected a list of JSON values');
  return value;
}
