/**
 * Supports commands whose `#!` line names an interpreter other than a shell. Such a command is
 * written to a file, which is then executed.
 */
import { isShell, programName } from '../../../shell/interpreters.ts';

/**
 * Removes whitespace before `#!`. The operating system would not find it after an empty line or a
 * byte-order mark (U+FEFF).
 */
export function fromFirstLine(command: string): string {
  return command.replace(/^\s+(?=#!)/, '');
}

export interface Shebang {
  /** `env` with its options and assignments, or nothing if the line names the program directly. */
  readonly launcher: readonly string[];
  readonly program: string;
  /** The program without its directory. */
  readonly name: string;
  readonly options: readonly string[];
}

/** Splits the command's `#!` line into words, as `env -S` does. */
export function shebangOf(command: string): Shebang | undefined {
  const [, line = ''] = /^#![ \t]*(.+)/.exec(fromFirstLine(command)) ?? [];
  const written = Array.from(line.matchAll(/#.*|(?:"[^"]*"|'[^']*'|\S)+/g), ([word]) => word);
  const words = written
    .filter((word) => !word.startsWith('#'))
    .map((word) => word.replaceAll(/"([^"]*)"|'([^']*)'/g, '$1$2'));
  // Skip the options and assignments of `env`, as in `env -S A=b python3 -u`.
  const at =
    programName(words[0] ?? '') === 'env'
      ? words.findIndex((word, i) => i > 0 && !/^-|=/.test(word))
      : 0;
  const program = words[at];
  if (program === undefined) return undefined;
  return {
    launcher: words.slice(0, at),
    program,
    name: programName(program),
    options: words.slice(at + 1),
  };
}

/** Returns the interpreter that the `#!` line names, or undefined for a POSIX-style shell. */
export function interpreterOf(command: string): string | undefined {
  const name = shebangOf(command)?.name;
  return name === undefined || isShell(name) ? undefined : name;
}

/**
 * Returns shell code that writes the command to a script file and runs it. The file is outside the
 * working directory, so it cannot become an artifact.
 * @param program A command line with `{0}` in place of the script file.
 */
export function asScriptFile(command: string, program = '{0}'): string {
  // PowerShell treats a file with any other extension as a program.
  const isPowerShell = /^(?:\S*\/)?pwsh(?:\.exe)?\s/.test(program);
  const script = fromFirstLine(command).replace(/\n$/, '');
  let end = 'SKEIN_SCRIPT';
  while (command.includes(end)) end += '_';
  return [
    `set -- "\${SKEIN_OUTPUT%/*}/script${isPowerShell ? '.ps1' : ''}"`,
    `cat > "$1" <<'${end}'`,
    isPowerShell ? asPowerShellScript(script) : script,
    end,
    'chmod 700 "$1"',
    `exec ${program.replaceAll('{0}', '"$1"')}`,
  ].join('\n');
}

/**
 * Makes an error end a PowerShell script, and makes the script exit with the code of its last
 * program, as in GitHub Actions. The first statement shares the script's first line, so that line
 * numbers in errors match the user's text.
 */
function asPowerShellScript(script: string): string {
  return `$ErrorActionPreference = 'Stop'; ${script}\n\nif (Test-Path variable:LASTEXITCODE) { exit $LASTEXITCODE }`;
}
