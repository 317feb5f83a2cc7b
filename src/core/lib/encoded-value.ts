/**
 * The encoded form that snapshots consist of: positional arrays of simple values. Any codec can
 * carry it, and its hash does not depend on key order.
 */
import { SkeinError } from '../../errors.ts';
import type { Hasher } from './hash.ts';

export type EncodedValue = null | boolean | number | string | Uint8Array | readonly EncodedValue[];

export function hashEncodedValue(hasher: Hasher, plain: EncodedValue): void {
  if (typeof plain === 'string') hasher.word(1).text(plain);
  else if (typeof plain === 'number') hasher.word(2).number(plain);
  else if (plain === null) hasher.word(3);
  else if (typeof plain === 'boolean') hasher.word(plain ? 4 : 5);
  else if (plain instanceof Uint8Array) hasher.word(6).bytes(plain);
  else {
    hasher.word(7).word(plain.length);
    for (const item of plain) hashEncodedValue(hasher, item);
  }
}

export function damaged(what: string): SkeinError {
  return new SkeinError('LOG_DAMAGED', `snapshot: ${what}`);
}

/**
 * Reads a positional array from front to back. Every method throws LOG_DAMAGED if the next value
 * has the wrong type.
 */
export class EncodedReader {
  private readonly items: readonly EncodedValue[];
  private readonly what: string;
  private at = 0;

  constructor(plain: EncodedValue | undefined, what: string) {
    if (!Array.isArray(plain)) throw damaged(`${what} is not a list`);
    this.items = plain;
    this.what = what;
  }

  text(): string {
    const value = this.next();
    if (typeof value !== 'string') throw this.wrong('text');
    return value;
  }

  number(): number {
    const value = this.next();
    if (typeof value !== 'number' || !Number.isFinite(value)) throw this.wrong('a number');
    return value;
  }

  /** Reads a non-negative safe integer. */
  count(): number {
    const value = this.number();
    if (!Number.isSafeInteger(value) || value < 0) throw this.wrong('a non-negative integer');
    return value;
  }

  flag(): boolean {
    const value = this.next();
    if (typeof value !== 'boolean') throw this.wrong('a boolean');
    return value;
  }

  bytes(): Uint8Array {
    const value = this.next();
    if (!(value instanceof Uint8Array)) throw this.wrong('bytes');
    return value;
  }

  bytesOrNull(): Uint8Array | null {
    return this.items[this.at] === null ? this.skipNull() : this.bytes();
  }

  list(): readonly EncodedValue[] {
    const value = this.next();
    if (!Array.isArray(value)) throw this.wrong('a list');
    return value as readonly EncodedValue[];
  }

  textOrNull(): string | null {
    return this.items[this.at] === null ? this.skipNull() : this.text();
  }

  numberOrNull(): number | null {
    return this.items[this.at] === null ? this.skipNull() : this.number();
  }

  listOrNull(): readonly EncodedValue[] | null {
    return this.items[this.at] === null ? this.skipNull() : this.list();
  }

  /** Reads a string and parses it as JSON. */
  json(parse: (text: string) => unknown = JSON.parse): unknown {
    const text = this.text();
    try {
      return parse(text);
    } catch {
      throw this.wrong('JSON');
    }
  }

  get remaining(): number {
    return this.items.length - this.at;
  }

  /** Throws LOG_DAMAGED if any items are left unread. */
  end(): void {
    if (this.at !== this.items.length)
      throw damaged(`${this.what} has ${this.items.length} items, expected ${this.at}`);
  }

  private skipNull(): null {
    this.at++;
    return null;
  }

  private next(): EncodedValue {
    if (this.at >= this.items.length)
      throw damaged(`${this.what} ends after ${this.items.length} items`);
    return this.items[this.at++]!;
  }

  private wrong(expected: string): SkeinError {
    return damaged(`${this.what}, item ${this.at - 1}: expected ${expected}`);
  }
}
