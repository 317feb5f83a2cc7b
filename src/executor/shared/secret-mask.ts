/**
 * Replaces secrets in a module's output with `***`. All searching is done on Latin-1 strings, in
 * which one character is one byte, so output need not be valid UTF-8.
 */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import { trimOldest } from '../../core/lib/collections/trim-oldest.ts';
import type { SecretValue } from '../../ports/executor.ts';
import { base64Forms, hostForms, QUOTING, textForms, unquotedForms } from './secret-forms.ts';
import { search, union, without, type Found, type Range } from './text-search.ts';

const MASK = '***';
const NO_BYTES = new Uint8Array(0);
/** In a message that may have been shortened, any part of a secret this long is masked. */
const FRAGMENT_BYTES = 12;
/** A line break after this many base64 characters is taken for the wrapping of an encoder. */
const WRAPPED_LINE_MIN = 60;
const WRAP = new RegExp(`(?:\\r?\\n|\\r$)(?<=[\\w+/-]{${WRAPPED_LINE_MIN}}(?:\\r?\\n|\\r))`, 'g');
const ESCAPE = '\u001b';
/** Follows the code that resets the colours on some terminals, such as `screen` and `linux`. */
const SHIFT_IN = '\u000f';
/** Colour codes, links and other sequences that a terminal does not show, also an unfinished last one. */
const ESCAPE_SEQUENCE = new RegExp(
  [
    String.raw`\[[0-?]*[ -/]*(?:[@-~]|$)`,
    `[\\]PX^_][^\\n\u0007${ESCAPE}]*(?:\u0007|${ESCAPE}\\\\|${ESCAPE}?$)`,
    '[()](?:[0-~]|$)',
    '[78=>@-_c]|$',
  ]
    .map((rest) => `${ESCAPE}(?:${rest})${SHIFT_IN}?`)
    .join('|'),
  'g',
);
/** A secret is found with this many bytes of quoting or colour codes for each of its own. */
const IGNORED_BYTES_PER_BYTE_MAX = 64;
const HOST_BYTES_MAX = 253;
const RECENT_MASKS_MAX = 16;

/** Masks one stream of output, in which a secret may be split between chunks. */
export interface MaskedStream {
  /** Returns the output that is safe to show. Only a possible beginning of a secret is held back. */
  write(bytes: Uint8Array): Uint8Array;
  /** Returns what was held back. */
  end(): Uint8Array;
}

/** The latest masks, by their values. Building one takes longer than a quick call. */
const recentMasks = new Map<string, SecretMask>();

/** Returns undefined if there is nothing to mask. */
export function maskOf(
  secrets: readonly SecretValue[] = [],
  credentials: readonly SecretValue[] = [],
): SecretMask | undefined {
  if (secrets.length + credentials.length === 0) return undefined;
  const key = JSON.stringify([secrets, credentials]);
  const mask = getOrCreate(recentMasks, key, () => new SecretMask(secrets, credentials));
  trimOldest(recentMasks, RECENT_MASKS_MAX);
  return mask;
}

export class SecretMask {
  readonly #secrets: readonly SecretValue[];
  readonly #plain: readonly string[];
  readonly #hosts: readonly string[];
  readonly #base64: readonly string[];
  readonly #unquoted: readonly string[];
  /** The length of the longest text that can be a secret. */
  readonly #spanMax: number;
  #fragments: Set<string> | undefined;

  /** @param credentials The node's own, which are masked, but which `nameIn` does not report. */
  constructor(secrets: readonly SecretValue[], credentials: readonly SecretValue[] = []) {
    const values = [...new Set([...secrets, ...credentials].map(({ value }) => value))];
    this.#secrets = secrets;
    this.#hosts = values.flatMap(hostForms);
    this.#plain = [...new Set([...values.flatMap(textForms), ...this.#hosts])].map(toBytes);
    this.#base64 = [...new Set(values.flatMap(base64Forms))];
    this.#unquoted = [...new Set(values.flatMap(unquotedForms))].map(toBytes);
    const longest = Math.max(0, ...values.map((value) => Buffer.byteLength(value)));
    this.#spanMax = longest * (1 + IGNORED_BYTES_PER_BYTE_MAX);
  }

  /** Returns the name of a secret that the text contains in any form, or undefined. */
  nameIn(text: string): string | undefined {
    if (this.#secrets.length === 0) return undefined;
    const bytes = toBytes(text);
    if (this.#find(bytes, '').ranges.length === 0) return undefined;
    // Outside a host name, that form may be a word, as `administrator` is for `Administrator`.
    const isIn = (mask: SecretMask): boolean =>
      mask
        .#find(bytes, '')
        .ranges.some((at) => !mask.#hosts.includes(bytes.slice(...at)) || isInHost(bytes, at));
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
      end: () => (held === '' ? NO_BYTES : release(held, true)),
    };
  }

  /** @param before The end of the preceding output, which shows whether a line is base64. */
  #find(text: string, before: string): Found {
    // A sequence may itself contain a secret, as the address of a link does.
    const written = this.#findForms(text, before);
    if (!text.includes(ESCAPE)) return written;
    const shown = without(text, ESCAPE_SEQUENCE);
    const found = shown.inOriginal(this.#findForms(shown.text, before));
    return union(written, this.#bounded(text, found));
  }

  #findForms(text: string, before: string): Found {
    const unwrapped = without(text, WRAP, before);
    const encoded = unwrapped.inOriginal(search(unwrapped.text, this.#base64));
    return union(search(text, this.#plain), encoded, this.#findQuoted(text));
  }

  /** Shells quote in many ways, and may quote twice, so all quoting characters are ignored. */
  #findQuoted(text: string): Found {
    if (this.#unquoted.length === 0) return { ranges: [], openFrom: text.length };
    const bare = without(text, QUOTING);
    const { ranges, openFrom } = bare.inOriginal(search(bare.text, this.#unquoted));
    // Text without any quoting inside is only the secret if it is one of the plain forms.
    const quoted = ranges.filter((range) => text.slice(...range).search(QUOTING) >= 0);
    return this.#bounded(text, { ranges: quoted, openFrom });
  }

  /** Gives up on the beginning of a secret that only ignored characters have followed for long. */
  #bounded(text: string, found: Found): Found {
    const isTooLong = text.length - found.openFrom > this.#spanMax;
    return isTooLong ? { ...found, openFrom: search(text, this.#plain).openFrom } : found;
  }
}

/** Whether a part of a text follows the start of a URL's host, or lies in a name with dots. */
function isInHost(text: string, [start, end]: Range): boolean {
  const before = text.slice(Math.max(0, start - HOST_BYTES_MAX), start);
  const rest = text.slice(start, end + HOST_BYTES_MAX);
  return /(?:\/\/|@)[\w.-]*$/.test(before) || /^[\w-]+\.[a-z]/.test(rest);
}

function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

function fragmentsOf(text: string): string[] {
  const length = text.length - FRAGMENT_BYTES + 1;
  return Array.from({ length }, (_, at) => text.slice(at, at + FRAGMENT_BYTES));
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
