/**
 * Run ids have the form `<short>-<cellId>`. The short part is the number of the run in base
 * 32, scrambled so that consecutive runs look different and a typo rarely names another run. The
 * scrambling is a bijection for each length, so short ids are unique within a cell and can be
 * decoded without a table.
 */
import { Hasher } from '../../lib/hash.ts';
import type { CellId, RunId, RunNumber } from '../../lib/ids.ts';

/**
 * The digits of a short run id. The characters l, o, 0 and 1 are omitted because they are easily
 * confused.
 */
const alphabet = 'abcdefghijkmnpqrstuvwxyz23456789';
const DIGITS_MIN = 4;
const DIGITS_MAX = 10;
const SPREAD = 0x9e3779b97f4a7c15n;

function digitsFor(run: RunNumber): number {
  let digits = DIGITS_MIN;
  while (digits < DIGITS_MAX && run >= 32 ** digits) digits++;
  return digits;
}

const MASKS = Array.from(
  { length: DIGITS_MAX + 1 },
  (_, digits) => (1n << BigInt(5 * digits)) - 1n,
);

function maskOf(digits: number): bigint {
  return MASKS[digits]!;
}

/** The salt of the cell that was last asked for, which is nearly always the node's own. */
let latest: { readonly cell: CellId; readonly salt: bigint } | undefined;

function saltOf(cell: CellId, digits: number): bigint {
  if (latest?.cell !== cell) {
    const [high, low] = new Hasher().text(cell).digest();
    latest = { cell, salt: (BigInt(high) << 32n) | BigInt(low) };
  }
  return latest.salt & maskOf(digits);
}

/** Returns the inverse of an odd number modulo a power of two, using Newton's iteration. */
function inverseOf(odd: bigint, mask: bigint): bigint {
  let inverse = odd;
  for (let i = 0; i < 6; i++) inverse = (inverse * (2n - odd * inverse)) & mask;
  return inverse;
}

/**
 * Scrambles a run number reversibly. Each step is a bijection on the numbers up to `mask`: xor with
 * the salt, multiplication by an odd factor, and xor of the upper half into the lower.
 */
function scramble(value: bigint, salt: bigint, digits: number): bigint {
  const mask = maskOf(digits);
  const half = BigInt(Math.ceil((5 * digits) / 2));
  let x = (value ^ salt) & mask;
  x = (x * SPREAD) & mask;
  x ^= x >> half;
  return (x * SPREAD) & mask;
}

function unscramble(value: bigint, salt: bigint, digits: number): bigint {
  const mask = maskOf(digits);
  const half = BigInt(Math.ceil((5 * digits) / 2));
  const inverse = inverseOf(SPREAD & mask, mask);
  let x = (value * inverse) & mask;
  x ^= x >> half;
  x = (x * inverse) & mask;
  return (x ^ salt) & mask;
}

/**
 * Returns the short part of a run's id.
 * @param run Must be below 2^50.
 */
export function shortIdOf(cell: CellId, run: RunNumber): string {
  const digits = digitsFor(run);
  let rest = Number(scramble(BigInt(run), saltOf(cell, digits), digits));
  let text = '';
  for (let i = 0; i < digits; i++) {
    text += alphabet[rest % 32]!;
    rest = Math.floor(rest / 32);
  }
  return text;
}

export function runIdOf(cell: CellId, run: RunNumber): RunId {
  return `${shortIdOf(cell, run)}-${cell}` as RunId;
}

/**
 * Decodes a complete short id into a run number of this cell. Returns undefined if no run can have
 * that id.
 */
export function runNumberOfShort(cell: CellId, short: string): RunNumber | undefined {
  if (short.length < DIGITS_MIN || short.length > DIGITS_MAX) return undefined;
  let value = 0n;
  for (let i = short.length - 1; i >= 0; i--) {
    const digit = alphabet.indexOf(short[i]!);
    if (digit === -1) return undefined;
    value = (value << 5n) | BigInt(digit);
  }
  const run = Number(unscramble(value, saltOf(cell, short.length), short.length));
  return digitsFor(run) === short.length ? run : undefined;
}

/** Decodes a complete run id. Returns undefined if it is not an id of this cell. */
export function runNumberOfId(cell: CellId, id: string): RunNumber | undefined {
  const parts = parseRunId(id);
  return parts.cell === cell ? runNumberOfShort(cell, parts.short) : undefined;
}

/**
 * Yields the run numbers up to `highest` whose short ids begin with `prefix`. Each digit that the
 * prefix lacks makes that 32 times as many, and `completionsOf` counts them.
 */
export function* runNumbersOfPrefix(
  cell: CellId,
  prefix: string,
  highest: RunNumber,
): Generator<RunNumber> {
  const number = runNumberOfShort(cell, prefix);
  if (number !== undefined && number <= highest) yield number;
  if (prefix.length < digitsFor(highest))
    for (const digit of alphabet) yield* runNumbersOfPrefix(cell, prefix + digit, highest);
}

export function completionsOf(prefix: string, highest: RunNumber): number {
  return alphabet.length ** Math.max(0, digitsFor(highest) - prefix.length);
}

/** Whether a text consists of the digits of short ids. */
export function mayBeShortId(text: string): boolean {
  return (
    text !== '' &&
    text.length <= DIGITS_MAX &&
    Array.from(text).every((one) => alphabet.includes(one))
  );
}

/** Whether a text has the form of a run id with its whole cell part, as programs print it. */
export function isWholeRunId(text: string): boolean {
  const { short, cell } = parseRunId(text);
  return mayBeShortId(short) && /^[\da-f]{32}$/.test(cell);
}

/** Splits a run id into its parts. The cell part may be abbreviated, and is not validated here. */
export function parseRunId(text: string): { readonly short: string; readonly cell: string } {
  const dash = text.indexOf('-');
  return dash === -1
    ? { short: text, cell: '' }
    : { short: text.slice(0, dash), cell: text.slice(dash + 1) };
}
