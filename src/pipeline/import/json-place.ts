/**
 * Locates a value in JSON text. `JSON.parse` discards positions, and a parser that keeps them is
 * twenty times slower, so a position is looked up only when there is a problem to report.
 */
import { NOWHERE, type Span } from '../text/problems.ts';

/** The map keys and list indexes that lead from the root to a value. */
export type JsonPath = readonly (string | number)[];

const space = /[ \t\r\n]*/y;
const string = /"(?:[^"\\]|\\.)*"/y;
const plain = /[^\s,\]}]+/y;

class Scanner {
  readonly text: string;
  at = 0;

  constructor(text: string) {
    this.text = text;
  }

  match(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0] ?? '';
    this.at += found.length;
    return found;
  }

  /** Skips whitespace and returns the next character without consuming it. */
  peek(): string {
    this.match(space);
    return this.text[this.at] ?? '';
  }

  /** Skips one value. It does not recurse, because deeply nested input could overflow the stack. */
  skipValue(): void {
    let depth = 0;
    do {
      const sign = this.peek();
      if (sign === '') return;
      if (sign === '"') this.match(string);
      else if (sign === '{' || sign === '[') {
        depth++;
        this.at++;
      } else if (sign === '}' || sign === ']') {
        depth--;
        this.at++;
      } else if (sign === ',' || sign === ':') this.at++;
      else this.match(plain);
    } while (depth > 0);
  }

  /**
   * Moves from the start of a map to the value of `key`. If the key is repeated, the last one wins,
   * as in `JSON.parse`.
   */
  enterKey(key: string): boolean {
    let found = -1;
    this.at++;
    while (this.peek() === '"') {
      const name: unknown = JSON.parse(this.match(string));
      this.peek();
      this.at++;
      this.peek();
      if (name === key) found = this.at;
      this.skipValue();
      if (this.peek() === ',') this.at++;
    }
    if (found !== -1) this.at = found;
    return found !== -1;
  }

  enterItem(position: number): boolean {
    this.at++;
    for (let i = 0; i < position; i++) {
      if (this.peek() === ']') return false;
      this.skipValue();
      if (this.peek() === ',') this.at++;
    }
    return this.peek() !== ']';
  }
}

/**
 * Returns the span of the value at `path` or, if there is none, the start of its closest existing
 * ancestor.
 * @param text Must be valid JSON.
 */
export function placeOf(text: string, path: JsonPath): Span {
  const scanner = new Scanner(text);
  scanner.peek();
  for (const step of path) {
    const start = scanner.at;
    const sign = scanner.peek();
    const found =
      typeof step === 'string'
        ? sign === '{' && scanner.enterKey(step)
        : sign === '[' && scanner.enterItem(step);
    if (found) continue;
    return { start, end: start + 1 };
  }
  const start = scanner.at;
  if (start >= text.length) return NOWHERE;
  scanner.skipValue();
  return { start, end: scanner.at };
}

/** Formats a path for messages, for example `workflow.execution.tasks[3]`. */
export function pathText(path: JsonPath): string {
  return path
    .map((step, i) => (typeof step === 'number' ? `[${step}]` : `${i === 0 ? '' : '.'}${step}`))
    .join('');
}
