/** Finds the calls that have the intended effect only on the user's own files. */
import type { Call } from '../command/findings.ts';

const WORKING_DIRECTORY = /\$\{?PWD\b/;

function yieldsFullPath({ program, args }: Call): boolean {
  const has = (pattern: RegExp): boolean => args.some((arg) => pattern.test(arg));
  if (program === 'realpath') return !has(/^--relative/);
  if (program === 'readlink') return has(/^-(?:\w*[efm]|-canonicalize)/);
  return /^(?:echo|ln|printf)$/.test(program) && has(WORKING_DIRECTORY);
}

function touchesItem({ program, args }: Call): boolean {
  return program === 'touch' && args.at(-1) === '{}';
}

/** Returns the warnings for a command whose items are local files or directories. */
export function localEffectWarnings(calls: readonly Call[]): string[] {
  const warnings: string[] = [];
  const resolver = calls.find(yieldsFullPath);
  if (resolver !== undefined)
    warnings.push(
      `${resolver.program} sees a temporary directory on the node; if the results must contain your own absolute paths, run that step here, with xargs`,
    );
  if (calls.some(touchesItem))
    warnings.push(
      'a file keeps its modification time here unless its content changes; to set only the time, run touch here, with xargs',
    );
  return warnings;
}
