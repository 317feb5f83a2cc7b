/**
 * Which shell runs a `run:` module. As GitHub Actions does with `shell: bash`: bash with `-eo pipefail` and without the
 * user's start-up files, so that the first failing command of a line or a pipe ends the module. Where there is no bash:
 * `sh -e`, which has no pipefail.
 */
import { accessSync, constants, writeFileSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';

export interface Shell {
  readonly name: keyof typeof scripts;
  readonly path: string;
  readonly arguments: readonly string[];
}

/**
 * Reads the command from a file: every user of the machine can read the arguments of all processes, and a command may
 * hold a password. `$0`, `$#`, line numbers and `set -e` are as with `-c COMMAND`, which a script file would change.
 */
const scripts = {
  // `read` fails at the end of a file without a zero byte, which is when the arguments are to go.
  bash: `read -rd '' < "$1" || set --; eval "$REPLY"`,
  sh: 'REPLY=$1; set --; . "$REPLY"',
} as const;

/** Longer ones are read from a file in any case: Linux takes at most 128 KiB in one argument. */
const PLAIN_LENGTH_MAX = 4096;
/**
 * One program with its arguments and no more: quoted text, `$NAME` and whatever means nothing to a shell. There is one way
 * only to match each text (`$\w+\b` takes whole names), or a command with ten variables and a `|` would be tried for minutes.
 */
const PLAIN =
  /^([\w./+-]+)(?: +(?:[\w./:@%+,=-]|\$\w+\b|\$\{\w+\}|"(?:[\w ./:@%+,=-]|\$\w+\b|\$\{\w+\})*")+)*\s*$/;
/** What a shell does itself, without another process. */
const builtins: ReadonlySet<string> = new Set(
  (
    '. : [ alias bg bind break builtin caller case cd command compgen complete compopt continue coproc declare dirs disown do ' +
    'done echo elif else enable esac eval exec exit export false fc fg fi for function getopts hash help history if in jobs ' +
    'kill let local logout mapfile popd printf pushd pwd read readarray readonly return select set shift shopt source suspend ' +
    'test then time times trap true type typeset ulimit umask unalias unset until wait while'
  ).split(' '),
);

/** @returns undefined when neither bash nor sh is found on PATH. */
export function findShell(path: string): Shell | undefined {
  const suffix = process.platform === 'win32' ? '.exe' : '';
  const folders = path.split(delimiter).filter((folder) => folder !== '');
  if (process.platform !== 'win32') folders.push('/bin', '/usr/bin');
  for (const [name, flags] of [
    ['bash', ['--noprofile', '--norc', '-eo', 'pipefail']],
    ['sh', ['-e']],
  ] as const) {
    for (const folder of folders) {
      const file = join(folder, name + suffix);
      if (isExecutable(file)) return { name, path: file, arguments: flags };
    }
  }
  return undefined;
}

/** For launchers. The system's comes first: what a user has on PATH may be a wrapper that needs an environment. */
export function findPerl(path: string): string | undefined {
  return ['/usr/bin', ...path.split(delimiter).filter((folder) => isAbsolute(folder))]
    .map((folder) => join(folder, 'perl'))
    .find(isExecutable);
}

/**
 * Arguments that make the shell run the command. Throws file-system errors.
 * @param folder that only this user can read.
 * @param first what the shell does before it begins with the command, with a `;` behind.
 */
export function shellArguments(
  shell: Shell,
  command: string,
  folder: string,
  first = '',
): string[] {
  // The shell turns into the program, whose own arguments say the same: no process more, and its signals are seen.
  if (isPlain(command)) return [...shell.arguments, '-c', `${first}${command}`];
  if (command.includes('\0'))
    throw new Error('the command holds a zero byte, which no shell takes');
  const file = join(folder, 'command.sh');
  writeFileSync(file, command, { mode: 0o600 });
  return [...shell.arguments, '-c', `${first}${scripts[shell.name]}`, shell.path, file];
}

function isPlain(command: string): boolean {
  if (command.length > PLAIN_LENGTH_MAX) return false;
  const program = PLAIN.exec(command)?.[1];
  return program !== undefined && !builtins.has(program);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
