/**
 * Collects notes on the features that an import could not convert, each with its line number and a
 * suggested alternative.
 */
import type { InputNode } from '../text/input.ts';
import { quote, type Span } from '../text/problems.ts';
import { textOf, unread, type Unread } from './yaml-access.ts';
import type { Sources } from './sources.ts';

export interface ImportNote {
  /** The included file that the note refers to, or '' for the main workflow file. */
  readonly file: string;
  /** The line number in that file, starting at 1. */
  readonly line: number;
  readonly what: string;
  readonly instead: string;
}

/**
 * Suggested alternatives for unsupported keys, by key path (`steps.with`) or a suffix of it. A
 * function receives the key's value and returns undefined if no note is needed.
 */
export type Hints = Readonly<Record<string, string | ((value: InputNode) => string | undefined)>>;

/**
 * A `Hints` entry for an unsupported key that is harmless, so the importer drops it without a note.
 */
export const noNote = (): undefined => undefined;

/** Returns a hint that produces a note unless the key's value matches `usual`. */
export function unless(usual: RegExp, instead: string): (value: InputNode) => string | undefined {
  return (value) => (usual.test(textOf(value) ?? '?') ? undefined : instead);
}

export class Notes {
  readonly #sources: Sources;
  readonly #all = new Map<string, ImportNote>();
  readonly #suggested = new Set<string>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /**
   * Records an import note and returns its text for use as a comment in the generated pipeline. The
   * suggestion `instead` appears only in the first such comment.
   */
  add({ span }: { readonly span: Span }, what: string, instead: string): string {
    const { file, line } = this.#sources.placeOf(span.start);
    const note = { file, line, what: oneLine(what), instead: oneLine(instead) };
    this.#all.set(JSON.stringify(note), note);
    const isRepeat = this.#suggested.has(note.instead);
    this.#suggested.add(note.instead);
    return `${file === '' ? '' : `${oneLine(file)}, `}line ${line}: ${note.what}${isRepeat ? '' : `: ${note.instead}`}`;
  }

  /**
   * Adds a note for every unread key under `node`. Call it only after all supported keys have been
   * read.
   */
  unread(node: InputNode | undefined, hints: Hints, within = ''): string[] {
    return unread(node).flatMap((entry) => {
      const hint = hintOf(entry, hints) ?? 'Skein has no equivalent';
      const instead = typeof hint === 'function' ? hint(entry.value) : hint;
      if (instead === undefined) return [];
      const above = entry.path.at(-2) ?? within;
      const what = `${quote(entry.key)}${above === '' ? '' : ` of ${quote(above)}`} is not supported`;
      return [this.add({ span: entry.keySpan }, what, instead)];
    });
  }

  /** Returns all notes: those of the main file first, and otherwise ordered by line. */
  all(): ImportNote[] {
    return [...this.#all.values()].toSorted(
      (a, b) => Number(a.file !== '') - Number(b.file !== '') || a.line - b.line,
    );
  }
}

function hintOf({ path }: Unread, hints: Hints): Hints[string] | undefined {
  for (let from = 0; from < path.length; from++) {
    const end = path.slice(from).join('.');
    if (Object.hasOwn(hints, end)) return hints[end]!;
  }
  return hints['*'];
}

/**
 * Makes workflow text safe to quote in a one-line note or comment: disarms `${{ }}` expressions,
 * collapses whitespace and truncates long text.
 */
export function oneLine(text: string): string {
  const plain = text
    .toWellFormed()
    .replaceAll(/\$\{\{\s*([^}]*?)\s*\}\}/g, '$1')
    .replaceAll('${{', '$ {{')
    .replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\s]+/gu, ' ')
    .trim();
  return plain.length > 300 ? `${plain.slice(0, 300).toWellFormed()}…` : plain;
}
