/**
 * Starts the program of `skein exec`. A launcher does so directly. A container, a sandbox and a node
 * without launchers are reached only through a shell, which then redirects the streams.
 */
import { join } from 'node:path';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { START_FAILED } from '../../process/start-program.ts';
import type { ProgramHead } from '../../shared/messages.ts';
import { executionPaths, type ExecutionDirectory } from '../../workdir/working-directory.ts';
import type { LaunchRequest } from './launcher-program.ts';
import type { Shell } from './shell.ts';

function argvOf({ argv, isShell }: ProgramHead, shell: Shell): readonly string[] {
  return isShell ? [shell.path, '-c', '--', ...argv] : argv;
}

/**
 * Returns a launcher's request for the program.
 * @param env The environment that a shell would get.
 */
export function directStart(
  program: ProgramHead,
  { work }: ExecutionDirectory,
  env: Readonly<Record<string, string>>,
  { shell, openFiles }: { readonly shell: Shell; readonly openFiles: number },
): Pick<LaunchRequest, 'argv' | 'env' | 'cwd' | 'relay'> {
  const cwd = join(work, program.directory);
  const { stdin, stdout } = program;
  return {
    argv: argvOf(program, shell),
    env: { ...env, PWD: cwd, ...program.env },
    cwd,
    relay: {
      shell: shell.path,
      stdin: stdin && join(work, stdin),
      stdout: stdout && join(work, stdout),
      openFiles,
      umask: program.umask,
    },
  };
}

/** Returns the shell command that does what a launcher does for `directStart`. */
export function shellCommand(
  program: ProgramHead,
  folder: ExecutionDirectory,
  shell: Shell,
): string {
  const { env, directory, stdin, stdout, umask } = program;
  const quoted = (path: string): string =>
    singleQuote(`${executionPaths(folder.path).work}/${path}`);
  const exports = Object.entries(env).map(
    ([name, value]) => `export ${name}=${singleQuote(value)}; `,
  );
  // `exec` runs the program itself, even if the shell has a builtin of that name.
  const words = argvOf(program, shell).map(singleQuote);
  const mask = umask === undefined ? '' : `umask 0${umask.toString(8)}; `;
  const run = `(${mask}${exports.join('')}exec ${words.join(' ')})${stdin && ` < ${quoted(stdin)}`}`;
  const start = `set +e; cd ${quoted(directory)} || exit ${START_FAILED}`;
  if (stdout === '') return `${start}; ${run}; exit $?`;
  // The output passes through a pipe, because opening /dev/stdout would truncate a file.
  const piped = `{ { ${run} 3>&-; echo $? >&3; } | cat > ${quoted(stdout)}; } 3>&1`;
  return `${start}; skein_code=$(${piped}) || exit ${START_FAILED}; exit "$skein_code"`;
}
