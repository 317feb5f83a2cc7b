/** Explains modules that are held up by their services. */
import type { Outcome } from '../../cell/spec/types.ts';

/** Describes the service that an execution is waiting for, or returns '' if there is none. */
export function awaitedService(name = ''): string {
  return name === '' ? '' : `its command has not started: waiting for service ${name} to be ready`;
}

/** Describes the service that made an execution fail, or returns ''. */
export function failedService(outcome: Outcome | null): string {
  if (outcome?.error?.code !== 'MODULE_SERVICE') return '';
  return `${outcome.error.message}, so the command did not start`;
}
