/** Finds the environment variables that a shell script reads, and that are set only here. */
import type { CliIo } from '../../../io.ts';

/** These describe the host or the shell, so the node's own values are the right ones. */
const OF_HOST =
  /^(?:_|HOME|HOSTNAME|LANG|LOGNAME|(?:OLD)?PWD|\w*PATH|SHELL|SHLVL|TERM|TMPDIR|USER|(?:CUDA|LC|SKEIN|XDG)_\w+)$/;

/** @param sent The names of `--env` and `--secret`. */
export function unsentVariables(
  script: string,
  env: CliIo['env'],
  sent: readonly string[],
): string[] {
  const expanded = script.replaceAll(/\\.|'[^']*'|("(?:\\.|[^"\\])*")/gs, '$1');
  const namesAt = (pattern: RegExp): string[] =>
    Array.from(expanded.matchAll(pattern), ([, name]) => name!);
  const known = new Set([
    ...sent,
    ...namesAt(/\b(\w+)=/g),
    ...namesAt(/\b(?:for|read(?: -r)?) (\w+)/g),
  ]);
  return [...new Set(namesAt(/\$\{?([A-Za-z_]\w*)/g))].filter(
    (name) => Object.hasOwn(env, name) && !known.has(name) && !OF_HOST.test(name),
  );
}
