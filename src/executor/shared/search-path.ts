/** The rules by which a system finds and starts the programs on PATH. */
import path from 'node:path';

const WINDOWS_SUFFIXES = ['.com', '.exe', '.bat', '.cmd'];

/** Splits a value of PATH. On Windows, an entry may be in quotes. */
export function searchDirectories(searchPath: string, platform = process.platform): string[] {
  const entries =
    platform === 'win32'
      ? searchPath.replaceAll('"', '').split(path.win32.delimiter)
      : searchPath.split(path.posix.delimiter);
  return entries.filter((entry) => entry !== '');
}

/**
 * Returns the file names that a program may have, in order of preference. Entries of PATHEXT that
 * need a file association, such as `.js`, are omitted.
 */
export function programFileNames(
  name: string,
  platform = process.platform,
  pathExt = process.env['PATHEXT'] ?? '',
): string[] {
  if (platform !== 'win32' || WINDOWS_SUFFIXES.includes(path.extname(name).toLowerCase()))
    return [name];
  const listed = pathExt
    .toLowerCase()
    .split(';')
    .filter((suffix) => WINDOWS_SUFFIXES.includes(suffix));
  return (listed.length > 0 ? listed : WINDOWS_SUFFIXES).map((suffix) => name + suffix);
}

export interface Invocation {
  readonly file: string;
  readonly args: readonly string[];
  readonly windowsVerbatimArguments: boolean;
}

/**
 * Returns how to spawn a program. Windows runs a batch file only through `cmd.exe`.
 * @param args Constant words without spaces or special characters. They are not escaped.
 */
export function invocationOf(
  file: string,
  args: readonly string[],
  platform = process.platform,
): Invocation {
  if (platform !== 'win32' || !/\.(?:bat|cmd)$/i.test(file))
    return { file, args, windowsVerbatimArguments: false };
  return {
    file: systemProgram('cmd.exe'),
    args: ['/d', '/s', '/c', `"${[`"${file}"`, ...args].join(' ')}"`],
    windowsVerbatimArguments: true,
  };
}

/** Returns the path of a program that comes with Windows, so that PATH cannot replace it. */
export function systemProgram(name: string): string {
  return path.win32.join(process.env['SystemRoot'] ?? 'C:\\Windows', 'System32', name);
}
