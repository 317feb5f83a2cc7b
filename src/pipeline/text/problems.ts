/**
 * Collects all problems in a pipeline file, each with its position, the value found and the values
 * allowed.
 */
import { formatCount } from '../../core/text/count.ts';
import { SkeinError } from '../../errors.ts';
import { PROBLEMS_MAX } from '../limits.ts';

export interface Problem {
  readonly file: string;
  /** The line, starting at 1. It is 0 for a TypeScript pipeline, which has no positions. */
  readonly line: number;
  /** The column in UTF-16 code units, starting at 1. It is 0 if `line` is 0. */
  readonly column: number;
  /** A short description that names the module and the key. */
  readonly message: string;
  /** The value that was found, or '' if the message already includes it. */
  readonly found: string;
  /** The values that are allowed, or '' if that does not apply. */
  readonly allowed: string;
  /** A suggestion such as "did you mean …", or '' if there is none. */
  readonly hint: string;
}

/** A range of offsets in a file's text. Both are -1 if there is no text. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export const NOWHERE: Span = { start: -1, end: -1 };

export interface ProblemDetail {
  readonly found?: string;
  readonly allowed?: string;
  readonly hint?: string | undefined;
}

/** The maximum width of a source excerpt, in characters. */
const EXCERPT_MAX = 100;
const SHOWN_VALUE_MAX = 60;

export class Problems {
  readonly #file: string;
  readonly #text: string;
  readonly #list: { readonly problem: Problem; readonly span: Span }[] = [];
  readonly #doubts: string[] = [];
  #dropped = 0;
  #lineStarts: number[] | undefined;

  constructor(file: string, text: string) {
    this.#file = file;
    this.#text = text;
  }

  get file(): string {
    return this.#file;
  }

  get count(): number {
    return this.#list.length + this.#dropped;
  }

  add(span: Span, message: string, detail: ProblemDetail = {}): void {
    if (this.#list.length >= PROBLEMS_MAX) {
      this.#dropped++;
      return;
    }
    const { line, column } = this.position(span.start);
    const { found = '', allowed = '', hint = '' } = detail;
    this.#list.push({
      problem: { file: this.#file, line, column, message, found, allowed, hint },
      span,
    });
  }

  /** The warnings, each as one line that starts with its position. */
  get warnings(): readonly string[] {
    return this.#doubts;
  }

  /** Records a warning. It does not count as a problem. */
  warn(span: Span, message: string): void {
    if (this.#doubts.length < PROBLEMS_MAX)
      this.#doubts.push(
        `${placeOf({ file: this.#file, ...this.position(span.start) })} ${message}`,
      );
  }

  /** Returns the line and column of an offset, starting at 1. Both are 0 if there is no text. */
  position(offset: number): { line: number; column: number } {
    if (offset < 0 || this.#text === '') return { line: 0, column: 0 };
    const starts = (this.#lineStarts ??= lineStartsOf(this.#text));
    let low = 0;
    let high = starts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((starts[middle] ?? 0) <= offset) low = middle;
      else high = middle - 1;
    }
    return { line: low + 1, column: offset - (starts[low] ?? 0) + 1 };
  }

  /** Throws PIPELINE_INVALID with all problems in file order, if there are any. */
  throwIfAny(): void {
    if (this.#list.length === 0) return;
    const sorted = this.#list.toSorted((a, b) => a.span.start - b.span.start);
    const count = formatCount(this.count, 'problem');
    const parts = sorted.map(({ problem, span }) => this.#describe(problem, span));
    if (this.#dropped > 0) parts.push(`… and ${this.#dropped} more`);
    throw new SkeinError('PIPELINE_INVALID', `${count} in ${this.#file}\n\n${parts.join('\n\n')}`, {
      problems: sorted.map(({ problem }) => problem),
      total: this.count,
    });
  }

  #describe(problem: Problem, span: Span): string {
    const lines = [`${placeOf(problem)} ${problem.message}`];
    if (problem.line > 0) lines.push(...this.#excerpt(problem, span));
    if (problem.found !== '') lines.push(`  found: ${problem.found}`);
    if (problem.allowed !== '') lines.push(`  allowed: ${problem.allowed}`);
    if (problem.hint !== '') lines.push(`  ${problem.hint}`);
    return lines.join('\n');
  }

  #excerpt({ line, column }: Problem, span: Span): string[] {
    const starts = this.#lineStarts ?? [];
    const lineText = this.#text
      .slice(starts[line - 1] ?? 0, starts[line] ?? this.#text.length)
      .replace(/[\r\n]+$/, '');
    const shift = column > EXCERPT_MAX - 20 ? column - 40 : 0;
    const shown = printable(lineText.slice(shift, shift + EXCERPT_MAX));
    const caretAt = column - 1 - shift;
    const width = Math.max(
      1,
      Math.min(span.end - span.start, lineText.length - (column - 1), EXCERPT_MAX - caretAt),
    );
    const margin = String(line).padStart(5);
    return [
      `${margin} | ${shown}`,
      `${' '.repeat(margin.length)} | ${' '.repeat(caretAt)}${'^'.repeat(width)}`,
    ];
  }
}

function placeOf({ file, line, column }: Pick<Problem, 'file' | 'line' | 'column'>): string {
  return line === 0 ? `${file}:` : `${file}:${line}:${column}`;
}

function lineStartsOf(text: string): number[] {
  const starts = [0];
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) starts.push(at + 1);
  return starts;
}

/** Replaces control characters, which would misalign the caret or move the terminal's cursor. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Zl}\p{Zp}]/gu, ' ');
}

/**
 * Formats text for a message: in backticks, on one line, and truncated if it is long. An absolute
 * path keeps its end, which names the file.
 */
export function quote(text: string): string {
  const line = printable(text);
  if (line.length <= SHOWN_VALUE_MAX) return `\`${line}\``;
  return line.startsWith('/')
    ? `\`/…${line.slice(2 - SHOWN_VALUE_MAX)}\``
    : `\`${line.slice(0, SHOWN_VALUE_MAX - 1)}…\``;
}

export function didYouMean(name: string | undefined): string | undefined {
  return name === undefined ? undefined : `did you mean ${quote(name)}?`;
}

/** Throws a problem that concerns the file as a whole. */
export function refuseFile(file: string, message: string): never {
  const problems = new Problems(file, '');
  problems.add(NOWHERE, message);
  problems.throwIfAny();
  throw new Error(message);
}
