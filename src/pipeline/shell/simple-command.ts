/** Decides what the words of one shell command mean. */
import { interpreterPattern, isShell, programName } from './interpreters.ts';
import { wrapperPattern } from './wrappers.ts';

/**
 * - `argument`: any number of arguments of a command.
 * - `word`: one word, as in an assignment or a redirection.
 * - `program`: the name of a command.
 * - `code`: the program that `eval` or an interpreter runs.
 * - `syntax`: the rest of a variable's name or of an escape sequence.
 */
export type Role = 'argument' | 'word' | 'program' | 'code' | 'syntax';

/** These stand for the program in an arithmetic expression and among the items of an array. */
export const ARITHMETIC = '((';
export const ARRAY = '=(';

/** Programs and keywords that run the rest of their line with the same environment variables. */
const WRAPPER = new RegExp(`^${wrapperPattern('inner-shell')}$`);
const BEFORE_PROGRAM = /^(?:[!{]|do|elif|else|if|then|until|while|\w+=.*)$/s;
/** Programs that are directly followed by another one, with their options and assignments. */
const LAUNCHER = new RegExp(String.raw`^(?:${wrapperPattern('role')}|-.*|\w+\+=.*)$`, 's');
const INTERPRETER = new RegExp(`^${interpreterPattern('github-code')}$`);
const CODE_OPTION = /^-(?:[a-z]*[ce]|Command|-eval)$/;
/** Commands whose arguments are not split into words. */
const UNSPLIT = new Set([ARITHMETIC, '[[', 'case', 'declare', 'export', 'local', 'readonly']);

/** One command of a pipeline or list, as far as it has been read. */
export class SimpleCommand {
  /** The words as written, each with its offset. Redirections are left out. */
  readonly words: { readonly text: string; readonly start: number }[] = [];
  /** The first word after any keywords and assignments, as written. */
  head: string | undefined;
  program = '';
  /** The program that receives the arguments: `make` in `sudo -E make all`. */
  launched: string;
  #hasLaunchedOperand = false;
  /** Whether the program is a shell, or starts one that inherits the environment variables. */
  isShell = false;
  lastWord = '';
  /** Whether a redirection follows `lastWord`. */
  endsInRedirection = false;
  /** Whether a shell or `envsubst` has an argument other than options, such as a script file. */
  hasOperand = false;
  /** Whether a shell's arguments tell it to run its standard input. */
  #namesInput = false;
  /** The command that receives this one's output through a pipe. */
  piped: SimpleCommand | undefined;

  constructor(launched = '') {
    this.launched = launched;
  }

  /** Returns the command after an operator or a line break. These do not end a test or an array. */
  next(): SimpleCommand {
    return new SimpleCommand(['[[', ARRAY].includes(this.launched) ? this.launched : '');
  }

  /** Returns the rest of this command after a process substitution or other parentheses. */
  continued(): SimpleCommand {
    const rest = new SimpleCommand(this.launched);
    rest.#hasLaunchedOperand = this.#hasLaunchedOperand;
    return rest;
  }

  add(word: string, start: number): void {
    this.words.push({ text: word, start });
    this.#followLaunchers(word.replaceAll('\\\n', ''));
    const name = programName(word);
    const previous = this.lastWord;
    this.lastWord = word;
    if (this.isShell || this.program === 'envsubst') return this.#addArgument(word, previous);
    if (this.program === '' && BEFORE_PROGRAM.test(word)) return;
    if (this.program === '') [this.head, this.program] = [word, name];
    else if (!WRAPPER.test(this.program)) return;
    else if (/(?:^|\/)env$/.test(previous) && /^-(?:i|-ignore-environment)?$/.test(word))
      this.program = 'env -i';
    // These start a shell with other environment variables, or on another machine.
    else if (/^(?:docker|kubectl|podman|ssh|su|sudo)$/.test(name)) this.program = name;
    this.isShell ||= isShell(name);
  }

  #followLaunchers(word: string): void {
    if (word === ']]') this.launched = 'test';
    else if (this.launched !== '') this.#hasLaunchedOperand ||= !word.startsWith('-');
    else if (!BEFORE_PROGRAM.test(word) && !LAUNCHER.test(word)) this.launched = programName(word);
  }

  #addArgument(word: string, previous: string): void {
    if (this.hasOperand || /^[-+][a-zA-Z]*[oO]$/.test(previous)) return;
    this.#namesInput ||= word === '/dev/stdin' || (/^-[a-zA-Z]+$/.test(word) && word.includes('s'));
    this.hasOperand = !/^[-+]/.test(word);
  }

  /**
   * Returns the role of text that is inserted into the next word.
   * @param before The start of that word.
   * @param next The character after the text.
   */
  roleIn(before: string, next: string): Role {
    const { launched } = this;
    // Released versions import `bash -e <input VALUE`, so it must not count as code.
    const option = this.endsInRedirection ? '' : this.lastWord;
    if (launched === 'eval' || (INTERPRETER.test(launched) && CODE_OPTION.test(option)))
      return 'code';
    if (launched !== '') return UNSPLIT.has(launched) ? 'word' : 'argument';
    // A part of a path selects a file, like any argument.
    return /^\w+\+?=|\/|^-/.test(before) || next === '/' ? 'word' : 'program';
  }

  /** The role of a here-document. It is data for an interpreter that was given a script. */
  get inputRole(): Role {
    return INTERPRETER.test(this.launched) && !this.#hasLaunchedOperand ? 'code' : 'argument';
  }

  /** Whether standard input is shell code. It is data for a shell that has a script or `-c`. */
  get runsInput(): boolean {
    return this.isShell && (this.#namesInput || !this.hasOperand);
  }

  /** Whether the next word is shell code. */
  get runsNextWord(): boolean {
    return (
      this.program === 'eval' ||
      (this.program === 'trap' && /^(?:trap|--)$/.test(this.lastWord)) ||
      (this.isShell && /^-[a-z]*c[a-z]*$/.test(this.lastWord))
    );
  }
}
