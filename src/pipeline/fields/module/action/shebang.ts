/** A command that begins with `#!` and another language than that of the shell: it is written into a file, which is executed. */

/**
 * The first line counts as people see it: the system would not find `#!` behind an empty line or the invisible mark with
 * which some editors begin a file (U+FEFF).
 */
function fromFirstLine(command: string): string {
  return command.replace(/^\s+(?=#!)/, '');
}

/** They read a command as the usual shell does, to which the line is a comment. */
export const shells: ReadonlySet<string> = new Set([
  'ash',
  'bash',
  'dash',
  'ksh',
  'mksh',
  'sh',
  'zsh',
]);

/** @returns the name of the program that reads the command, undefined for the usual shell. */
export function interpreterOf(command: string): string | undefined {
  const [, line] = /^#![ \t]*(.+)/.exec(fromFirstLine(command)) ?? [];
  if (line === undefined) return undefined;
  const [program = '', ...rest] = line
    .trim()
    .split(/\s+/)
    .map((word) => word.replace(/^.*\//, ''));
  // `env -S A=b python3 -u`
  const name = program === 'env' ? rest.find((word) => !/^-|=/.test(word)) : program;
  return name === undefined || shells.has(name) ? undefined : name;
}

/**
 * Lies beside the work folder, so that it is none of the outputs.
 * @param program with `{0}` where the file stands.
 */
export function asScriptFile(command: string, program = '{0}'): string {
  let end = 'SKEIN_SCRIPT';
  while (command.includes(end)) end += '_';
  return [
    'set -- "${SKEIN_OUTPUT%/*}/script"',
    `cat > "$1" <<'${end}'`,
    fromFirstLine(command).replace(/\n$/, ''),
    end,
    'chmod 700 "$1"',
    `exec ${program.replaceAll('{0}', '"$1"')}`,
  ].join('\n');
}
