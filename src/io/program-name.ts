/** Determines how this program is invoked, so that suggested commands work as printed. */
import { basename, delimiter, dirname, isAbsolute, resolve } from 'node:path';
import { isSea } from 'node:sea';
import { shellQuote } from '../core/text/shell-quote.ts';
import { tryOr } from '../errors.ts';

/**
 * Returns `skein` for an installed package, the name of the single executable, or the command that
 * runs a source checkout from the current directory.
 * @param script The path with which the program was started.
 * @param code The URL of this module.
 */
export function programName(script = process.argv[1] ?? '', code = import.meta.url): string {
  if (isSea()) return executableName(process.argv0, process.env['PATH'] ?? '');
  const isInstalled = /[\\/]node_modules[\\/]/.test(code) || /^skein(\.|$)/.test(basename(script));
  if (isInstalled) return 'skein';
  const isEmbedded = !/^node\.[jt]s$/.test(basename(script));
  // The current directory may have been deleted.
  const isInCheckout = tryOr(() => resolve('dist/node.js') === script, false);
  if (isEmbedded || isInCheckout) return 'node dist/node.js';
  return `node ${process.platform === 'win32' ? `"${script}"` : shellQuote(script)}`;
}

/**
 * Returns the command that starts the single executable: its name if it is in a directory of
 * `searchPath`, and otherwise the path with which it was started.
 */
export function executableName(startedAs: string, searchPath: string): string {
  const isOnPath = searchPath
    .split(delimiter)
    .some(
      (directory) => isAbsolute(directory) && resolve(directory) === dirname(resolve(startedAs)),
    );
  const command = isOnPath ? basename(startedAs) : startedAs;
  return process.platform === 'win32' ? command : shellQuote(command);
}

/** Replaces `skein` in the quoted commands of a hint, if the single executable needs another name. */
export function withExecutableName(hint: string): string {
  return isSea() ? hint.replaceAll(/`skein(?=[ `])/g, () => `\`${programName()}`) : hint;
}
