/** Reads the stored form of a command, step or service whose `#!` line names a POSIX-style shell. */
import { firstSingleQuoted } from '../../../text/shell-quote.ts';
import { splitDirectory } from '../../../../upgrade/services/stored-services.ts';

/** Matches the start of a script for the default shell. The group has the options of its line. */
const FOR_DEFAULT_SHELL = /^(?:set( [-+][-+\w ]+); )?(?=[ \t\r\n]*#!)/;
/** Matches what precedes the quoted script of a service. The group starts its shell. */
const FOR_OTHER_SHELL = /^exec (.+? -e (?:-o pipefail|\$\(.+? echo '-o pipefail'\))) -c (?='#!)/;

export interface ShellScript {
  /** The shell code that precedes the script, such as the `cd` of a `working-directory`. */
  readonly prefix: string;
  /** The command line of the script's shell, unless that is the default shell. */
  readonly start?: string;
  /** The options that the default shell adds, each after a space. */
  readonly options: string;
  /** The script with its `#!` line. */
  readonly text: string;
}

/**
 * Returns undefined if the command has no `#!` line, or writes its own script file.
 * @param stored A command without its services.
 */
export function shellScriptOf(stored: string): ShellScript | undefined {
  const { command } = splitDirectory(stored);
  const prefix = stored.slice(0, stored.length - command.length);
  const own = FOR_DEFAULT_SHELL.exec(command);
  if (own !== null) return { prefix, options: own[1] ?? '', text: command.slice(own[0].length) };
  const other = FOR_OTHER_SHELL.exec(command);
  if (other === null) return undefined;
  const text = firstSingleQuoted(command.slice(other[0].length));
  return text === undefined ? undefined : { prefix, start: other[1]!, options: '', text };
}
