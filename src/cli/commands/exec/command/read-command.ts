/**
 * Reads a command line, without running it or looking at the disk. It divides the line into simple
 * commands and finds the program of each, so that all findings rest on the same reading.
 */
import { programName } from '../../../../pipeline/shell/interpreters.ts';
import { scanShell } from '../../../../pipeline/shell/scanner.ts';
import { splitWords } from '../../../../pipeline/shell/words.ts';
import { wrappingOf } from '../../../../pipeline/shell/wrappers.ts';
import { scriptPosition } from '../invocation.ts';
import { certainIf, type Call, type Findings, type Named, type Word } from './findings.ts';
import { PathFinder } from './path-finder.ts';
import { lockPosition } from './path-purposes.ts';
import { ProgramFinder, type Chain } from './program-finder.ts';

const KEYWORD = /^(?:[!{]|do|elif|else|if|then|until|while)$/;
const ASSIGNMENT = /^\w+\+?=/;
const FUNCTION = /\bfunction\s+([\w.+-]+)|(?<![\w.+-])([\w.+-]+)\s*\(\)/g;
/** A shell with one of these options reads a profile, which may change its PATH. */
const READS_PROFILE = /^(?:-[a-z]*[il]|--login)/;
/** The text does not show which variables these commands set. */
const SETS_VARIABLES = /^(?:\.|eval|getopts|let|mapfile|readarray|source|unset)$/;
/** The shell expands no variables in such a here-document. */
const QUOTED_DOCUMENT = /(?<!<)<<-?\s*['"\\]/;

export interface TypedCommand {
  readonly words: readonly string[];
  readonly isShell: boolean;
}

/** @param values The environment variables whose values a script can be expected to see. */
export function readCommand(
  { words: typed, isShell }: TypedCommand,
  values: ReadonlyMap<string, string> = new Map(),
): Findings {
  const words = isShell ? [typed.join(' ')] : typed;
  const scriptAt = isShell ? 0 : scriptPosition(words);
  const script = words[scriptAt] ?? '';
  const outer = words
    .map((text, position) => ({ text, position }))
    .filter(({ position }) => position !== scriptAt);
  const launch = launchOf(outer);
  const resetsEnvironment = launch.resetBy !== undefined;
  // The shell in `ssh host sh -c SCRIPT` or `docker run …` has other files and programs.
  const [head, ...args] = launch.command;
  const isOwnScript = isShell || (head !== undefined && scriptPosition([head.text, '-c']) !== -1);
  const readsProfile = args.some(
    ({ text, position }) => position < scriptAt && READS_PROFILE.test(text),
  );

  const reader = new Reader(words, script, values);
  reader.readCommand(outer, false);
  if (!isOwnScript) reader.paths.doubtRest();
  if (!isOwnScript || readsProfile || resetsEnvironment) reader.programs.doubtRest();
  reader.script(script, scriptAt);
  const mayHideVariables =
    QUOTED_DOCUMENT.test(script) ||
    reader.calls.some(({ program }) => SETS_VARIABLES.test(program));
  const certainty = certainIf(isOwnScript && !resetsEnvironment && !mayHideVariables);
  return {
    words,
    programs: reader.programs.found,
    calls: reader.calls,
    paths: reader.paths.found,
    variables: variablesOf(script).map((name): Named => ({ name, certainty })),
  };
}

/** The words of a simple command, divided at its program. */
interface Launch extends Chain {
  /** The assignments for the program, and the arguments of wrappers that may be files. */
  readonly settings: readonly Word[];
  /** The files that a `flock` among the wrappers locks. */
  readonly locks: readonly Word[];
}

function launchOf(words: readonly Word[]): Launch {
  const [wrappers, settings, locks]: [Word[], Word[], Word[]] = [[], [], []];
  let command = words;
  let resetBy: Word | undefined;
  for (;;) {
    const wrapping = wrappingOf(command.map(({ text }) => text));
    if (wrapping === undefined) return { wrappers, settings, locks, command, resetBy };
    const own = command.slice(1, wrapping.programAt);
    wrappers.push(command[0]!);
    settings.push(...own.filter(({ text }) => wrapping.takesFiles ?? ASSIGNMENT.test(text)));
    if (programName(command[0]!.text) === 'flock')
      locks.push(own[lockPosition(own.map(({ text }) => text))]!);
    if (wrapping.resetsEnvironment === true) resetBy ??= command[0];
    command = command.slice(wrapping.programAt);
  }
}

class Reader {
  readonly calls: Call[] = [];
  readonly programs: ProgramFinder;
  readonly paths: PathFinder;

  constructor(words: readonly string[], script: string, values: ReadonlyMap<string, string>) {
    const functions = new Set(Array.from(script.matchAll(FUNCTION), ([, a, b]) => (a ?? b)!));
    this.programs = new ProgramFinder(words, functions);
    this.paths = new PathFinder(script, functions, values);
  }

  script(script: string, position: number): void {
    const wordOf = (inScript: NonNullable<Word['inScript']>): Word => ({
      text: splitWords(inScript.text)?.join(' ') ?? inScript.text,
      position,
      inScript,
    });
    const { commands, redirections, isComplete } = scanShell(script);
    if (!isComplete) this.paths.doubtRest();
    const steps = [
      ...commands.map(({ words }) => ({ words, start: words[0]!.start })),
      ...redirections,
    ];
    let end = 0;
    for (const step of steps.toSorted((a, b) => a.start - b.start)) {
      const between = script.slice(end, step.start);
      if (between.includes(')')) this.paths.leaveSubshell();
      this.paths.separator(between);
      const last = 'words' in step ? step.words.at(-1)! : step;
      end = Math.max(end, last.start + last.text.length);
      if ('words' in step) this.readCommand(step.words.map(wordOf), true);
      else this.paths.redirection(wordOf(step), step.operator);
    }
    this.paths.markPurposes(this.calls);
  }

  readCommand(words: readonly Word[], isInScript: boolean): void {
    const start = words.findIndex(({ text }) => !KEYWORD.test(text) && !ASSIGNMENT.test(text));
    const assignments = words
      .slice(0, start === -1 ? undefined : start)
      .filter(({ text }) => ASSIGNMENT.test(text));
    if (start === -1) return this.paths.assign(assignments);
    const { wrappers, settings, locks, command, resetBy } = launchOf(words.slice(start));
    const [head, ...args] = command as [Word, ...Word[]];
    const call = { program: programName(head.text), args: args.map(({ text }) => text) };
    this.programs.readCommand({ wrappers, command, resetBy }, isInScript);
    // The patterns of `case` match text, not files.
    if (head.text === 'case') return;
    this.paths.settings([...assignments, ...settings], locks);
    this.paths.readCommand(head, args);
    this.calls.push(call);
  }
}

function variablesOf(script: string): string[] {
  const expanded = script.replaceAll(
    /\\.|'[^']*'|(?<!\S)#[^\n]*|("(?:\\.|[^"\\])*")/gs,
    // Between double quotes, single ones count only inside a command substitution.
    (_all, quoted: string = '') => quoted.replaceAll(/\\.|(?<=\$\([^)]*)'[^']*'/gs, ''),
  );
  const namesAt = (pattern: RegExp): string[] =>
    Array.from(expanded.matchAll(pattern), ([, names]) => names!.split(/\s+/)).flat();
  const own = new Set([
    // `N=${N:-4}` and `awk -v N="$N"` read the variable before they set anything.
    ...namesAt(/\b(\w+)=(?![^\s;&|]*\$\{?\1\b)/g),
    ...namesAt(/\(\( *(\w+) +=(?!=)/g),
    ...namesAt(/\b(?:for|select|printf -v) (\w+)/g),
    ...namesAt(/\bread ([^;&|<\n]+)/g),
  ]);
  return [...new Set(namesAt(/\$\{?([A-Za-z_]\w*)/g))].filter((name) => !own.has(name));
}
