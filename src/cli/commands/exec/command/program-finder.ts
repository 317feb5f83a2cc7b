/** Collects the programs of a command for `readCommand`. */
import { certainIf, type Named, type Word } from './findings.ts';

/** A shell needs no file for these commands, although some systems have one. */
const BUILTIN =
  /^(?:\.|alias|cd|command|echo|exec|false|getopts|hash|jobs|kill|printf|pwd|read|test|time|true|type|ulimit|umask|wait)$/;
const SHELL_WORD =
  /^(?:break|case|continue|done|esac|eval|exit|export|fi|for|local|return|set|shift|source|trap|unset)$/;
/** A script that looks a program up with one of these can do without it. */
const LOOKUP = /^(?:command -[vV]|hash|type|which) /;
const INSTALLATION = / (?:add|install) /;
/** After one of these, the script may have another PATH than its node. */
const CHANGES_PATH = /^(?:\.|eval|source|\S+ (?:activate|load|use))(?: |$)/;

/** The programs of one simple command. */
export interface Chain {
  readonly wrappers: readonly Word[];
  /** The program behind the wrappers, and its arguments. */
  readonly command: readonly Word[];
  /** The first wrapper that looks its program up on a PATH of its own, as `sudo` does. */
  readonly resetBy: Word | undefined;
}

export class ProgramFinder {
  readonly found: Named[] = [];
  /** The names that the script defines, or has looked up or installed so far. */
  readonly #optional: Set<string>;
  #hasNodePath: boolean;

  /** @param functions The names of the script's functions. */
  constructor(words: readonly string[], functions: ReadonlySet<string>) {
    this.#optional = new Set(functions);
    this.#hasNodePath = !words.some((word) => /\bPATH\+?=/.test(word));
  }

  /** Marks all further programs as guessed. */
  doubtRest(): void {
    this.#hasNodePath = false;
  }

  readCommand({ wrappers, command, resetBy }: Chain, isInScript: boolean): void {
    const texts = command.map(({ text }) => text);
    const line = texts.join(' ');
    if (isInScript && CHANGES_PATH.test(line)) this.doubtRest();
    const programs = [...wrappers, command[0]!];
    const lastOnPath = resetBy === undefined ? programs.length - 1 : programs.indexOf(resetBy);
    for (const [at, { text: name }] of programs.entries()) {
      if (isInScript && (BUILTIN.test(name) || SHELL_WORD.test(name))) continue;
      const isOnPath = this.#hasNodePath && at <= lastOnPath;
      const isNeeded = isOnPath && !(isInScript && this.#optional.has(name));
      this.found.push({ name, certainty: certainIf(isNeeded) });
    }
    if (isInScript && (LOOKUP.test(line) || INSTALLATION.test(line)))
      for (const text of texts) this.#optional.add(text);
  }
}
