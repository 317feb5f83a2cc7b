/**
 * The language in which records are declared. A shape is plain data that says what a value may be; its TypeScript type
 * follows from it (`Infer`), and every other form is made by whoever needs it: lists of fields (`positional.ts`), which are
 * the bytes of the wire (`protocol/record-codec.ts`) and the plain form of snapshots and hashes (`core/cell/spec/record-encoding.ts`),
 * the reducer's check (`core/cell/spec/record-check.ts`), the schema of HTTP requests (`json-schema.ts`).
 *
 * The order of fields is part of the wire and of the log: a new field goes to the end, as `added` (see there).
 */

import type { Json } from './json.ts';

/** Carries the type of a shape; there is no such property. */
declare const valueType: unique symbol;

interface Typed<T> {
  readonly [valueType]?: () => T;
}

export interface TextShape<T extends string = string> extends Typed<T> {
  readonly kind: 'text';
  /** Characters at least; 1 = not empty. */
  readonly min: number;
  /** Characters at most. */
  readonly max: number;
  /** What the whole text must fit. */
  readonly pattern?: RegExp;
  /** What is longer is cut where it is sent, instead of being refused where it arrives. */
  readonly cut?: true;
}

export interface NumberShape<T extends number = number> extends Typed<T> {
  readonly kind: 'number';
  readonly min: number;
  readonly max: number;
  readonly whole: boolean;
  /** Also allowed, outside of the range: what stands for "none" or "as usual". */
  readonly or?: number;
}

export interface FlagShape extends Typed<boolean> {
  readonly kind: 'flag';
}

/** True, or the field is not there. */
export interface MarkShape extends Typed<true | undefined> {
  readonly kind: 'mark';
}

export interface ChoiceShape<T extends string = string> extends Typed<T> {
  readonly kind: 'choice';
  readonly words: readonly T[];
}

/** A list of any JSON values, written as JSON where order of keys must not show. */
export interface JsonListShape extends Typed<readonly Json[]> {
  readonly kind: 'jsonList';
  readonly countMax: number;
}

/** A list of single values. */
export interface ValuesShape<T = unknown> extends Typed<readonly T[]> {
  readonly kind: 'values';
  readonly item: ValueShape;
  readonly countMax: number;
}

/** A record with texts as its values, by names that users choose. */
export interface TextMapShape extends Typed<Readonly<Record<string, string>>> {
  readonly kind: 'textMap';
  /** Characters of a name at least. */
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
  /** What stands for it where there is none. */
  readonly absent: undefined | null;
}

/** A value with a form of its own on the wire (`protocol/record-codec.ts`), which has no other form. */
export interface ByHandShape<T = unknown> extends Typed<T> {
  readonly kind: 'byHand';
  readonly write: (value: any) => unknown;
  readonly read: (reader: any) => T;
  /** A declared record that it is made of. */
  readonly record?: FieldsShape;
}

/** A field that earlier versions do not know. */
export interface AddedShape<T = unknown> extends Typed<T> {
  readonly kind: 'added';
  readonly shape: AnyShape;
  /** What a record means that lacks the field. Without this, the field is optional. */
  readonly missing?: T;
  /** Level of the first version that knows it (`core/cell/spec/level.ts`). Where that is not understood it is left out. */
  readonly since: number;
}

/** A field that pipeline files have by the same name, and that travels as it is written. */
export interface WordShape<T = unknown> extends AddedShape<T | undefined> {
  /** For who writes pipelines. */
  readonly help: string;
}

export interface StructShape<T = unknown> extends Typed<T> {
  readonly kind: 'struct';
  readonly fields: Fields;
  /** A union among the fields whose type stands before all others, and whose own fields stand behind them. */
  readonly spread?: string;
}

/** One of several records, told apart by the word in `type`. */
export interface UnionShape<T = unknown> extends Typed<T> {
  readonly kind: 'union';
  readonly variants: Variants;
}

/** One of two records without a word that tells them apart: whoever has the field `key` is the first one. */
export interface EitherShape<T = unknown> extends Typed<T> {
  readonly kind: 'either';
  readonly key: string;
  readonly words: readonly [string, string];
  readonly shapes: readonly [StructShape, StructShape];
}

/** What is written as a list of fields. */
export type FieldsShape<T = unknown> = StructShape<T> | UnionShape<T> | EitherShape<T>;

/** What is one item of a list, and holds no records. */
export type ValueShape =
  | TextShape
  | NumberShape
  | FlagShape
  | ChoiceShape
  | JsonListShape
  | TextMapShape
  | ByHandShape;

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

/** One object type instead of an intersection, so that messages of the compiler can be read. */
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

/** Text for people. */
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
 * A new field of a record. It is left out for nodes and logs of a level below `since`, so they must get by without it. If a
 * module would do something else without the field, whoever writes it has to refuse it at such a level.
 * @param since level of the first version that knows the field (`core/cell/spec/level.ts`).
 * @param shape everything but `optional` and `mark`: who lacks the field lacks it in all forms.
 * @param missing what a record means that lacks the field. @default the field is optional
 */
export function added<T>(since: number, shape: AnyShape & Typed<T>): AddedShape<T | undefined>;
export function added<T>(since: number, shape: AnyShape & Typed<T>, missing: T): AddedShape<T>;
export function added<T>(since: number, shape: AnyShape & Typed<T>, missing?: T): AddedShape<T> {
  return { kind: 'added', since, shape, ...(missing === undefined ? {} : { missing }) };
}

/** As `added`, and people write it into pipeline files by this name. */
export function word<T>(since: number, shape: AnyShape & Typed<T>, help: string): WordShape<T> {
  return { ...added<T>(since, shape), help };
}

/** The fields of a record that are words of the pipeline file. */
export type WordsOf<F> = {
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

/** @param words what tells them apart in the plain form; `key` is the last field of the first one. */
export function either<A, B>(
  key: string,
  words: readonly [string, string],
  first: StructShape<A>,
  second: StructShape<B>,
): EitherShape<A | B> {
  return { kind: 'either', key, words, shapes: [first, second] };
}
