/**
 * Holds similar byte strings in little memory, as patches to one of them. Runs of one pipeline
 * differ in a few hundred bytes, but each has the pipeline file and its bundles. A patch exists only
 * in memory, and is never stored or sent.
 *
 *     patch = step…
 *     step  = literal length u16, literal bytes, offset in the base u16, length from the base u16
 */

/** Shorter strings are not worth a patch, and longer ones exceed its 16-bit fields. */
const LENGTH_MIN = 256;
const LENGTH_MAX = 0xffff;
/** The base is indexed in blocks of this size, so a match of twice the size is nearly always found. */
const BLOCK_BYTES = 8;
const STEP_BYTES = 6;
/** The number of keys whose base is remembered. */
const KEYS_MAX = 128;

export type Bytes = Uint8Array | PatchedBytes;

export class PatchedBytes {
  readonly length: number;
  readonly #base: Uint8Array;
  readonly #patch: Uint8Array;

  constructor(length: number, base: Uint8Array, patch: Uint8Array) {
    this.length = length;
    this.#base = base;
    this.#patch = patch;
  }

  /** Writes the bytes to the start of `target`, and returns that part of it. */
  writeTo(target: Uint8Array): Uint8Array {
    const patch = this.#patch;
    for (let at = 0, written = 0; at < patch.length; at += 4) {
      const literalEnd = at + 2 + readU16(patch, at);
      for (at += 2; at < literalEnd; at++) target[written++] = patch[at]!;
      const from = readU16(patch, at);
      const length = readU16(patch, at + 2);
      target.set(this.#base.subarray(from, from + length), written);
      written += length;
    }
    return target.subarray(0, this.length);
  }
}

/** Returns the bytes as one array, which the caller must not change. */
export function wholeBytes(bytes: Bytes): Uint8Array {
  return bytes instanceof PatchedBytes ? bytes.writeTo(new Uint8Array(bytes.length)) : bytes;
}

/** Returns a function like `wholeBytes` that reuses one buffer. A result is valid until its next call. */
export function wholeBytesReader(): (bytes: Bytes) => Uint8Array {
  let buffer: Uint8Array | undefined;
  return (bytes) =>
    bytes instanceof PatchedBytes ? bytes.writeTo((buffer ??= new Uint8Array(LENGTH_MAX))) : bytes;
}

export class BytePatcher {
  readonly #bases = new Map<string, Base>();
  #latest: Base | undefined;

  /**
   * Returns the bytes as a patch if that halves their size. Otherwise it returns them as they are,
   * and they become the base for this key. They must not change afterwards.
   * @param key Equal for strings that are probably similar. A new key tries the latest base.
   */
  compact(key: string, bytes: Uint8Array): Bytes {
    if (bytes.length < LENGTH_MIN || bytes.length > LENGTH_MAX) return bytes;
    const known = this.#bases.get(key) ?? this.#latest;
    const patched = known?.patch(bytes);
    this.#latest = patched === undefined ? new Base(bytes) : known!;
    this.#bases.set(key, this.#latest);
    if (this.#bases.size > KEYS_MAX) this.#bases.delete(this.#bases.keys().next().value!);
    return patched ?? bytes;
  }
}

/** The patch under construction. Each call of `Base.patch` overwrites it. */
const draft = new Uint8Array(LENGTH_MAX);

class Base {
  readonly #bytes: Uint8Array;
  /** The offset of a block, by its hash. */
  readonly #blocks: Uint16Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#blocks = new Uint16Array(2 * Math.ceil(bytes.length / BLOCK_BYTES));
    for (let at = 0; at + BLOCK_BYTES <= bytes.length; at += BLOCK_BYTES)
      this.#blocks[hashOfBlock(bytes, at) % this.#blocks.length] = at;
  }

  patch(bytes: Uint8Array): PatchedBytes | undefined {
    const base = this.#bytes;
    // A patch keeps its base alive, so it must not hold on to much more than it stands for.
    if (base.length > 2 * bytes.length) return undefined;
    let size = 0;
    let covered = 0;
    const fits = (upTo: number): boolean => size + STEP_BYTES + upTo - covered <= bytes.length / 2;
    const addStep = (start: number, from: number, length: number): void => {
      size = writeU16(draft, size, start - covered);
      while (covered < start) draft[size++] = bytes[covered++]!;
      size = writeU16(draft, writeU16(draft, size, from), length);
      covered += length;
    };
    for (let at = 0; at + BLOCK_BYTES <= bytes.length && fits(at);) {
      const from = this.#blocks[hashOfBlock(bytes, at) % this.#blocks.length]!;
      const ahead = matchLength(bytes, at, base, from);
      if (ahead < BLOCK_BYTES) {
        at += 1;
        continue;
      }
      let back = 0;
      const backMax = Math.min(at - covered, from);
      while (back < backMax && bytes[at - back - 1] === base[from - back - 1]) back += 1;
      addStep(at - back, from - back, back + ahead);
      at = covered;
    }
    if (!fits(bytes.length)) return undefined;
    addStep(bytes.length, 0, 0);
    return new PatchedBytes(bytes.length, base, draft.slice(0, size));
  }
}

function matchLength(a: Uint8Array, inA: number, b: Uint8Array, inB: number): number {
  const lengthMax = Math.min(a.length - inA, b.length - inB);
  let length = 0;
  while (length < lengthMax && a[inA + length] === b[inB + length]) length += 1;
  return length;
}

function hashOfBlock(bytes: Uint8Array, at: number): number {
  let hash = 0;
  for (let i = at; i < at + BLOCK_BYTES; i++) hash = Math.imul(hash ^ bytes[i]!, 0x0100_0193);
  return hash >>> 2;
}

function readU16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

/** Returns the position after the number. */
function writeU16(bytes: Uint8Array, at: number, value: number): number {
  bytes[at] = value & 0xff;
  bytes[at + 1] = value >>> 8;
  return at + 2;
}
