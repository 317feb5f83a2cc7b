/**
 * A streaming 128-bit non-cryptographic hash. It compares states and inputs between nodes that
 * trust each other because they share the cluster key, and does not resist deliberate collisions.
 * It has two independent 64-bit halves, each with a bijective mix per 32-bit word, and is finalised
 * like MurmurHash3. It uses only 32-bit integer operations, so the result is the same on every
 * platform.
 */
const scratch = new DataView(new ArrayBuffer(8));

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

function finish(word: number): number {
  let h = word;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** `toString(16)` is slow for a word that V8 stores as a float, so its bytes are looked up. */
const BYTE_HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

function hex(word: number): string {
  const high = BYTE_HEX[word >>> 24]! + BYTE_HEX[(word >>> 16) & 0xff]!;
  return high + BYTE_HEX[(word >>> 8) & 0xff]! + BYTE_HEX[word & 0xff]!;
}

export class Hasher {
  private a = 0x243f6a88;
  private b = 0x85a308d3 | 0;
  private c = 0x13198a2e;
  private d = 0x03707344;

  /** Returns a hasher that continues from the same input. */
  copy(): Hasher {
    const copy = new Hasher();
    [copy.a, copy.b, copy.c, copy.d] = [this.a, this.b, this.c, this.d];
    return copy;
  }

  /** Adds the low 32 bits of `value` to the hash. */
  word(value: number): this {
    const first = Math.imul(rotate(Math.imul(value, 0xcc9e2d51), 15), 0x1b873593);
    const second = Math.imul(rotate(Math.imul(value, 0x239b961b), 17), 0xab0e9789);
    this.a = (Math.imul(rotate(this.a ^ first, 13) + this.b, 5) + 0xe6546b64) | 0;
    this.b = rotate(this.b, 7) ^ this.a;
    this.c = (Math.imul(rotate(this.c ^ second, 15) + this.d, 5) + 0x561ccd1b) | 0;
    this.d = rotate(this.d, 11) ^ this.c;
    return this;
  }

  /** Adds any number to the hash. -0 is hashed as 0, because some encodings drop its sign. */
  number(value: number): this {
    scratch.setFloat64(0, value === 0 ? 0 : value);
    return this.word(scratch.getUint32(0)).word(scratch.getUint32(4));
  }

  /** Adds the length of a string, then its UTF-16 code units, two per word. */
  text(value: string): this {
    const length = value.length;
    this.word(length);
    let i = 0;
    for (; i + 1 < length; i += 2) this.word(value.charCodeAt(i) | (value.charCodeAt(i + 1) << 16));
    if (i < length) this.word(value.charCodeAt(i));
    return this;
  }

  bytes(value: Uint8Array): this {
    this.word(value.length);
    let i = 0;
    for (; i + 3 < value.length; i += 4) {
      this.word(value[i]! | (value[i + 1]! << 8) | (value[i + 2]! << 16) | (value[i + 3]! << 24));
    }
    let rest = 0;
    for (let shift = 0; i < value.length; i++, shift += 8) rest |= value[i]! << shift;
    return this.word(rest);
  }

  /** Returns the hash as four 32-bit words. The hasher is not modified and can take more input. */
  digest(): readonly [number, number, number, number] {
    let [a, b, c, d] = [this.a, this.b, this.c, this.d];
    a = (a + b + c + d) | 0;
    b = (b + a) | 0;
    c = (c + a) | 0;
    d = (d + a) | 0;
    a = finish(a);
    b = finish(b);
    c = finish(c);
    d = finish(d);
    a = (a + b + c + d) >>> 0;
    return [a, (b + a) >>> 0, (c + a) >>> 0, (d + a) >>> 0];
  }

  /** Returns the hash as 32 hex digits. */
  hex(): string {
    return this.digest().map(hex).join('');
  }
}

/** Hashes three numbers to a deterministic value that is uniformly distributed in [0, 1). */
export function hashToUnit(first: number, second: number, third: number): number {
  const [high] = new Hasher().number(first).number(second).number(third).digest();
  return high / 2 ** 32;
}
