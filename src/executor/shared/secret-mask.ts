/**
 * Replaces secrets in a module's output with `***`. All searching is done on Latin-1 strings, in
 * which one character is one byte, so output need not be valid UTF-8.
 */
import type { SecretValue } from '../../ports/executor.ts';
import { base64Forms, textForms } from './secret-forms.ts';

const MASK = '***';
/** In a message that may have been shortened, any part of a secret this long is masked. */
const FRAGMENT_BYTES = 12;
/** A line break after this many base64 characters is taken for the wrapping of an encoder. */
const WRAPPED_LINE_MIN = 60;
const WRAP = new RegExp(`(?:\\r?\\n|\\r$)(?<=[\\w+/-]{${WRAPPED_LINE_MIN}}(?:\\r?\\n|\\r))`, 'g');

type Range = readonly [start: number, end: number];

interface Found {
  readonly ranges: Range[];
  /** The offset from which the text may be the beginning of a secret, or else its length. */
  readonly openFrom: number;
}

/** Masks one stream of output, in which a secret may be split between chunks. */
export interface MaskedStream {
  /** Returns the output that is safe to show. Only a possible beginning of a secret is held back. */
  write(bytes: Uint8Array): Uint8Array;
  /** Returns what was held back. */
  end(): Uint8Array;
}

/** Returns undefined if there is nothing to mask. */
export function maskOf(secrets: readonly SecretValue[] = []): SecretMask | undefined {
  return secrets.length === 0 ? undefined : new SecretMask(secrets);
}

export class SecretMask {
  readonly #secrets: readonly SecretValue[];
  readonly #plain: readonly string[];
  readonly #base64: readonly string[];
  #fragments: Set<string> | undefined;

  constructor(secrets: readonly SecretValue[]) {
    this.#secrets = secrets;
    this.#plain = [...new Set(secrets.flatMap(({ value }) => textForms(value)))].map(toBytes);
    this.#base64 = [...new Set(secrets.flatMap(({ value }) => base64Forms(value)))];
  }

  /** Returns the name of a secret that the text contains in any form, or undefined. */
  nameIn(text: string): string | undefined {
    const bytes = toBytes(text);
    const isIn = (mask: SecretMask): boolean => mask.#find(bytes, '').ranges.length > 0;
    if (!isIn(this)) return undefined;
    return this.#secrets.find((secret) => isIn(new SecretMask([secret])))?.name;
  }

  /** Masks a short text, such as an error message, in which a secret may have been cut off. */
  message(text: string): string {
    const bytes = toBytes(text);
    const { ranges } = this.#find(bytes, '');
    this.#fragments ??= new Set([...this.#plain, ...this.#base64].flatMap(fragmentsOf));
    for (const [at, fragment] of fragmentsOf(bytes).entries())
      if (this.#fragments.has(fragment)) ranges.push([at, at + FRAGMENT_BYTES]);
    return Buffer.from(replace(bytes, ranges, false).text, 'latin1').toString();
  }

  stream(): MaskedStream {
    let before = '';
    let held = '';
    /** The length of the start of `held` that belongs to a secret which began earlier. */
    let covered = 0;
    let isMasking = false;
    const release = (text: string, isLast: boolean): Uint8Array => {
      const { ranges, openFrom } = this.#find(text, before);
      const end = isLast ? text.length : openFrom;
      if (covered > 0) ranges.push([0, covered]);
      const settled = ranges.filter(([start]) => start < end);
      const shown = replace(text.slice(0, end), settled, isMasking);
      if (end > 0) covered = settled.reduce((most, [, last]) => Math.max(most, last - end), 0);
      isMasking = shown.isMasking;
      before = (before + text.slice(Math.max(0, end - 100), end)).slice(-100);
      held = text.slice(end);
      return Buffer.from(shown.text, 'latin1');
    };
    return {
      write: ({ buffer, byteOffset, byteLength }) =>
        release(held + Buffer.from(buffer, byteOffset, byteLength).toString('latin1'), false),
      end: () => release(held, true),
    };
  }

  /** @param before The end of the preceding output, which shows whether a line is base64. */
  #find(text: string, before: string): Found {
    const plain = search(text, this.#plain);
    const { joined, offsetOf } = unwrap(text, before);
    const encoded = search(joined, this.#base64);
    const ranges = encoded.ranges.map(([start, end]): Range => [
      offsetOf(start),
      offsetOf(end - 1) + 1,
    ]);
    const openFrom = encoded.openFrom === joined.length ? text.length : offsetOf(encoded.openFrom);
    return { ranges: [...plain.ranges, ...ranges], openFrom: Math.min(plain.openFrom, openFrom) };
  }
}

function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

function fragmentsOf(text: string): string[] {
  const length = text.length - FRAGMENT_BYTES + 1;
  return Array.from({ length }, (_, at) => text.slice(at, at + FRAGMENT_BYTES));
}

function search(text: string, patterns: readonly string[]): Found {
  const ranges: Range[] = [];
  let openFrom = text.length;
  for (const pattern of patterns) {
    for (let at = text.indexOf(pattern); at >= 0; at = text.indexOf(pattern, at + 1))
      ranges.push([at, at + pattern.length]);
    const first = pattern[0]!;
    let at = text.indexOf(first, text.length - pattern.length + 1);
    while (at >= 0 && at < openFrom && !pattern.startsWith(text.slice(at)))
      at = text.indexOf(first, at + 1);
    if (at >= 0) openFrom = Math.min(openFrom, at);
  }
  return { ranges, openFrom };
}

/** Joins wrapped lines of base64. `offsetOf` maps an offset in the result back to `text`. */
function unwrap(
  text: string,
  before: string,
): { readonly joined: string; readonly offsetOf: (at: number) => number } {
  /** For each piece of the result, where it begins there and in `text`. */
  const starts: Range[] = [[0, 0]];
  let joined = '';
  let from = 0;
  for (const { index, 0: lineBreak } of (before + text).matchAll(WRAP)) {
    const start = index - before.length;
    if (start < 0) continue;
    joined += text.slice(from, start);
    from = start + lineBreak.length;
    starts.push([joined.length, from]);
  }
  const offsetOf = (at: number): number => {
    const [inJoined, inText] = starts.findLast(([start]) => start <= at)!;
    return inText + at - inJoined;
  };
  return { joined: joined + text.slice(from), offsetOf };
}

/**
 * Replaces each run of overlapping or adjacent ranges with one mask.
 * @param isMasking Whether the byte before `text` was masked. The result says so of its last byte.
 */
function replace(
  text: string,
  ranges: readonly Range[],
  isMasking: boolean,
): { readonly text: string; readonly isMasking: boolean } {
  let shown = '';
  let maskedTo = isMasking ? 0 : -1;
  for (const [start, end] of ranges.toSorted(([a], [b]) => a - b)) {
    if (start > maskedTo) shown += text.slice(Math.max(0, maskedTo), start) + MASK;
    maskedTo = Math.max(maskedTo, end);
  }
  return { text: shown + text.slice(Math.max(0, maskedTo)), isMasking: maskedTo >= text.length };
}
