/**
 * Encodes declared records (`src/records`) for snapshots and hashes. Fields are positional, choices
 * are stored as strings, and maps with user-chosen keys as JSON text.
 */
import { isRecord } from '../../../../records/json.ts';
import { jsonText } from '../../../lib/json-text.ts';
import { EncodedReader, damaged, type EncodedValue } from '../../../lib/encoded-value.ts';
import {
  positional,
  type Form,
  type Item,
  type Positional,
} from '../../../../records/positional.ts';
import type { FieldsShape, Infer } from '../../../../records/shape.ts';

export interface SnapshotCodec<T> extends Positional<T, EncodedReader> {
  readonly fields: (value: T) => EncodedValue[];
}

/**
 * Builds the codec for a shape.
 * @param what The record's name in messages about damaged data.
 */
export function recordCodecOf<S extends FieldsShape>(
  shape: S,
  what: string,
): SnapshotCodec<Infer<S>> {
  return positional(plain, shape, what) as SnapshotCodec<Infer<S>>;
}

const same = (value: EncodedValue): EncodedValue => value;

const plain: Form<EncodedReader> = {
  tagsVariants: true,
  list: (reader, what) => new EncodedReader(reader.list(), what),
  lists: (reader, what) => reader.list().map((one) => new EncodedReader(one, what)),
  listOrNull: (reader, what) => {
    const list = reader.listOrNull();
    return list === null ? null : new EncodedReader(list, what);
  },
  value: (shape, what): Item<EncodedReader> => {
    switch (shape.kind) {
      case 'text':
        return { write: same, read: (reader) => reader.text() };
      case 'number':
        return shape.whole
          ? { write: same, read: (reader) => reader.count() }
          : { write: same, read: (reader) => reader.number() };
      case 'flag':
        return { write: same, read: (reader) => reader.flag() };
      case 'choice':
        return { write: same, read: (reader) => oneOf(shape.words, reader.text(), what) };
      case 'jsonList':
        return { write: jsonText, read: (reader) => jsonListOf(reader.json(), what) };
      case 'textMap':
        return { write: recordText, read: readRecord };
      case 'byHand':
        throw new TypeError(`${what} has only a wire encoding`);
    }
  },
};

function oneOf(words: readonly string[], word: string, what: string): string {
  if (!words.includes(word))
    throw damaged(`${what}: unknown value ${JSON.stringify(word.slice(0, 100))}`);
  return word;
}

function jsonListOf(value: unknown, what: string): readonly unknown[] {
  if (!Array.isArray(value)) throw damaged(`${what}: expected a list of JSON values`);
  return value;
}

/** Encodes a map as JSON. Returns '' for an empty map, which is the common case. */
export function recordText(record: Readonly<Record<string, unknown>>): string {
  for (const _key in record) return jsonText(record);
  return '';
}

export function readRecord(reader: EncodedReader): Readonly<Record<string, unknown>> {
  const text = reader.text();
  if (text === '') return {};
  const value = new EncodedReader([text], 'record').json();
  if (!isRecord(value)) throw damaged('a map in the spec is not a JSON object');
  return value;
}

export function textsOf(list: readonly EncodedValue[]): string[] {
  return list.map((item) => {
    if (typeof item !== 'string') throw damaged('a list of strings contains another type');
    return item;
  });
}
