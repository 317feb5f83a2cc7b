/**
 * Draws awkward values: text, keys, numbers, dates and sizes at the edges of what a declaration in
 * `src/records` allows, or where an encoding changes its form.
 */
import { marksOf } from '../../src/core/cell/spec/files/files.ts';
import type { FileMarks } from '../../src/core/cell/spec/types.ts';
import { OPAQUE_LENGTH_MIN } from '../../src/core/lib/values/opaque-json.ts';
import type { Json } from '../../src/records/json.ts';
import { NAME_LENGTH_MAX } from '../../src/records/limits.ts';
import { number, text, type NumberShape, type TextShape } from '../../src/records/shape.ts';
import type { Prng } from '../kernel/prng.ts';

const BYTE_ORDER_MARK = '\uFEFF';

/** A text is made of one to three of these. */
const PIECES = [
  [BYTE_ORDER_MARK, `${BYTE_ORDER_MARK}id`, BYTE_ORDER_MARK.repeat(2)],
  ['', ' ', '\0', '\t', '\n', '\r\n', '\u001B[31m', '\u007F', '\u0085', '\u2028', '\u202E'],
  ['\u00E9', 'e\u0301', '\u07FF', '\u0800', '\uFFFD', '\uFFFE', '\uFFFF'],
  ['\u{1F600}', '\u{10FFFF}'],
  ['"', "'", '\\', '\\u0000', '/', '..', ',', ':', '%00', '$&', '{', '[0]'],
  ['null', 'true', '-0', '007', '1e400', '2024-02-30', 'a', 'Z_'],
];

/** Keys that JavaScript objects inherit, or put in another order. */
const KEYS = ['__proto__', 'constructor', 'toString', 'toJSON', 'length', '9', '10', '01'];

/** These are repeated to any length for a pattern that no awkward text matches. */
const PATTERN_FILLERS = ['0', 'f', 'A', '_', '9', 'ff:', '10.0.0.0/8'];

/** The lengths at which CBOR or a decoder changes its method, and at which a value becomes opaque. */
const LENGTHS = [23, 24, 32, 33, 64, 65, OPAQUE_LENGTH_MIN - 3, OPAQUE_LENGTH_MIN];
/** A greater declared length is not reached, to keep the values cheap. */
const LENGTH_MAX = 8192;

/** The last millisecond that a `Date` can hold. */
const DATE_MAX_MS = 8.64e15;
const INTEGERS = [
  [0, 1, -1, 23, 24, 255, 256, 65_535, 65_536],
  [0x7fff_ffff, 0x8000_0000, 0xffff_ffff, 0x1_0000_0000, -0x8000_0001],
  [DATE_MAX_MS, DATE_MAX_MS + 1, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER],
].flat();
const REALS = [0.5, 0.1 + 0.2, 1e-7, 1e21, Number.MAX_SAFE_INTEGER + 1, Number.MIN_VALUE];

/**
 * Modification times in seconds: before and at 1970, today, 2038, either side of the last safe
 * microsecond, today in milliseconds, and the end of a 64-bit clock.
 */
const FILE_TIMES = [
  -86_400n,
  0n,
  1_767_225_600n,
  0x8000_0000n,
  9_007_199_254n,
  9_007_199_255n,
  1_767_225_600_000n,
  0x7fff_ffff_ffff_ffffn,
];
const FILE_MODES = [0o100_644n, 0o100_000n, 0o100_400n, 0o107_777n];

/** Returns well-formed text that the shape allows. */
export function awkwardText(random: Prng, { min, max, pattern }: TextShape): string {
  const pieces = Array.from({ length: random.int(1, 3) }, () => random.pick(random.pick(PIECES)));
  const start = random.chance(0.1) ? random.pick(KEYS) : pieces.join('');
  const edge = random.pick([min, max - 1, max, random.pick(LENGTHS)]);
  const length = Math.max(
    min,
    Math.min(random.chance(0.25) ? edge : start.length, max, LENGTH_MAX),
  );
  // A surrogate pair then lies across every second position at which the text may be cut.
  const padded = start.padEnd(length, random.pick(['x', '\u20AC', '\u{1F600}']));
  const drawn = padded.slice(0, length).toWellFormed();
  if (pattern === undefined || pattern.test(drawn)) return drawn;
  const fillers = PATTERN_FILLERS.flatMap((filler) => [filler, ''.padEnd(length, filler)]);
  const matching = fillers.filter((one) => one.length >= min && pattern.test(one));
  if (matching.length === 0) throw new Error(`PATTERN_FILLERS has no text for ${pattern.source}`);
  return random.pick(matching);
}

/** Returns a finite number that the shape allows. */
export function awkwardNumber(random: Prng, { min, max, whole, or }: NumberShape): number {
  const limit = whole ? Number.MAX_SAFE_INTEGER : Number.MAX_VALUE;
  const [least, most] = [Math.max(min, -limit), Math.min(max, limit)];
  if (random.chance(0.4)) return random.pick([least, most, or ?? least]);
  const edges = [least, least + 1, most - 1, ...INTEGERS, ...(whole ? [] : REALS)];
  return random.pick(edges.filter((one) => one >= least && one <= most));
}

/** Returns a map with up to `count` names of a user's choice. */
export function awkwardMap<T>(random: Prng, count: number, value: () => T): Record<string, T> {
  const key = (): string =>
    random.chance(0.4) ? random.pick(KEYS) : awkwardText(random, text(NAME_LENGTH_MAX, 1));
  return Object.fromEntries(Array.from({ length: count }, () => [key(), value()]));
}

export function awkwardJson(random: Prng, depthMax = 2): Json {
  const inner = (): Json => awkwardJson(random, depthMax - 1);
  const scalars: (() => Json)[] = [
    () => awkwardText(random, text(2 * OPAQUE_LENGTH_MIN)),
    () => awkwardText(random, text(NAME_LENGTH_MAX)),
    () => awkwardNumber(random, number(-Infinity, Infinity)),
    () => random.pick([null, true, false]),
  ];
  const containers: (() => Json)[] = [
    () => Array.from({ length: random.int(0, 3) }, inner),
    () => awkwardMap(random, random.int(0, 3), inner),
  ];
  return random.pick(depthMax === 0 ? scalars : [...scalars, ...containers])();
}

/** Returns a name that a file can have on Linux and in a file list. */
export function awkwardFileName(random: Prng): string {
  return awkwardText(random, text(NAME_LENGTH_MAX, 1)).replaceAll(/^\.\.?$|[/\\\0]/g, '_');
}

/** Returns what a node records about a file with an odd date or mode. */
export function awkwardMarks(random: Prng): FileMarks {
  const mtimeNs = random.pick(FILE_TIMES) * 1_000_000_000n + random.pick([0n, 999_999_999n]);
  return marksOf({ mode: random.pick(FILE_MODES), mtimeNs });
}
