/** Finds the texts in a command that may be paths, without looking at the disk. */
import path from 'node:path';
import { programName } from '../../../../pipeline/shell/interpreters.ts';
import { scanShell } from '../../../../pipeline/shell/scanner.ts';
import { splitWords } from '../../../../pipeline/shell/words.ts';
import { hasWildcard } from '../inputs/path-search.ts';
import { hasPlaceholder, PLACEHOLDER } from '../inputs/placeholders.ts';
import { scriptPosition } from '../invocation.ts';
import type { Call } from './local-effects.ts';
import { comparedCopies, readsWorkingDirectory, useOfArgument, type PathUse } from './path-uses.ts';

/** One word of a command. */
export interface Word {
  /** The word without its quotes. */
  readonly text: string;
  /** The position of the argument of `skein exec` that it is, or that it is part of. */
  readonly position: number;
  /** For a word of a shell script, its offset there and its text with the quotes. */
  readonly inScript?: { readonly start: number; readonly text: string };
}

export interface Mention {
  /** The path, with placeholders. It is absolute, or relative to the current directory. */
  readonly path: string;
  /** The part of the word that gives the path. */
  readonly typed: string;
  readonly word: Word;
  readonly use: PathUse;
  /** Whether the shell or the program expands wildcards in it. */
  readonly isPattern: boolean;
}

/** Words that may precede the program. */
const BEFORE_PROGRAM =
  /^(?:[!{]|do|elif|else|if|then|until|while|command|env|exec|ionice|nice|nohup|sudo|time|timeout|-.*|[\d.]+[smh]?|\w+=.*)$/s;
const VARIABLE = /\$(?:(\w+)|\{(\w+)(?::?[?-][^{}]*)?\})/g;
const SEPARATORS = /[\s"'`=<>|;&(),:@]+/;
/** Matches the file in `grep -cfwords`. */
const ATTACHED_FILE = /^-[a-zA-Z]*?f(.{3,})$/s;
const REMOTE_PATH = /^(?:\w+:\/\/|share:|[\w.@-]{2,}:[/~])/;
const REDIRECTIONS: Readonly<Record<string, PathUse>> = {
  '<': 'read',
  '>': 'overwrite',
  '>>': 'append',
};

/** Returns the arguments with a shell script as one of them, and its position or -1. */
export function withScript(typed: readonly string[], isShell: boolean) {
  return isShell
    ? { words: [typed.join(' ')], scriptAt: 0 }
    : { words: typed, scriptAt: scriptPosition(typed) };
}

/** @param variables The environment variables whose values a script can be expected to see. */
export function readCommand(
  typed: readonly string[],
  isShell: boolean,
  variables: ReadonlyMap<string, string>,
): { readonly mentions: Mention[]; readonly calls: Call[] } {
  const { words, scriptAt } = withScript(typed, isShell);
  const reader = new MentionReader(variables);
  reader.readCommand(
    words
      .map((text, position) => ({ text, position }))
      .filter(({ position }) => position !== scriptAt),
  );
  reader.script(words[scriptAt] ?? '', scriptAt);
  return reader;
}

/** Returns the start of a path that is the same for all items: `out/` for `out/small-{}`. */
export function fixedPartOf({ path: template, isPattern }: Mention): string {
  const [start = ''] = template.split(PLACEHOLDER);
  const [fixed = ''] = start.split(isPattern ? /[$`*?[{]/ : /[$`]/);
  return fixed === template ? template : fixed.slice(0, fixed.lastIndexOf('/') + 1);
}

/** Whether a word of a script has wildcards outside its quotes. */
export function expandsWildcards(word: string): boolean {
  return hasWildcard(word.replaceAll(/'[^']*'|"[^"]*"|\\.|\$\{[^}]*\}/gs, ''));
}

class MentionReader {
  readonly mentions: Mention[] = [];
  readonly calls: Call[] = [];
  readonly #variables: Map<string, string>;
  /** Where `cd` has led. */
  #directory = '';

  constructor(variables: ReadonlyMap<string, string>) {
    this.#variables = new Map(variables);
  }

  script(script: string, position: number): void {
    const wordOf = (inScript: NonNullable<Word['inScript']>): Word => ({
      text: splitWords(inScript.text)?.join(' ') ?? inScript.text,
      position,
      inScript,
    });
    const { commands, redirections } = scanShell(script);
    const steps = [
      ...commands.map(({ words }) => ({ words, start: words[0]!.start })),
      ...redirections,
    ];
    let end = 0;
    for (const step of steps.toSorted((a, b) => a.start - b.start)) {
      // A `cd` lasts only until its subshell ends.
      if (script.slice(end, step.start).includes(')')) this.#directory = '';
      const last = 'words' in step ? step.words.at(-1)! : step;
      end = Math.max(end, last.start + last.text.length);
      if ('words' in step) this.readCommand(step.words.map(wordOf));
      else this.#add(wordOf(step), REDIRECTIONS[step.operator]!);
    }
  }

  readCommand(words: readonly Word[]): void {
    const start = words.findIndex(({ text }) => !BEFORE_PROGRAM.test(text));
    for (const word of start === -1 ? words : words.slice(0, start)) {
      const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(word.text) ?? [];
      if (name !== undefined && start === -1) this.#variables.set(name, this.#expand(value));
      else if (name !== undefined) this.#add(word, 'unknown', value);
    }
    const head = words[start];
    // The patterns of `case` match text, not files.
    if (head === undefined || head.text === 'case') return;
    if (head.text.includes('/')) this.#add(head, 'program');
    const program = programName(head.text);
    const args = words.slice(start + (program === 'for' ? 3 : 1));
    const texts = args.map(({ text }) => text);
    for (const [at, word] of args.entries()) {
      const [, option, value] = /^([\w-]+(?==)|-[a-zA-Z](?=[./~]))=?(.+)$/s.exec(word.text) ?? [];
      const use = useOfArgument(program, texts, at, option ?? texts[at - 1] ?? '');
      this.#argument(word, use, value ?? word.text);
      const attached = use === 'read' ? ATTACHED_FILE.exec(word.text)?.[1] : undefined;
      if (attached !== undefined && value === undefined) this.#add(word, use, attached);
    }
    this.calls.push({ program, args: texts });
    for (const copy of comparedCopies(program, texts))
      if (!REMOTE_PATH.test(copy)) this.#add(args.at(-1)!, 'write', copy);
    if (readsWorkingDirectory(program, texts)) this.#add(head, 'read', '.');
  }

  #argument(word: Word, use: PathUse, text: string): void {
    if (REMOTE_PATH.test(text) || /^(?:-.*|\.\/?)$/s.test(text)) return;
    this.#add(word, use, text);
    if (use === 'enter') this.#directory = this.#pathOf(word, text);
    if (use === 'text' || path.isAbsolute(text) || !SEPARATORS.test(text)) return;
    // The commands in a substitution are read on their own.
    if (word.inScript !== undefined && /\$\(|`/.test(text)) return;
    // Code and lists of options have paths inside, as in `open("a.txt")`, among ordinary words.
    for (const piece of text.split(SEPARATORS))
      if (/[\w}*][./][\w{*]/.test(piece)) this.#add(word, 'unknown', piece);
  }

  #add(word: Word, use: PathUse, typed = word.text): void {
    const isExpanded = expandsWildcards(word.inScript?.text ?? '');
    if (typed === '' || (use === 'text' && !isExpanded)) return;
    const isPattern =
      isExpanded || (use !== 'read' && /\*\.\w+$/.test(typed) && !hasPlaceholder(typed));
    this.mentions.push({ path: this.#pathOf(word, typed), typed, word, use, isPattern });
  }

  #pathOf({ inScript }: Word, typed: string): string {
    const text = inScript === undefined ? typed : this.#expand(typed);
    return this.#directory === '' || path.isAbsolute(text) ? text : `${this.#directory}/${text}`;
  }

  #expand(text: string): string {
    return text
      .replace(/^~(?=\/|$)/, '$HOME')
      .replaceAll(
        VARIABLE,
        (all, bare?: string, braced?: string) => this.#variables.get(bare ?? braced!) ?? all,
      );
  }
}
