/**
 * Passes environment variables that are too long for `execve`. The shell reads them from files into
 * shell variables, which have no size limit. Programs that the shell starts find each file through
 * `NAME_FILE`.
 */
import { join } from 'node:path';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { SHELL_PATTERN } from '../../../pipeline/shell/interpreters.ts';
import type { Shell } from './shell.ts';
import { writeModuleFile } from '../../workdir/isolation/hand-over.ts';

/** Linux limits one `NAME=value` string, including its terminator, to 128 KiB. */
const VARIABLE_BYTES_MAX = 128 * 1024;
/**
 * The size limit for all environment variables together. Systems accept at least 1 MiB, but that
 * includes the command's arguments.
 */
const ENVIRONMENT_BYTES_MAX = 768 * 1024;

const readers: Readonly<Record<Shell['name'], (name: string, file: string) => string>> = {
  // `read` returns a failure when it reaches the end of the file without finding a NUL byte.
  bash: (name, file) => `IFS= read -rd '' ${name} < ${file} || :;`,
  // Command substitution strips trailing newlines, so append an `x` and remove it afterwards.
  sh: (name, file) => `${name}=$(cat ${file}; printf x); ${name}=\${${name}%x};`,
};

/** The lines of `asScriptFile` that precede a script, and those that pass it to another shell. */
const SCRIPT_START = /^cat > "\$1" <<'SKEIN_SCRIPT_*'\n/m;
const RUN_BY_SHELL = new RegExp(
  String.raw`\nchmod 700 "\$1"\nexec (?:\S*env [^\n]*? )?(?:"\$0"|(?:\S*/)?${SHELL_PATTERN}) [^\n]*$`,
);

export interface SpilledEnvironment {
  /** The command, adapted to the values that were moved. */
  readonly command: string;
  readonly env: Readonly<Record<string, string>>;
  /**
   * Shell code to run before the command, which reads the long values. It is '' if all values fit.
   */
  readonly read: string;
}

/**
 * Moves oversized values from the environment into files. Throws file-system errors.
 * @param own The names of the variables that may be moved.
 * @param folder A directory that only this user can read.
 */
export function spillLongValues(
  command: string,
  env: Readonly<Record<string, string>>,
  own: readonly string[],
  folder: string,
  shell: Shell['name'],
): SpilledEnvironment {
  const long = longOnes(env, own);
  if (long.length === 0) return { command, env, read: '' };
  const kept: Record<string, string> = { ...env };
  let read = '';
  let readInScript = '';
  for (const [at, name] of long.entries()) {
    // The number keeps `a` and `A` apart on a disk that ignores case.
    const file = join(folder, `value-${at}-${name}`);
    writeModuleFile(file, env[name]!);
    delete kept[name];
    kept[`${name}_FILE`] ??= file;
    read += readers[shell](name, singleQuote(file));
    readInScript += readers.sh(name, singleQuote(file));
  }
  // The shell of `shell:` is another process, so it must read the values again. The code shares the
  // script's first line, so that line numbers in errors match the user's text.
  const reading = RUN_BY_SHELL.test(command)
    ? command.replace(SCRIPT_START, (start) => start + readInScript)
    : command;
  return { command: requiringValues(reading, long), env: kept, read };
}

/** Makes a nested shell, as in `sh -c '…'`, report an error for an expression that it cannot see. */
function requiringValues(command: string, long: readonly string[]): string {
  return command.replaceAll(/\$\{(SKEIN_EXPR_\d+)\}/g, (reference, name: string) =>
    long.includes(name)
      ? `\${${name}?the value is too long for a nested shell, so pass it in a file}`
      : reference,
  );
}

/** Returns the variables to move into files, longest first, until the remaining ones fit. */
function longOnes(
  env: Readonly<Record<string, string>>,
  own: readonly string[],
): readonly string[] {
  const bytesOf = (name: string): number => name.length + Buffer.byteLength(env[name]!) + 2;
  let sum = Object.keys(env).reduce((total, name) => total + bytesOf(name), 0);
  const longest = own
    // A shell variable needs a valid identifier as its name, and cannot hold a NUL byte.
    .filter((name) => /^[A-Za-z_]\w*$/.test(name) && env[name]?.includes('\0') === false)
    .toSorted((a, b) => bytesOf(b) - bytesOf(a));
  const fitting = longest.findIndex((name) => {
    const bytes = bytesOf(name);
    if (bytes <= VARIABLE_BYTES_MAX && sum <= ENVIRONMENT_BYTES_MAX) return true;
    sum -= bytes;
    return false;
  });
  return fitting === -1 ? longest : longest.slice(0, fitting);
}
