/**
 * Splits Python source code into statements and tokens. It knows only enough of the grammar to tell
 * code from strings and comments, so that no Python is needed to submit a pipeline.
 */

export interface Token {
  readonly kind: 'name' | 'string' | 'other';
  /** For a string, the text between its quotes, with escape sequences as written. */
  readonly text: string;
  /** The number of brackets around the token. */
  readonly depth: number;
}

/** A logical line: physical lines joined by brackets and backslashes. */
export interface LogicalLine {
  /** The number of its first physical line, starting at 1. */
  readonly line: number;
  readonly indent: number;
  readonly tokens: readonly Token[];
}

/** The source code is invalid in every version of Python. */
export class PythonSyntaxError extends Error {
  readonly line: number;

  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

const WORD = /[\p{XID_Continue}]+/uy;
const STRING_PREFIX = /^(?:[rubft]|r[bft]|[bft]r)$/i;
const OPERATOR = /[-+*/%&|^@<>=!:]=|[^]/y;
const CLOSERS: Readonly<Record<string, string>> = { '(': ')', '[': ']', '{': '}' };
/** Python itself allows fewer levels of formatted strings. */
const STRING_NESTING_MAX = 200;

/** @throws PythonSyntaxError if a string or bracket is not closed. */
export function logicalLines(source: string): LogicalLine[] {
  return new Scanner(source.replaceAll(/\r\n?/g, '\n')).lines();
}

class Scanner {
  readonly #text: string;
  #at = 0;
  /** An offset and its line number, from which later lines are counted. */
  #counted = { at: 0, line: 1 };

  constructor(text: string) {
    this.#text = text;
  }

  lines(): LogicalLine[] {
    const lines: LogicalLine[] = [];
    while (this.#at < this.#text.length) {
      const line = this.#lineOf(this.#at);
      const indent = this.#match(/[ \t\f]*/y)!.replace(/^.*\f/s, '').length;
      const tokens = this.#tokens();
      if (tokens.length > 0) lines.push({ line, indent, tokens });
    }
    return lines;
  }

  /** Reads the tokens up to the end of the logical line. */
  #tokens(): Token[] {
    const tokens: Token[] = [];
    const open: number[] = [];
    while (this.#at < this.#text.length) {
      if (this.#match(/[ \t\f]+|#[^\n]*|\\\n/y) !== undefined) continue;
      const start = this.#at;
      const { kind, text } = this.#token(0);
      if (kind === 'other' && text === '\n') {
        if (open.length === 0) break;
        continue;
      }
      if (kind === 'other' && ')]}'.includes(text)) {
        const opener = open.pop();
        if (opener === undefined || CLOSERS[this.#text[opener]!] !== text)
          this.#fail(`unmatched '${text}'`, start);
      }
      tokens.push({ kind, text, depth: open.length });
      if (kind === 'other' && Object.hasOwn(CLOSERS, text)) open.push(start);
    }
    const unclosed = open.at(-1);
    if (unclosed !== undefined) this.#fail(`'${this.#text[unclosed]}' was never closed`, unclosed);
    return tokens;
  }

  #token(nesting: number): Omit<Token, 'depth'> {
    const word = this.#match(WORD) ?? '';
    const quote = word === '' || STRING_PREFIX.test(word) ? this.#match(/'''|"""|'|"/y) : undefined;
    if (quote !== undefined) return { kind: 'string', text: this.#string(word, quote, nesting) };
    if (word === '') return { kind: 'other', text: this.#match(OPERATOR)! };
    // Python compares identifiers in this normal form.
    return { kind: /^\d/.test(word) ? 'other' : 'name', text: word.normalize('NFKC') };
  }

  #string(prefix: string, quote: string, nesting: number): string {
    const text = this.#text;
    const start = this.#at;
    const isFormatted = /[ft]/i.test(prefix);
    if (nesting > STRING_NESTING_MAX) this.#fail('strings are nested too deeply', start);
    while (!text.startsWith(quote, this.#at)) {
      const char = text[this.#at++];
      if (char === undefined || (char === '\n' && quote.length === 1))
        this.#fail('unterminated string', start);
      if (char === '\\') {
        if (!/r/i.test(prefix) && this.#match(/N\{[\w -]{1,100}\}/y) !== undefined) continue;
        if (!isFormatted || text[this.#at] !== '{') this.#at++;
      } else if (isFormatted && char === '{') {
        if (text[this.#at] === '{') this.#at++;
        else this.#field(start, nesting + 1);
      }
    }
    this.#at += quote.length;
    return text.slice(start, this.#at - quote.length);
  }

  /** Skips a replacement field of a formatted string. Since Python 3.12 it may contain any quotes. */
  #field(start: number, nesting: number): void {
    if (nesting > STRING_NESTING_MAX) this.#fail('strings are nested too deeply', start);
    for (let depth = 0, isFormat = false; this.#at < this.#text.length;) {
      const char = this.#text[this.#at]!;
      if (isFormat || '()[]{}:'.includes(char)) this.#at++;
      else if (this.#match(/#[^\n]*/y) === undefined) this.#token(nesting);
      if (char === '}' && depth === 0) return;
      if (isFormat) {
        if (char === '{') this.#field(start, nesting + 1);
      } else if ('([{'.includes(char)) depth++;
      else if (')]}'.includes(char)) depth--;
      else isFormat = char === ':' && depth === 0;
    }
    this.#fail('unterminated string', start);
  }

  #match(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    this.#at += found?.length ?? 0;
    return found;
  }

  /** @param at Must not be before the offset of the previous call. */
  #lineOf(at: number): number {
    let { line } = this.#counted;
    for (let i = this.#counted.at; i < at; i++) if (this.#text[i] === '\n') line++;
    this.#counted = { at, line };
    return line;
  }

  #fail(message: string, at: number): never {
    throw new PythonSyntaxError(message, this.#lineOf(at));
  }
}
