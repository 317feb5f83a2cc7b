/** Collects the texts in a command that may be paths, for `readCommand`. */
import path from 'node:path';
import { isSharePath } from '../../../../core/cell/spec/shares/share-path.ts';
import { programName } from '../../../../pipeline/shell/interpreters.ts';
import { hasWildcard } from '../inputs/path-search.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import { accessOfFile, fileArguments } from './file-arguments.ts';
import {
  certainIf,
  isCertain,
  type Access,
  type Call,
  type Mention,
  type Word,
} from './findings.ts';
import { isPreparatoryTest, purposeInScript, purposeOfArgument } from './path-purposes.ts';
import {
  comparedCopies,
  mayWriteUnnamed,
  readsWorkingDirectory,
  useOfArgument,
} from './path-uses.ts';

const VARIABLE = /\$(?:(\w+)|\{(\w+)(?::?[?-][^{}]*)?\})/g;
const SEPARATORS = /[\s"'`=<>|;&(),:@]+/;
/** Divides `--file=words`, `of=words` and `-o./words` into the option and its value. */
const OPTION_WITH_VALUE = /^([\w-]+(?==)|-[a-zA-Z](?=[./~{]))=?(.+)$/s;
/** Matches the file in `grep -cfwords`. */
const ATTACHED_FILE = /^-[a-zA-Z]*?f(.{3,})$/s;
const REMOTE_PATH = /^(?:\w+:\/\/|[\w.@-]{2,}:[/~])/;
const DIRECTORY_CHANGE = /\b(?:cd|pushd|popd)\b/g;
const REDIRECTIONS: Readonly<Record<string, Pick<Mention, 'use' | 'access'>>> = {
  '<': { use: 'read', access: 'read' },
  '>': { use: 'overwrite', access: 'replace' },
  '>>': { use: 'append', access: 'extend' },
};

/** What a command does with a word. */
interface Role extends Pick<Mention, 'program' | 'use' | 'purpose' | 'access'> {
  /** Whether it certainly opens the word as a file. */
  readonly isFile: boolean;
}

/** Whether a word of a script has wildcards outside its quotes. */
export function expandsWildcards(word: string): boolean {
  return hasWildcard(word.replaceAll(/'[^']*'|"[^"]*"|\\.|\$\{[^}]*\}/gs, ''));
}

export class PathFinder {
  readonly found: Mention[] = [];
  readonly #script: string;
  readonly #functions: ReadonlySet<string>;
  readonly #values: Map<string, string>;
  /** The variables that the script sets. Which value they have may depend on a branch or a loop. */
  readonly #assigned: ReadonlySet<string>;
  readonly #directoryChanges: number;
  /** Where `cd` has led. */
  #directory = '';
  #isInDoubt = false;
  /** Whether the current pipeline has a program that may write files which it does not name. */
  #isWriting = false;
  /** Whether an earlier pipeline had one. */
  #hasWritten = false;
  /** Whether the current command runs only if such a program has just succeeded. */
  #followsSuccess = false;

  constructor(script: string, functions: ReadonlySet<string>, values: ReadonlyMap<string, string>) {
    this.#script = script;
    this.#functions = functions;
    this.#values = new Map(values);
    this.#assigned = new Set(Array.from(script.matchAll(/\b(\w+)\+?=/g), ([, name]) => name!));
    this.#directoryChanges = script.match(DIRECTORY_CHANGE)?.length ?? 0;
  }

  /** Marks all further paths as guessed. */
  doubtRest(): void {
    this.#isInDoubt = true;
  }

  /** A `cd` lasts only until its subshell ends. A `)` may also end something else. */
  leaveSubshell(): void {
    if (this.#directory !== '') this.doubtRest();
    this.#directory = '';
  }

  /** Takes the text between two parts of a script. The commands of one pipeline run together. */
  separator(text: string): void {
    if (!/[;\n]|&&|\|\|/.test(text)) return;
    this.#followsSuccess = this.#isWriting && text.includes('&&');
    this.#hasWritten ||= this.#isWriting;
    this.#isWriting = false;
  }

  /** Takes the words of a command that only sets variables. */
  assign(assignments: readonly Word[]): void {
    for (const { text } of assignments) {
      const [, name, value = ''] = /^(\w+)=(.*)$/s.exec(text) ?? [];
      if (name !== undefined) this.#values.set(name, this.#expand(value));
    }
  }

  /**
   * Takes the assignments before a program, and the arguments of its wrappers.
   * @param locks Those of the words that `flock` locks.
   */
  settings(words: readonly Word[], locks: readonly Word[]): void {
    for (const word of words) {
      const value = word.text.replace(/^[\w-]+\+?=/, '');
      const purpose = locks.includes(word) ? 'marker' : undefined;
      if (!value.startsWith('-'))
        this.#add(word, { program: '', use: 'unknown', purpose, isFile: false }, value);
    }
  }

  redirection(word: Word, operator: string): void {
    const before = this.#script.slice(0, word.inScript!.start);
    // Between `[[` and `]]`, `<` and `>` compare texts.
    const isFile = before.lastIndexOf('[[') <= before.lastIndexOf(']]');
    this.#add(word, { program: '', ...REDIRECTIONS[operator]!, isFile });
  }

  /** Finds the purposes that depend on the rest of the script, so this is called last. */
  markPurposes(calls: readonly Call[]): void {
    for (const [at, mention] of this.found.entries()) {
      const purpose = purposeInScript(this.#script, mention, calls);
      if (purpose !== undefined) this.found[at] = { ...mention, purpose };
    }
  }

  readCommand(head: Word, given: readonly Word[]): void {
    const program = programName(head.text);
    if (head.text.includes('/'))
      this.#add(head, { program, use: 'program', access: 'read', isFile: true });
    const args = program === 'for' ? given.slice(2) : given;
    const texts = args.map(({ text }) => text);
    // A function or a sent script may have the name of a standard program.
    const isStandard =
      /^(?:(?:\/usr)?\/bin\/)?[^/]+$/.test(head.text) && !this.#functions.has(program);
    const files = fileArguments(isStandard ? program : '', texts);
    const copies = comparedCopies(program, texts);
    for (const [at, word] of args.entries()) {
      const [, option, value] = OPTION_WITH_VALUE.exec(word.text) ?? [];
      const use = useOfArgument(program, texts, at, option ?? texts[at - 1] ?? '');
      const purpose = purposeOfArgument(isStandard ? program : '', texts, at);
      const isFile = files.has(at);
      const isCompared = use === 'write' && copies.length > 0;
      const access = isCompared ? 'test' : accessOfFile(program, texts, use, files.size);
      this.#argument(word, { program, use, purpose, access, isFile }, value ?? word.text);
      const attached = use === 'read' ? ATTACHED_FILE.exec(word.text)?.[1] : undefined;
      if (attached !== undefined && value === undefined)
        this.#add(word, { program, use, isFile: false }, attached);
    }
    const copying: Role = {
      program,
      use: 'write',
      access: 'test',
      isFile: files.has(args.length - 1),
    };
    for (const copy of copies) if (!REMOTE_PATH.test(copy)) this.#add(args.at(-1)!, copying, copy);
    if (readsWorkingDirectory(program, texts))
      this.#add(head, { program, use: 'read', isFile: false }, '.');
    this.#isWriting ||= !isStandard || mayWriteUnnamed(program);
  }

  #argument(word: Word, role: Role, text: string): void {
    if (REMOTE_PATH.test(text) || /^(?:-.*|\.\/?)$/s.test(text)) return;
    const mention = this.#add(word, role, text);
    if (role.use === 'enter' && mention !== undefined) {
      this.#directory = mention.path;
      if (!isCertain(mention)) this.doubtRest();
    }
    const isWhole =
      role.isFile || role.use === 'text' || path.isAbsolute(text) || isSharePath(text);
    if (isWhole || !SEPARATORS.test(text)) return;
    // The commands in a substitution are read on their own.
    if (word.inScript !== undefined && /\$\(|`/.test(text)) return;
    // Code and lists of options have paths inside, as in `open("a.txt")`, among ordinary words.
    for (const piece of text.split(SEPARATORS))
      if (/[\w}*][./][\w{*]/.test(piece)) this.#add(word, { ...role, use: 'unknown' }, piece);
  }

  #add(
    word: Word,
    { program, use, purpose, access, isFile }: Role,
    typed = word.text,
  ): Mention | undefined {
    const isExpanded = expandsWildcards(word.inScript?.text ?? '');
    if (typed === '' || (use === 'text' && !isExpanded)) return undefined;
    const seemsPattern = use !== 'read' && /\*\.\w+$/.test(typed) && !hasPlaceholder(typed);
    const text = word.inScript === undefined ? typed : this.#expand(typed);
    const isAbsolute = path.isAbsolute(text) || isSharePath(text);
    // The relative form of an absolute path depends on every `cd`, except for the only `cd`'s own.
    const hasKnownBase = this.#directoryChanges <= (isAbsolute && use !== 'enter' ? 0 : 1);
    const isKnown = isFile && hasKnownBase && !this.#isInDoubt && this.#hasKnownValue(word);
    const mention: Mention = {
      path: this.#directory === '' || isAbsolute ? text : `${this.#directory}/${text}`,
      typed,
      word,
      program,
      use,
      purpose,
      access: isKnown && !this.#mayMeetNewFile(access, program) ? access : undefined,
      isPreparatory: access === 'test' && isPreparatoryTest(this.#script, word),
      isPattern: isExpanded || (seemsPattern && !isFile),
      certainty: certainIf(isKnown),
    };
    this.found.push(mention);
    return mention;
  }

  /**
   * Whether the file may be the unnamed result of an earlier program, as in `cc -c {} && mv {.}.o lib`.
   * A test is taken for a check of such a result only after `&&`, as in `lame {} && test -s {.}.mp3`.
   */
  #mayMeetNewFile(access: Access | undefined, program: string): boolean {
    if (access === 'test') return this.#followsSuccess && !/^(?:cp|mv)$/.test(program);
    return this.#hasWritten && (access === 'read' || program === 'touch');
  }

  /** Whether the shell expands the variables and the `~` of a word as `#expand` does. */
  #hasKnownValue({ text, inScript }: Word): boolean {
    if (inScript === undefined) return true;
    const names = Array.from(text.matchAll(VARIABLE), ([, bare, braced]) => (bare ?? braced)!);
    if (names.some((name) => this.#assigned.has(name))) return false;
    const hasQuotedName =
      /['\\]/.test(inScript.text) && names.some((name) => this.#values.has(name));
    const hasQuotedTilde = text.includes('~') && !inScript.text.startsWith('~');
    return !hasQuotedName && !hasQuotedTilde;
  }

  #expand(text: string): string {
    return text
      .replace(/^~(?=\/|$)/, '$HOME')
      .replaceAll(
        VARIABLE,
        (all, bare?: string, braced?: string) => this.#values.get(bare ?? braced!) ?? all,
      );
  }
}
