/**
 * Values that are too long for the environment of a process. The shell gets them all the same: it reads them from files
 * into variables of its own, which have no limit. Programs that it starts find the files by `NAME_FILE`.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Shell } from './shell.ts';

/** `NAME=value` with its end: Linux takes at most 128 KiB in one piece. */
const VARIABLE_BYTES_MAX = 128 * 1024;
/** All variables together. Systems take 1 MiB and more, and the arguments of the command count as well. */
const ENVIRONMENT_BYTES_MAX = 768 * 1024;

const readers: Readonly<Record<Shell['name'], (name: string, file: string) => string>> = {
  // `read` fails at the end of a file without a zero byte.
  bash: (name, file) => `IFS= read -rd '' ${name} < ${file} || :;`,
  // What a command prints loses the line feeds at its end, but for the sign behind them.
  sh: (name, file) => `${name}=$(cat ${file}; printf x); ${name}=\${${name}%x};`,
};

export interface HandedOver {
  readonly env: Readonly<Record<string, string>>;
  /** For the shell, before the command; '' when all values fit. */
  readonly read: string;
}

/**
 * @param env all variables. @param own names of those that may be handed over in another way.
 * @param folder that only this user can read. Throws file-system errors.
 */
export function handOver(
  env: Readonly<Record<string, string>>,
  own: readonly string[],
  folder: string,
  shell: Shell['name'],
): HandedOver {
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

/** The longest first, until the others fit together. */
function longOnes(
  env: Readonly<Record<string, string>>,
  own: readonly string[],
): readonly string[] {
  const bytesOf = (name: string): number => name.length + Buffer.byteLength(env[name]!) + 2;
  let sum = Object.keys(env).reduce((total, name) => total + bytesOf(name), 0);
  const longest = own
    // No shell has a variable of another name, nor one with a zero byte in it.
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
