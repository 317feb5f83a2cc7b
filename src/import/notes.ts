/**
 * Collects the report of an import: everything that was not translated exactly, each with its line
 * number and a suggested alternative.
 */
import { excerpt } from '../core/text/phrase.ts';
import type { InputNode } from '../pipeline/text/input.ts';
import { quote, type Span } from '../pipeline/text/problems.ts';
import { textOf, unread, type Unread } from './yaml-access.ts';

export interface ImportNote {
  /**
   * `attention` if it could change what runs, in which case the pipeline has a `todo` for it.
   * `check` also fails `--strict`, but adds no `todo`.
   */
  readonly level: 'attention' | 'check' | 'info';
  /** The included file that the note refers to, or '' for the main workflow file. */
  readonly file: string;
  /** The line number in that file, starting at 1. */
  readonly line: number;
  readonly what: string;
  readonly instead: string;
}

/** What to say about a key: advice that needs attention, information, or nothing. */
type Hint = string | { readonly info: string } | undefined;

/**
 * The hints for untranslated keys, by key path (`steps.with`) or a suffix of it. `*` matches every
 * other key. A function receives the key's value.
 */
export type Hints = Readonly<Record<string, NonNullable<Hint> | ((value: InputNode) => Hint)>>;

/** The hint for a key that cannot change what runs, and is dropped without a note. */
export const harmless = (): undefined => undefined;

/** The hint for a key that cannot change what runs, but whose absence the user should know of. */
export function info(instead: string): { readonly info: string } {
  return { info: instead };
}

/** Returns a hint that applies unless the key's value matches `usual`. */
export function unless(usual: RegExp, hint: Hint): (value: InputNode) => Hint {
  return (value) => (usual.test(textOf(value) ?? '?') ? undefined : hint);
}

interface Located {
  readonly span: Span;
}

type PlaceOf = (offset: number) => Pick<ImportNote, 'file' | 'line'>;

export class Notes {
  readonly #placeOf: PlaceOf;
  readonly #all = new Map<string, ImportNote>();
  /** The reasons that each call of `during` in progress has collected. */
  readonly #collecting: Set<string>[] = [];

  constructor(placeOf: PlaceOf) {
    this.#placeOf = placeOf;
  }

  /** Reports something that could change what runs. Returns a short text for a comment. */
  attention(node: Located, what: string, instead: string): string {
    return this.#add('attention', node, what, instead);
  }

  /** Reports a difference that matters only in some projects, and so must not stop the module. */
  check(node: Located, what: string, instead: string): void {
    this.#add('check', node, what, instead);
  }

  /** Reports a difference that cannot change what runs. Returns a short text for a comment. */
  info(node: Located, what: string, instead: string): string {
    return this.#add('info', node, what, instead);
  }

  #add(level: ImportNote['level'], { span }: Located, what: string, instead: string): string {
    const { file, line } = this.#placeOf(span.start);
    const note = { level, file, line, what: oneLine(what), instead: oneLine(instead) };
    this.#all.set(JSON.stringify(note), note);
    if (level === 'attention') for (const reasons of this.#collecting) reasons.add(reasonOf(note));
    return summaryOf(note);
  }

  /**
   * Calls `translate`, and returns its result and the texts for a `todo`: one for each note that
   * needs attention and was raised meanwhile, even if it had been raised before. Calls may nest.
   * @param reasons A set to which the texts are added.
   */
  during<T>(translate: () => T, reasons = new Set<string>()): [result: T, reasons: string[]] {
    this.#collecting.push(reasons);
    try {
      return [translate(), [...reasons]];
    } finally {
      this.#collecting.pop();
    }
  }

  /**
   * Adds a note for every unread key under `node`, and returns their texts for comments. Call it
   * only after all supported keys have been read.
   */
  unread(node: InputNode | undefined, hints: Hints, within = ''): string[] {
    return unread(node).flatMap((entry) => {
      const found = hintOf(entry, hints) ?? 'Skein has no equivalent';
      const hint = typeof found === 'function' ? found(entry.value) : found;
      if (hint === undefined) return [];
      const above = entry.path.at(-2) ?? within;
      const key = `${quote(entry.key)}${above === '' ? '' : ` of ${quote(above)}`}`;
      const place = { span: entry.keySpan };
      return typeof hint === 'string'
        ? this.attention(place, `${key} is not supported`, hint)
        : this.info(place, `${key} is left out`, hint.info);
    });
  }

  /** Returns all notes: those of the main file first, and otherwise ordered by line. */
  all(): ImportNote[] {
    return [...this.#all.values()].toSorted(
      (a, b) => Number(a.file !== '') - Number(b.file !== '') || a.line - b.line,
    );
  }
}

export function summaryOf({ file, line, what }: Omit<ImportNote, 'level' | 'instead'>): string {
  return `${file === '' ? '' : `${oneLine(file)}, `}line ${line}: ${what}`;
}

/** Returns the text of a note in a `todo`. */
export function reasonOf(note: ImportNote): string {
  return `${summaryOf(note)}: ${note.instead}`;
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
  return excerpt(plain, 300);
}
