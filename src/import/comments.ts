/** Keeps the YAML comments of a workflow. Each belongs to the scalar beside it, or else below it. */
import { CST, Lexer } from 'yaml';
import { getOrCreate } from '../core/lib/collections/get-or-create.ts';
import type { InputEntry, InputNode } from '../pipeline/text/input.ts';
import type { Span } from '../pipeline/text/problems.ts';
import { oneLine } from './notes.ts';
import { entriesOf } from './yaml-access.ts';

/** The lexer's tokens that are not part of the text. */
const MARKERS = new Set([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);

export class Comments {
  /** The comments by the offset of their scalar. */
  readonly #all = new Map<number, string[]>();
  readonly #taken = new Set<number>();

  /** Finds the comments in a file that starts at `offset`. */
  read(text: string, offset: number): void {
    let waiting: string[] = [];
    let beside: number | undefined;
    const attach = (at: number): void => {
      for (const comment of waiting) getOrCreate(this.#all, at, () => []).push(comment);
      waiting = [];
    };
    for (const token of new Lexer().lex(text)) {
      const type = CST.tokenType(token);
      // An editor would check the pipeline against the workflow's schema.
      if (type === 'comment' && !token.includes('yaml-language-server:'))
        waiting.push(oneLine(token.replace(/^#+/, '')));
      else if (token.endsWith('\n')) beside = undefined;
      else if (type?.includes('scalar') === true) beside = offset;
      if (beside !== undefined) attach(beside);
      if (!MARKERS.has(token)) offset += token.length;
    }
    attach(offset - 1);
  }

  /** Takes the comments of the scalar or key at `span`, even if they have been taken before. */
  at({ start }: Span): string[] {
    this.#taken.add(start);
    return this.#all.get(start) ?? [];
  }

  /** Takes the comments anywhere in these parts of the file that have not been taken yet. */
  of(
    ...parts: readonly (InputNode | InputEntry | { readonly span: Span } | undefined)[]
  ): string[] {
    return parts.flatMap((part) => {
      if (part === undefined) return [];
      if ('key' in part) return this.of({ span: part.keySpan }, part.value);
      if ('entries' in part) return part.entries.flatMap((entry) => this.of(entry));
      if ('items' in part) return part.items.flatMap((item) => this.of(item));
      return this.#taken.has(part.span.start) ? [] : this.at(part.span);
    });
  }

  /** Like `of` for a map whose keys are not kept, so each comment starts with its key. */
  labelled(map: InputNode | undefined): string[] {
    return entriesOf(map).flatMap((entry) =>
      this.of(entry).map((text) => oneLine(`${entry.key}: ${text}`)),
    );
  }

  get untaken(): [offset: number, comments: string[]][] {
    return [...this.#all].filter(([offset]) => !this.#taken.has(offset));
  }
}
