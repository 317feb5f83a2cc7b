/**
 * Reads the keys of one map. It reports unknown keys, wrong types and out-of-range values with
 * their position and key.
 */
import { unreachable } from '../../core/lib/assert.ts';
import { formatCount } from '../../core/text/count.ts';
import { formatDuration } from '../../core/text/duration.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import type { InputEntry, InputList, InputMap, InputNode } from './input.ts';
import { didYouMean, NOWHERE, quote, type Problems, type Span } from './problems.ts';
import { suggest } from './suggest.ts';
import { DURATION_FORM, parseDuration, parseSize, SIZE_FORM } from './units.ts';

/** A longer list of allowed keys would bury the hint, so it is shown only if there is none. */
const KEYS_BESIDE_HINT_MAX = 30;

/**
 * The keys of a map: valid ones (`known`), ones reserved for a later version (`later`), and hints
 * for keys from other tools (`foreign`).
 */
export interface Vocabulary {
  readonly known: readonly string[];
  /** Stands for `known` in messages, if that is too long to read. */
  readonly summary?: string;
  readonly later?: readonly string[];
  readonly foreign?: Readonly<Record<string, string>>;
  /** Text for error messages that lists the keys which accept expressions. */
  readonly expressions?: string;
}

export interface IntegerBounds {
  readonly min: number;
  readonly max: number;
}

export const NO_EXPRESSION = 'cannot contain an expression';

export class Fields {
  readonly #problems: Problems;
  readonly #where: string;
  readonly #vocabulary: Vocabulary;
  readonly #entries = new Map<string, InputEntry>();

  /** @param where The prefix for messages, such as "module `x`", or '' at the top level. */
  constructor(map: InputMap, where: string, vocabulary: Vocabulary, problems: Problems) {
    this.#problems = problems;
    this.#where = where;
    this.#vocabulary = vocabulary;
    for (const entry of map.entries) {
      if (vocabulary.known.includes(entry.key)) this.#entries.set(entry.key, entry);
      else this.#refuse(entry, vocabulary);
    }
  }

  /** The prefix for messages, such as "module `x`", or '' at the top level. */
  get where(): string {
    return this.#where;
  }

  /**
   * The error text, such as "cannot contain an expression", for a key that accepts only literal
   * values.
   */
  get expressionFault(): string {
    const { expressions } = this.#vocabulary;
    return expressions === undefined ? NO_EXPRESSION : `${NO_EXPRESSION}; ${expressions}`;
  }

  get keys(): string[] {
    return [...this.#entries.keys()];
  }

  get(key: string): InputNode | undefined {
    return this.#entries.get(key)?.value;
  }

  /** Drops a key that has been refused, so that later readers do not report it again. */
  remove(key: string): void {
    this.#entries.delete(key);
  }

  keySpan(key: string): Span {
    return this.#entries.get(key)?.keySpan ?? NOWHERE;
  }

  /** Returns the prefix for a message about a key, such as "module `x`: `key`". */
  label(key: string): string {
    return this.#where === '' ? quote(key) : `${this.#where}: ${quote(key)}`;
  }

  text(key: string): string | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    if (node.kind === 'scalar' && typeof node.value === 'string') return node.value;
    return this.wrong(node, key, 'must be a string', {
      hint:
        node.kind !== 'scalar'
          ? 'quote a string that starts with `[` or `{`'
          : node.value !== null
            ? 'put it in quotes'
            : undefined,
    });
  }

  flag(key: string): boolean | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    if (node.kind === 'scalar' && typeof node.value === 'boolean') return node.value;
    return this.wrong(node, key, 'must be true or false');
  }

  integer(key: string, { min, max }: IntegerBounds): number | undefined {
    const node = this.get(key);
    const value = this.#inBounds(node, min, max);
    if (node === undefined || Number.isInteger(value)) return value;
    return this.wrong(node, key, `must be a whole number from ${min} to ${max}`);
  }

  number(key: string, { min, max }: IntegerBounds): number | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    return (
      this.#inBounds(node, min, max) ??
      this.wrong(node, key, `must be a number from ${min} to ${max}`)
    );
  }

  #inBounds(node: InputNode | undefined, min: number, max: number): number | undefined {
    const value = node?.kind === 'scalar' ? node.value : undefined;
    return typeof value === 'number' && value >= min && value <= max ? value : undefined;
  }

  /** Reads a duration, in milliseconds. */
  duration(key: string, { min, max }: IntegerBounds): number | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    const value =
      node.kind === 'scalar' && typeof node.value === 'string'
        ? parseDuration(node.value)
        : undefined;
    if (value === undefined) {
      const bare = node.kind === 'scalar' && typeof node.value === 'number';
      return this.wrong(node, key, 'must be a duration', {
        allowed: DURATION_FORM,
        hint: bare
          ? `did you mean ${quote(`${node.source}s`)} or ${quote(`${node.source}ms`)}?`
          : undefined,
      });
    }
    if (value >= min && value <= max) return value;
    return this.wrong(node, key, 'is out of range', {
      allowed: `${formatDuration(min)} to ${formatDuration(max)}`,
    });
  }

  /** Reads a size, in bytes. */
  size(key: string): number | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    const value =
      node.kind === 'scalar' && typeof node.value === 'string' ? parseSize(node.value) : undefined;
    return value ?? this.wrong(node, key, 'must be a size', { allowed: SIZE_FORM });
  }

  /** Reads a string or a list of strings, with the position of each. */
  texts(key: string, max: number): { readonly text: string; readonly span: Span }[] | undefined {
    const node = this.get(key);
    if (node === undefined) return undefined;
    const items = node.kind === 'list' ? node.items : [node];
    if (items.length > max)
      return this.wrong(node, key, `has ${items.length} items`, { allowed: `at most ${max}` });
    const result: { text: string; span: Span }[] = [];
    for (const item of items) {
      if (item.kind === 'scalar' && typeof item.value === 'string')
        result.push({ text: item.value, span: item.span });
      else this.wrong(item, key, 'must be a string or a list of strings');
    }
    return result;
  }

  map(key: string): InputMap | undefined {
    const node = this.get(key);
    if (node === undefined || node.kind === 'map') return node;
    return this.wrong(node, key, 'must be a map', { allowed: 'a map of keys and values' });
  }

  list(key: string, of: string): InputList | undefined {
    const node = this.get(key);
    if (node === undefined || node.kind === 'list') return node;
    return this.wrong(node, key, `must be a list of ${of}`);
  }

  /**
   * Reports an invalid value. The message is the key's label followed by `says`. Always returns
   * undefined, so callers can write `return fields.wrong(…)`.
   */
  wrong(
    node: InputNode,
    key: string,
    says: string,
    detail: { readonly allowed?: string; readonly hint?: string | undefined } = {},
  ): undefined {
    const expression =
      node.kind === 'scalar' && typeof node.value === 'string' && node.value.includes('${{');
    const hint = expression ? 'expressions are not supported here' : detail.hint;
    this.#problems.add(node.span, `${this.label(key)} ${says}`, {
      ...detail,
      hint,
      found: describe(node),
    });
    return undefined;
  }

  #refuse({ key, keySpan }: InputEntry, vocabulary: Vocabulary): void {
    const { known, summary, later = [], foreign = {} } = vocabulary;
    const inWhere = this.#where === '' ? '' : ` in ${this.#where}`;
    const replacement = Object.hasOwn(foreign, key) ? foreign[key] : undefined;
    if (later.includes(key)) {
      this.#problems.add(
        keySpan,
        `${quote(key)} is not available in this version${inWhere === '' ? '' : ` (${this.#where})`}`,
        { hint: replacement },
      );
      return;
    }
    const hint = replacement ?? didYouMean(suggest(key, known));
    const wouldBuryHint = hint !== undefined && known.length > KEYS_BESIDE_HINT_MAX;
    const allowed = summary ?? known.filter((word) => !word.startsWith('$')).join(', ');
    this.#problems.add(keySpan, `unknown key ${quote(key)}${inWhere}`, {
      allowed: wouldBuryHint ? '' : allowed,
      hint,
    });
  }
}

/** Describes a value for the "found" line of a message. */
export function describe(node: InputNode): string {
  switch (node.kind) {
    case 'map':
      return 'a map';
    case 'list':
      return `a list of ${formatCount(node.items.length, 'item')}`;
    case 'other':
      return node.what;
    case 'scalar':
      if (node.value === null) return 'nothing';
      return `the ${typeof node.value} ${quote(node.source)}`;
    default:
      return unreachable(node);
  }
}

/**
 * Names with a special meaning on JavaScript objects. They are refused everywhere, so other code
 * need not guard against them.
 */
const reservedNames = new Set(['__proto__', 'constructor', 'prototype']);

export function isReserved(name: string): boolean {
  return reservedNames.has(name);
}

const encoder = new TextEncoder();

export function bytesOf(text: string): number {
  return encoder.encode(text).length;
}

/**
 * Returns why the text cannot be the value of an environment variable or parameter, or undefined if
 * it can.
 */
export function valueFault(text: string): string | undefined {
  if (text.includes('\0'))
    return 'contains a NUL character, which environment variables do not allow';
  if (!text.isWellFormed()) return 'contains an unpaired surrogate';
  const bytes = text.length > VALUE_BYTES_MAX / 3 ? bytesOf(text) : 0;
  return bytes > VALUE_BYTES_MAX ? `is ${bytes} bytes; the limit is ${VALUE_BYTES_MAX}` : undefined;
}
