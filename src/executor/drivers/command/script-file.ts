/**
 * Runs a shell script that has a `#!` line from a file, so that `$0` and BASH_SOURCE name it. The
 * stored command does not say so, because cache keys and request keys are derived from it.
 */
import { join } from 'node:path';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { shellScriptOf, type ShellScript } from '../../../core/cell/spec/shell/shell-script.ts';
import { writeModuleFile } from '../../workdir/isolation/hand-over.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import { asModuleSees } from '../../shared/fixed-path.ts';
import type { Shell } from './shell.ts';

/** The file is outside the working directory, so it cannot become an artifact. */
const FILE_NAME = 'skein-script';

const OWN_NAME = /BASH_SOURCE|\$\{?0/;
/** Matches the ways to drop the last part of a path: `dirname`, `${x%/*}`, `${x%$name}` and `${x:h}`. */
const ANY_DIRECTORY = /\bdirname\b|\$\{[^}%]+%"?[/$]|:h\b/;

/** The redirection keeps this out of the output of `-x`. */
const RETURN_TO_START = '{ cd -- "$1" || exit; shift; } 2> /dev/null; ';

export function readsOwnName({ text }: ShellScript): boolean {
  return OWN_NAME.test(text);
}

/**
 * Whether a script may look for files beside itself, as with `cd "$(dirname "$0")"`. Its name may
 * get there through any variable or function.
 */
function readsOwnDirectory(text: string): boolean {
  return OWN_NAME.test(text) && ANY_DIRECTORY.test(text);
}

/**
 * Writes the script to a file, and returns the command that runs it. Throws file-system errors.
 * @param first Code of the default shell to run before the script, ending in `;`.
 */
export function writeScriptFile(
  { prefix, start, options, text }: ShellScript,
  shell: Shell,
  { path, fixedRoot }: Pick<ExecutionDirectory, 'path' | 'fixedRoot'>,
  first: string,
): string {
  if (text.includes('\0'))
    throw new Error('the command contains a NUL byte, which shells do not accept');
  const file = join(path, FILE_NAME);
  const folder = asModuleSees(path, fixedRoot);
  const write = (code: string): void =>
    writeModuleFile(file, afterFirstLine(text, code + (start === undefined ? first : '')), {
      mode: 0o700,
    });
  const exec = `exec ${start ?? `"$0" ${shell.arguments.join(' ')}${options}`}`;
  if (!readsOwnDirectory(text)) {
    write('');
    return `${prefix}${exec} ${singleQuote(join(folder, FILE_NAME))}`;
  }
  // The script expects the module's files beside it. Its shell therefore opens it by a relative
  // name and then returns, so that the directory of that name is the one in which the module starts.
  write(RETURN_TO_START);
  return `${prefix}set -- "$PWD"; cd ${singleQuote(folder)}; ${exec} ./${FILE_NAME} "$1"`;
}

/**
 * Puts code of the default shell in front of a command. It shares a line with the command, so that
 * line numbers in errors match the user's text.
 * @param code It ends in `;`.
 */
export function withCodeFirst(command: string, code: string): string {
  const script = shellScriptOf(command);
  if (script === undefined || script.start !== undefined) return code + command;
  return command.slice(0, -script.text.length) + afterFirstLine(script.text, code);
}

/**
 * Sets options of the default shell for a command. Those of its `#!` line take precedence.
 * @param options Each begins with a space.
 */
export function withOptionsFirst(command: string, options: string): string {
  const script = shellScriptOf(command);
  if (script === undefined) return `set${options}; ${command}`;
  if (script.start !== undefined) return command;
  return `${script.prefix}set${options}${script.options}; ${script.text}`;
}

function afterFirstLine(text: string, code: string): string {
  return code === '' ? text : text.replace(/#![^\n]*\n/, (line) => line + code);
}
