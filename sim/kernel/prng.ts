/**
 * A seeded random generator (sfc32). A fork depends only on the seed and its name, not on earlier
 * draws, so adding a draw in one part of the simulator does not affect the others.
 */
import type { Random } from '../../src/ports/random.ts';
import { naturalLog } from './logarithm.ts';

export class Prng implements Random {
  readonly seed: string;
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  constructor(seed: string) {
    this.seed = seed;
    const [a, b, c] = hashText(seed);
    this.#a = a;
    this.#b = b;
    this.#c = c;
    for (let i = 0; i < 12; i += 1) this.next32();
  }

  /** Returns an independent generator for one concern, such as `network` or `disk/3`. */
  fork(label: string): Prng {
    return new Prng(`${this.seed}/${label}`);
  }

  /** Uniform unsigned 32-bit integer. */
  next32(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = ((this.#c << 21) | (this.#c >>> 11)) + sum;
    return sum >>> 0;
  }

  float(): number {
    return this.next32() / 4_294_967_296;
  }

  bytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length; i += 1) bytes[i] = this.next32() & 0xff;
    return bytes;
  }

  /** Uniform integer from `low` to `high`, both included. */
  int(low: number, high: number): number {
    return low + Math.floor(this.float() * (high - low + 1));
  }

  /** Uniform real in [low, high). */
  between(low: number, high: number): number {
    return low + this.float() * (high - low);
  }

  chance(probability: number): boolean {
    return probability > 0 && this.float() < probability;
  }

  exponential(mean: number): number {
    return -mean * naturalLog(1 - this.float());
  }

  /**
   * Returns a log-uniform number between the positive bounds `low` and `high`: 1 to 2 is as likely
   * as 10 to 20.
   */
  scale(low: number, high: number): number {
    let factor = high / low;
    let value = low;
    // Compute the power from square roots, one per bit of the exponent. Square roots are identical
    // in every engine; `Math.pow` is not.
    for (let bits = this.next32(); bits !== 0; bits = (bits << 1) >>> 0) {
      factor = Math.sqrt(factor);
      if (bits >= 0x8000_0000) value *= factor;
    }
    return value;
  }

  pick<T>(list: readonly T[]): T {
    if (list.length === 0) throw new RangeError('cannot pick from an empty list');
    return list[this.int(0, list.length - 1)] as T;
  }

  shuffle<T>(list: readonly T[]): T[] {
    const shuffled = [...list];
    for (let i = shuffled.length - 1; i > 0; i -= 1) {
      const j = this.int(0, i);
      [shuffled[i], shuffled[j]] = [shuffled[j] as T, shuffled[i] as T];
    }
    return shuffled;
  }
}

/** Hashes a string to three well-mixed words (FNV lanes followed by murmur3's finaliser). */
function hashText(text: string): [number, number, number] {
  const lanes = [0x9e3779b9, 0x243f6a88, 0xb7e15162];
  for (let i = 0; i < text.length; i += 1) {
    const code = text.charCodeAt(i);
    for (let lane = 0; lane < 3; lane += 1)
      lanes[lane] = Math.imul((lanes[lane] as number) ^ (code + lane), 0x01000193 + lane * 2);
  }
  return lanes.map(mix) as [number, number, number];
}

function mix(word: number): number {
  let mixed = word ^ (word >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
