/** What a pipeline cannot say of a file that is imported: each with its line, and what to do instead. */
import type { InputNode } from '../text/input.ts';
import { quote, type Span } from '../text/problems.ts';
import { textOf, unread, type Unread } from './node.ts';
import type { Sources } from './sources.ts';

export interface ImportNote {
  /** Where it is read from, '' for the file that was asked for. */
  readonly file: string;
  /** In that file, from 1. */
  readonly line: number;
  readonly what: string;
  readonly instead: string;
}

/**
 * What to do in place of a key, by its path (`steps.with`) or the end of it. A function gets the value, and gives
 * undefined where that asks for what is so anyway.
 */
export type Hints = Readonly<Record<string, string | ((value: InputNode) => string | undefined)>>;

/** A hint for keys that ask for nothing that would be missed. */
export const nothing = (): undefined => undefined;

/** A hint that only counts for other values than these. */
export function unless(usual: RegExp, instead: string): (value: InputNode) => string | undefined {
  return (value) => (usual.test(textOf(value) ?? '?') ? undefined : instead);
}

export class Notes {
  readonly #sources: Sources;
  readonly #all = new Map<string, ImportNote>();
  readonly #told = new Set<string>();

  constructor(sources: Sources) {
    this.#sources = sources;
  }

  /** @returns the same as text for a comment, what to do only the first time. */
  add({ span }: { readonly span: Span }, what: string, instead: string): string {
    const { file, line } = this.#sources.placeOf(span.start);
    const note = { file, line, what: oneLine(what), instead: oneLine(instead) };
    this.#all.set(JSON.stringify(note), note);
    const isTold = this.#told.has(note.instead);
    this.#told.add(note.instead);
    return `${file === '' ? '' : `${oneLine(file)}, `}line ${line}: ${note.what}${isTold ? '' : `: ${note.instead}`}`;
  }

  /** Tells of every key below that nobody has read. To be asked when all else was read. */
  unread(node: InputNode | undefined, hints: Hints, within = ''): string[] {
    return unread(node).flatMap((entry) => {
      const hint = hintOf(entry, hints);
      const instead = typeof hint === 'function' ? hint(entry.value) : hint;
      if (instead === undefined) return [];
      const above = entry.path.at(-2) ?? within;
      const what = `${quote(entry.key)}${above === '' ? '' : ` of ${quote(above)}`} cannot be said`;
      return [this.add({ span: entry.keySpan }, what, instead)];
    });
  }

  /** In the order of the files. */
  all(): ImportNote[] {
    return [...this.#all.values()].toSorted(
      (a, b) => Number(a.file !== '') - Number(b.file !== '') || a.line - b.line,
    );
  }
}

function hintOf({ path }: Unread, hints: Hints): Hints[string] {
  for (let from = 0; from < path.length; from++) {
    const end = path.slice(from).join('.');
    if (Object.hasOwn(hints, end)) return hints[end]!;
  }
  return hints['*'] ?? 'there is no word for it';
}

/** Text of a file within one line of another, where it is no expression. */
export function oneLine(text: string): string {
  const plain = text
    .toWellFormed()
    .replaceAll(/\$\{\{\s*([^}]*?)\s*\}\}/g, '$1')
    .replaceAll('${{', '$ {{')
    .replaceAll(/[\p{Cc}\p{Zl}\p{Zp}\s]+/gu, ' ')
    .trim();
  return plain.length > 300 ? `${plain.slice(0, 300).toWellFormed()}…` : plain;
}
