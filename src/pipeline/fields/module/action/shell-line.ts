/** Translates a `#!` line that names a POSIX-style shell. The script still stops at its first error. */
import { shellQuote } from '../../../../core/text/shell-quote.ts';
import { isShell } from '../../../shell/interpreters.ts';
import { fromFirstLine, shebangOf } from './shebang.ts';

export type ShellLine =
  /** The default shell runs the script after this `set` command. */
  | { readonly type: 'options'; readonly set: string }
  /** This command line starts the shell that runs the script. */
  | { readonly type: 'shell'; readonly start: string };

/** The options that the default shell has anyway. */
const DEFAULT_OPTIONS = /^(?: (?:-e|-e?o (?:pipefail|errexit)|--noprofile|--norc))*$/;
/** The options that mean the same to `set` as on a shell's command line. */
const SET_OPTIONS = /^(?: [-+](?:[abefhkmnuvxBCEHPT]+|[abefhkmnuvxBCEHPT]*o [a-z-]+))*$/;

/** Returns undefined if the command has no such line, or if the line changes nothing. */
export function shellLineOf(command: string): ShellLine | undefined {
  const line = shebangOf(command);
  if (line === undefined || !isShell(line.name)) return undefined;
  const { name, launcher, program } = line;
  const options = line.options
    .filter((word) => word !== '-' && word !== '--')
    .map((word) => ` ${shellQuote(word)}`)
    .join('');
  // The line has been split into words here, which is all that `env -S` is for.
  const env = launcher.filter((word) => word !== '-S');
  const hasSettings = env.length > 1;
  const isDefault = name === 'sh' || name === 'bash';
  if (isDefault && !hasSettings && DEFAULT_OPTIONS.test(options)) return undefined;
  if (isDefault && !hasSettings && SET_OPTIONS.test(options))
    return { type: 'options', set: `set${options}; ` };
  // `$0` is the default shell, which starts again for an option such as `--login`.
  const shell = [
    ...(hasSettings ? env.map(shellQuote) : []),
    isDefault ? '"$0"' : shellQuote(program),
  ].join(' ');
  const pipefail =
    name === 'zsh'
      ? '-o pipefail'
      : `$(${shell} -c 'set -o pipefail' > /dev/null 2>&1 && echo '-o pipefail')`;
  return { type: 'shell', start: `${shell}${options} -e ${pipefail}` };
}

/** Returns shell code that runs a script as its `#!` line says, without a script file. */
export function obeyingShellLine(script: string): string {
  const line = shellLineOf(script);
  if (line === undefined) return script;
  const text = fromFirstLine(script);
  return line.type === 'options' ? line.set + text : `exec ${line.start} -c ${shellQuote(text)}`;
}
