/** Tells the errors that concern one of several runs from those that concern the request. */
import type { SkeinError } from '../errors.ts';

/** Any other error, such as a node that is unreachable, would recur for every run. */
export function concernsOneRun({ code }: SkeinError): boolean {
  return (
    code.startsWith('RUN_') ||
    code === 'MODULE_NOT_FOUND' ||
    code === 'SECRET_UNAVAILABLE' ||
    code === 'PARAM_INVALID'
  );
}
