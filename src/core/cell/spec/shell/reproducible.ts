/** Decides which modules `skein debug` can run on a user's machine. */
import { scriptOf } from '../../../../records/actions.ts';
import type { ModuleSpec } from '../types.ts';

/** Returns why a module has no command to reproduce, or undefined if it has one. */
export function whyNotReproducible({ action, wait, publishes }: ModuleSpec): string | undefined {
  if (wait !== undefined) return 'it only waits, and runs no command';
  if (publishes !== undefined) return 'it only publishes files to a share';
  if (action.type === 'worker') return 'an HTTP worker runs it';
  return scriptOf(action) === undefined ? 'it calls a function, not a command' : undefined;
}
