/**
 * Supports commands whose `#!` line names an interpreter other than a shell. Such a command is
 * written to a file, which is then executed.
 */

/**
 * Removes whitespace before `#!`. The operating system would not find it after an empty line or a
 * byte-order mark (U+FEFF).
 */
function fromFirstLine(command: string): string {
  return command.replace(/^\s+(?=#!)/, '');
}

/**
 * Shells that are compatible with the default shell. A `#!` line that names one is treated as a
 * comment.
 */
export const shells: ReadonlySet<string> = new Set([
  'ash',
  'bash',
  'dash',
  'ksh',
  'mksh',
  'sh',
  'zsh',
]);

/** Returns the interpreter that the `#!` line names, or undefined for the default shell. */
export function interpreterOf(command: string): string | undefined {
  const [, line] = /^#![ \t]*(.+)/.exec(fromFirstLine(command)) ?? [];
  if (line === undefined) return undefined;
  const [program = '', ...rest] = line
    .trim()
    .split(/\s+/)
    .map((word) => word.replace(/^.*\//, ''));
  // Skip the options and assignments of `env`, as in `env -S A=b python3 -u`.
  const name = program === 'env' ? rest.find((word) => !/^-|=/.test(word)) : program;
  return name === undefined || shells.has(name) ? undefined : name;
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
