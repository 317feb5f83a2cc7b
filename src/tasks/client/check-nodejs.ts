/** An application may be built with an older Node.js than it runs on, so only requests check it. */
import { usageError } from '../../errors.ts';

export function checkNodejs(): void {
  if (typeof Promise.withResolvers === 'function') return;
  throw usageError(
    `The client of skein/tasks needs Node.js 22.18 or later, but this is ${process.versions.node}`,
  );
}
