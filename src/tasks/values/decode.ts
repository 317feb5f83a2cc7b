/** Reads the text that `encode.ts` describes. It may come from anyone, so it is never evaluated. */
import { DEPTH_MAX, errorClasses, viewClasses } from './classes.ts';

const SPACE = /\s*/y;
const WORD = /Invalid Date|[\w.:+-]*/y;
const NUMBER = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const BIGINT = /^-?\d+n$/;

const constants = new Map<string, unknown>(
  [null, undefined, true, false, NaN, Infinity, -Infinity].map((value) => [String(value), value]),
);

/**
 * @param name The subject of the error, such as `the input`.
 * @throws SyntaxError
 */
export function decode(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return new Decoder(text, name).whole();
  }
}

class Decoder {
  readonly #text: string;
  readonly #name: string;
  #at = 0;
  #depth = 0;

  constructor(text: string, name: string) {
    this.#text = text;
    this.#name = name;
  }

  whole(): unknown {
    const value = this.#value();
    return this.#peek() === undefined ? value : this.#fail('the end');
  }

  #value(): unknown {
    const next = this.#peek();
    if (next === '"') return this.#string();
    if (next === '[') return this.#list('[', ']', () => this.#value());
    if (next === '{') return this.#object();
    const word = this.#match(WORD);
    if (constants.has(word)) return constants.get(word);
    if (NUMBER.test(word)) return Number(word);
    if (BIGINT.test(word)) return BigInt(word.slice(0, -1));
    return this.#instance(word);
  }

  #instance(word: string): object {
    if (word === 'Set') return new Set(this.#list('{', '}', () => this.#value()));
    if (word === 'Map') return new Map(this.#entries('=>', () => this.#value()));
    if (word === 'Dictionary') return Object.setPrototypeOf(this.#object(), null) as object;
    if (word === 'URL') return new URL(this.#string());
    if (word === 'RegExp') return this.#regExp();
    if (word === 'Buffer') return Buffer.from(this.#bytes());
    if (word === 'ArrayBuffer') return this.#bytes();
    const View = viewClasses.get(word);
    if (View !== undefined) return new View(this.#bytes());
    const ErrorClass = errorClasses.get(word);
    if (ErrorClass !== undefined) return this.#withFields(new ErrorClass());
    // The comparison refuses what `Date` would guess at, such as February 30 or a local time.
    const date = new Date(word);
    if ((date.toJSON() ?? 'Invalid Date') === word.replace(/(:\d\d)Z$/, '$1.000Z')) return date;
    this.#at -= word.length;
    return this.#fail('a value, such as 12, "text", {"key": true} or 2030-01-31T12:00:00Z,');
  }

  #object(): object {
    return Object.fromEntries(this.#entries(':', () => this.#string()));
  }

  #withFields(error: Error): Error {
    for (const [key, value] of this.#entries(':', () => this.#string())) {
      const enumerable = !['message', 'stack', 'cause'].includes(key);
      Object.defineProperty(error, key, { value, enumerable, writable: true, configurable: true });
    }
    return error;
  }

  #regExp(): RegExp {
    const text = this.#string();
    const end = text.lastIndexOf('/');
    return new RegExp(text.slice(1, end), text.slice(end + 1));
  }

  /** The bytes are copied, because a small Buffer shares its memory with others. */
  #bytes(): ArrayBuffer {
    const text = this.#string();
    const bytes = Buffer.from(text, 'base64');
    return bytes.toString('base64') === text ? new Uint8Array(bytes).buffer : this.#fail('base64');
  }

  #string(): string {
    this.#expect('"');
    const start = this.#at - 1;
    while (this.#at < this.#text.length && this.#text[this.#at] !== '"')
      this.#at += this.#text[this.#at] === '\\' ? 2 : 1;
    try {
      return JSON.parse(this.#text.slice(start, ++this.#at)) as string;
    } catch {
      this.#at = start;
      return this.#fail('a JSON string');
    }
  }

  #entries<Key>(separator: string, readKey: () => Key): [Key, unknown][] {
    return this.#list('{', '}', () => {
      const key = readKey();
      this.#expect(separator);
      return [key, this.#value()];
    });
  }

  #list<T>(open: string, close: string, read: () => T): T[] {
    if (++this.#depth > DEPTH_MAX) this.#fail(`at most ${DEPTH_MAX} levels of nesting`);
    this.#expect(open);
    const list: T[] = [];
    while (this.#peek() !== close) {
      if (list.length > 0) this.#expect(',', `',' or '${close}'`);
      list.push(read());
    }
    this.#at++;
    this.#depth--;
    return list;
  }

  /** Skips white space, and returns the next character. */
  #peek(): string | undefined {
    this.#match(SPACE);
    return this.#text[this.#at];
  }

  #match(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const [found] = pattern.exec(this.#text)!;
    this.#at += found.length;
    return found;
  }

  #expect(token: string, expected = `'${token}'`): void {
    this.#peek();
    if (!this.#text.startsWith(token, this.#at)) this.#fail(expected);
    this.#at += token.length;
  }

  #fail(expected: string): never {
    throw new SyntaxError(
      `${this.#name} cannot be read: expected ${expected} at character ${this.#at + 1}`,
    );
  }
}
