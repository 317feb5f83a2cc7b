/**
 * Chooses the shell for `run:` modules. Like `shell: bash` in GitHub Actions, it is bash with `-eo
 * pipefail` and without the user's startup files, so the first failing command, even in a pipe,
 * ends the module. Without bash it is `sh -e`, with pipefail if that `sh` has it.
 */
import { accessSync, constants } from 'node:fs';
import { join, posix, win32 } from 'node:path';
import { runProgramSync } from '../../../process/run-program.ts';
import { searchDirectories } from '../../shared/search-path.ts';
import { writeModuleFile } from '../../workdir/isolation/hand-over.ts';

export interface Shell {
  readonly name: keyof typeof scripts;
  readonly path: string;
  readonly arguments: readonly string[];
  /** On Windows, the `ps.exe` that lists the processes of this shell's runtime. */
  readonly ps?: string | undefined;
}

/**
 * Shell code that reads the command from a file, because every local user can read process
 * arguments and a command may contain a password. `$0`, `$#`, line numbers and `set -e` behave as
 * with `-c COMMAND`, which they would not in a script file.
 */
const scripts = {
  // The file has no NUL byte, so `read` reads all of it and then returns a failure. `set --`
  // therefore always runs and clears the arguments.
  bash: `read -rd '' < "$1" || set --; eval "$REPLY"`,
  sh: 'REPLY=$1; set --; . "$REPLY"',
} as const;

const flags = { bash: ['--noprofile', '--norc'], sh: [] } as const;

/** Longer commands are always read from a file, because Linux limits one argument to 128 KiB. */
const PLAIN_LENGTH_MAX = 4096;
/**
 * Matches a single program with simple arguments: quoted text, `$NAME` and characters that are not
 * special to the shell. Each string can match in only one way (`$\w+\b` takes whole names);
 * otherwise a command with ten variables and a `|` would backtrack for minutes.
 */
const PLAIN =
  /^([\w./+-]+)(?: +(?:[\w./:@%+,=-]|\$\w+\b|\$\{\w+\}|"(?:[\w ./:@%+,=-]|\$\w+\b|\$\{\w+\})*")+)*\s*$/;
/** Builtins and keywords, which the shell runs without starting another process. */
const builtins: ReadonlySet<string> = new Set(
  (
    '. : [ alias bg bind break builtin caller case cd command compgen complete compopt continue coproc declare dirs disown do ' +
    'done echo elif else enable esac eval exec exit export false fc fg fi for function getopts hash help history if in jobs ' +
    'kill let local logout mapfile popd printf pushd pwd read readarray readonly return select set shift shopt source suspend ' +
    'test then time times trap true type typeset ulimit umask unalias unset until wait while'
  ).split(' '),
);

export function shellAt(name: Shell['name'], path: string, hasPipefail = name === 'bash'): Shell {
  return {
    name,
    path,
    arguments: [...flags[name], ...(hasPipefail ? ['-eo', 'pipefail'] : ['-e'])],
  };
}

/** Returns bash or, failing that, sh. Returns undefined if neither is found. */
export function findShell(
  path: string,
  { platform = process.platform, env = process.env, canRun = isExecutable } = {},
): Shell | undefined {
  const isWindows = platform === 'win32';
  const listed = searchDirectories(path, platform);
  const folders = isWindows
    ? windowsShellFolders(listed, env, canRun)
    : [...listed, '/bin', '/usr/bin'];
  for (const name of ['bash', 'sh'] as const) {
    for (const folder of folders) {
      const file = isWindows ? win32.join(folder, `${name}.exe`) : posix.join(folder, name);
      if (!canRun(file)) continue;
      const shell = shellAt(name, file, name === 'bash' || acceptsPipefail(file));
      if (!isWindows) return shell;
      const ps = ['ps.exe', '../usr/bin/ps.exe']
        .map((each) => win32.join(folder, each))
        .find(canRun);
      return { ...shell, ps };
    }
  }
  return undefined;
}

function acceptsPipefail(shell: string): boolean {
  return runProgramSync(shell, '-c', 'set -o pipefail').ok;
}

/**
 * Returns the directories that may hold a shell on Windows. Git for Windows puts only `git.exe` on
 * PATH. The `bash.exe` of Windows itself is skipped, because it runs commands inside WSL, where the
 * module's paths and environment variables do not exist.
 */
function windowsShellFolders(
  listed: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  canRun: (file: string) => boolean,
): string[] {
  const besideGit = listed
    .filter((folder) => canRun(win32.join(folder, 'git.exe')))
    .map((folder) => win32.join(folder, '../bin'));
  const installed = [
    [env['ProgramFiles'], 'Git/bin'],
    [env['LOCALAPPDATA'], 'Programs/Git/bin'],
  ].flatMap(([root, below = '']) => (root === undefined ? [] : [win32.join(root, below)]));
  const isWsl = (folder: string): boolean =>
    /[\\/](?:system32|sysnative|windowsapps)[\\/]*$/i.test(folder);
  return [...listed.filter((folder) => !isWsl(folder)), ...besideGit, ...installed];
}

/**
 * Writes the paths in these variables with `/`, which Windows accepts too. Shell code such as
 * `${SKEIN_OUTPUT%/*}` depends on it.
 */
export function shellPaths(
  variables: Readonly<Record<string, string>>,
  platform = process.platform,
): Readonly<Record<string, string>> {
  if (platform !== 'win32') return variables;
  return Object.fromEntries(
    Object.entries(variables).map(([name, path]) => [name, path.replaceAll('\\', '/')]),
  );
}

/**
 * Returns the arguments that make the shell run the command. Throws file-system errors.
 * @param folder A directory that only this user can read.
 * @param first Shell code to run before the command, ending in `;`.
 */
export function shellArguments(
  shell: Shell,
  command: string,
  folder: string,
  first = '',
): string[] {
  // A simple command is passed with `-c`, since its arguments appear in the process list anyway.
  // The shell then execs the program directly, which saves a process and lets the supervisor see
  // any signal that kills the program.
  if (isPlain(command)) return [...shell.arguments, '-c', `${first}${command}`];
  if (command.includes('\0'))
    throw new Error('the command contains a NUL byte, which shells do not accept');
  const file = join(folder, 'command.sh');
  writeModuleFile(file, command);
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
