/**
 * The declaration language for records. A shape is plain data that describes the allowed values,
 * and `Infer` gives its TypeScript type. Everything else is derived from the shape:
 *
 * - field lists (`positional.ts`), used for the wire (`protocol/record-codec.ts`) and for snapshots
 *   and hashes (`core/cell/spec/encoding/record-encoding.ts`)
 * - the reducer's validation (`core/cell/spec/record-check.ts`)
 * - the schemas of HTTP requests (`json-schema.ts`)
 *
 * Field order is part of the wire and log formats, so a new field must be appended with `added`.
 */

import type { Json } from './json.ts';

/** A phantom property that carries the value type of a shape. It does not exist at runtime. */
declare const valueType: unique symbol;

export interface Typed<T> {
  readonly [valueType]?: () => T;
}

export interface TextShape<T extends string = string> extends Typed<T> {
  readonly kind: 'text';
  /** Minimum length in characters; 1 means non-empty. */
  readonly min: number;
  /** Maximum length in characters. */
  readonly max: number;
  /** A pattern that the whole string must match. */
  readonly pattern?: RegExp;
  /** Whether the sender truncates an overlong string. Otherwise the receiver rejects it. */
  readonly cut?: true;
}

export interface NumberShape<T extends number = number> extends Typed<T> {
  readonly kind: 'number';
  readonly min: number;
  readonly max: number;
  readonly whole: boolean;
  /** One extra value allowed outside the range, as a sentinel for "none" or "default". */
  readonly or?: number;
}

export interface FlagShape extends Typed<boolean> {
  readonly kind: 'flag';
}

/** A field that is either true or absent. */
export interface MarkShape extends Typed<true | undefined> {
  readonly kind: 'mark';
}

export interface ChoiceShape<T extends string = string> extends Typed<T> {
  readonly kind: 'choice';
  readonly words: readonly T[];
}

/**
 * A list of arbitrary JSON values. Encodings that must not depend on key order store it as
 * canonical JSON text.
 */
export interface JsonListShape extends Typed<readonly Json[]> {
  readonly kind: 'jsonList';
  readonly countMax: number;
}

/** A list of simple values, such as strings or numbers. Use `ListShape` for a list of records. */
export interface ValuesShape<T = unknown> extends Typed<readonly T[]> {
  readonly kind: 'values';
  readonly item: ValueShape;
  readonly countMax: number;
}

/** A map from user-chosen names to strings. */
export interface TextMapShape extends Typed<Readonly<Record<string, string>>> {
  readonly kind: 'textMap';
  /** Minimum length of a key in characters. */
  readonly nameMin: number;
  readonly value: TextShape;
  readonly countMax: number;
}

export interface ListShape<T = unknown> extends Typed<readonly T[]> {
  readonly kind: 'list';
  readonly item: FieldsShape<T>;
  readonly countMax: number;
}

export interface OptionalShape<T = unknown> extends Typed<T> {
  readonly kind: 'optional';
  readonly shape: FieldsShape;
  /** The value that represents an absent record. */
  readonly absent: undefined | null;
}

/**
 * A value with a hand-written wire codec (`protocol/record-codec.ts`). It has no snapshot encoding
 * or schema.
 */
export interface CustomCodecShape<T = unknown> extends Typed<T> {
  readonly kind: 'byHand';
  readonly write: (value: any) => unknown;
  readonly read: (reader: any) => T;
  /** The declared record that the codec wraps, if any. */
  readonly record?: FieldsShape;
}

/** A field at the end of a record, which an encoding may lack. */
export interface AddedShape<T = unknown> extends Typed<T> {
  readonly kind: 'added';
  readonly shape: AnyShape;
  /**
   * The value to assume when the field is absent. If there is no such default, the field is
   * optional.
   */
  readonly missing?: T;
  /** Set if an empty list is encoded like an absent one. */
  readonly omitsEmpty?: true;
  /**
   * The level that introduced the field (`core/cell/spec/level.ts`), if the previous release lacks
   * it. The field is omitted at lower levels.
   */
  readonly since?: number;
  /** Present with `since` in the fields of a run's specification. */
  readonly olderLevels?: OlderLevels;
}

/** What a cell does with a run that sets a field newer than its level (`spec-field.ts`). */
export type OlderLevels =
  | { readonly type: 'refuse'; readonly feature: string }
  | { readonly type: 'drop'; readonly reason: string };

/** A module field that is copied unchanged from the pipeline file, where it has the same name. */
export interface PassthroughShape<T = unknown> extends AddedShape<T | undefined> {
  /** The description shown to pipeline authors. */
  readonly help: string;
}

export interface StructShape<T = unknown> extends Typed<T> {
  readonly kind: 'struct';
  readonly fields: Fields;
  /**
   * The name of a union field that is flattened into the struct: its tag is encoded first and its
   * fields last.
   */
  readonly spread?: string;
}

/** A tagged union of records, discriminated by `type`. */
export interface UnionShape<T = unknown> extends Typed<T> {
  readonly kind: 'union';
  readonly variants: Variants;
}

/** An untagged union of two records. A value that has the field `key` is the first variant. */
export interface EitherShape<T = unknown> extends Typed<T> {
  readonly kind: 'either';
  readonly key: string;
  readonly words: readonly [string, string];
  readonly shapes: readonly [StructShape, StructShape];
}

/** A shape that is encoded as a list of fields. */
export type FieldsShape<T = unknown> = StructShape<T> | UnionShape<T> | EitherShape<T>;

/** A shape that is encoded as a single list element and contains no records. */
export type ValueShape =
  | TextShape
  | NumberShape
  | FlagShape
  | ChoiceShape
  | JsonListShape
  | TextMapShape
  | CustomCodecShape;

export type AnyShape =
  | ValueShape
  | ValuesShape
  | MarkShape
  | ListShape
  | OptionalShape
  | AddedShape
  | FieldsShape;

export type Fields = Readonly<Record<string, AnyShape>>;

/** The type of the values that a shape describes. */
export type Infer<S> = S extends { readonly [valueType]?: () => infer T } ? T : never;

/** Flattens an intersection into one object type to keep compiler messages readable. */
type Flat<T> = { [K in keyof T]: T[K] };

type StructOf<F extends Fields> = Flat<
  {
    readonly [K in keyof F as undefined extends Infer<F[K]> ? never : K]: Infer<F[K]>;
  } & {
    readonly [K in keyof F as undefined extends Infer<F[K]> ? K : never]?: Exclude<
      Infer<F[K]>,
      undefined
    >;
  }
>;

/** The member of a tagged union that has this tag and these fields. */
export type Variant<Type, F extends Fields> = Flat<{ readonly type: Type } & StructOf<F>>;

type Variants = Readonly<Record<string, StructShape>>;

type UnionOf<V extends Variants> = {
  [K in keyof V & string]: Flat<{ readonly type: K } & Infer<V[K]>>;
}[keyof V & string];

export function text<T extends string = string>(
  max: number,
  min = 0,
  pattern?: RegExp,
): TextShape<T> {
  return { kind: 'text', min, max, ...(pattern === undefined ? {} : { pattern }) };
}

/** Declares human-readable text, which is truncated instead of rejected if it is too long. */
export function prose(max: number): TextShape {
  return { kind: 'text', min: 0, max, cut: true };
}

export function whole<T extends number = number>(
  min: number,
  max: number,
  or?: number,
): NumberShape<T> {
  return { kind: 'number', min, max, whole: true, ...(or === undefined ? {} : { or }) };
}

export function number(min: number, max: number, or?: number): NumberShape {
  return { kind: 'number', min, max, whole: false, ...(or === undefined ? {} : { or }) };
}

export const flag: FlagShape = { kind: 'flag' };
export const mark: MarkShape = { kind: 'mark' };

export function choice<const T extends string>(...words: readonly T[]): ChoiceShape<T> {
  return { kind: 'choice', words };
}

export function jsonList(countMax: number): JsonListShape {
  return { kind: 'jsonList', countMax };
}

export function values<T>(item: ValueShape & Typed<T>, countMax: number): ValuesShape<T> {
  return { kind: 'values', item, countMax };
}

export function textMap(value: TextShape, countMax: number, nameMin = 1): TextMapShape {
  return { kind: 'textMap', value, countMax, nameMin };
}

export function list<T>(item: FieldsShape<T>, countMax: number): ListShape<T> {
  return { kind: 'list', item, countMax };
}

export function optional<T>(shape: FieldsShape<T>): OptionalShape<T | undefined> {
  return { kind: 'optional', shape, absent: undefined };
}

export function orNull<T>(shape: FieldsShape<T>): OptionalShape<T | null> {
  return { kind: 'optional', shape, absent: null };
}

/**
 * Declares a field at the end of a record. Encodings that were stored without it remain valid.
 * @param shape Any shape except `optional` and `mark`, because an absent field must be absent in
 * every encoding.
 * @param missing The value to assume when the field is absent.
 * @default the field is optional
 */
export function trailing<T>(shape: AnyShape & Typed<T>): AddedShape<T | undefined>;
export function trailing<T>(shape: AnyShape & Typed<T>, missing: T): AddedShape<T>;
export function trailing<T>(shape: AnyShape & Typed<T>, missing?: T): AddedShape<T> {
  return { kind: 'added', shape, ...(missing === undefined ? {} : { missing }) };
}

/** Declares a trailing list that is omitted while it is empty. */
export function trailingList<T>(shape: ListShape<T> | ValuesShape<T>): AddedShape<readonly T[]> {
  return { kind: 'added', shape, missing: [], omitsEmpty: true };
}

/**
 * Declares a `trailing` field that the previous release lacks. It is omitted for nodes and logs
 * below level `since`, so they must work without it. The specification of a run uses `added` of
 * `spec-field.ts` instead.
 * @param since The level that introduced the field (`core/cell/spec/level.ts`).
 */
export function added<T>(since: number, shape: AnyShape & Typed<T>): AddedShape<T | undefined>;
export function added<T>(since: number, shape: AnyShape & Typed<T>, missing: T): AddedShape<T>;
export function added<T>(since: number, shape: AnyShape & Typed<T>, missing?: T): AddedShape<T> {
  return { ...trailing(shape, missing as T), since };
}

/** The fields of a record that are declared with `passthrough`. */
export type PassthroughOf<F> = {
  readonly [K in keyof F as F[K] extends { readonly help: string } ? K : never]?: Exclude<
    Infer<F[K]>,
    undefined
  >;
};

export function struct<const F extends Fields>(
  fields: F,
  spread?: keyof F & string,
): StructShape<StructOf<F>> & { readonly fields: F } {
  return { kind: 'struct', fields, ...(spread === undefined ? {} : { spread }) };
}

export function union<const V extends Variants>(variants: V): UnionShape<UnionOf<V>> {
  return { kind: 'union', variants };
}

/**
 * Declares an untagged union. `key` must be the last field of the first variant.
 * @param words The tags that distinguish the variants in snapshots.
 */
export function either<A, B>(
  key: string,
  words: readonly [string, string],
  first: StructShape<A>,
  second: StructShape<B>,
): EitherShape<A | B> {
  return { kind: 'either', key, words, shapes: [first, second] };
}
