/**
 * Passes environment variables that are too long for `execve`. The shell reads them from files into
 * shell variables, which have no size limit. Programs that the shell starts find each file through
 * `NAME_FILE`.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Shell } from './shell.ts';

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

export interface SpilledEnvironment {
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
  env: Readonly<Record<string, string>>,
  own: readonly string[],
  folder: string,
  shell: Shell['name'],
): SpilledEnvironment {
  const long = longOnes(env, own);
  if (long.length === 0) return { env, read: '' };
  const kept: Record<string, string> = { ...env };
  let read = '';
  for (const name of long) {
    const file = join(folder, `value-${name}`);
    writeFileSync(file, env[name]!, { mode: 0o600 });
    delete kept[name];
    kept[`${name}_FILE`] ??= file;
    read += readers[shell](name, quoted(file));
  }
  return { env: kept, read };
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

function quoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
