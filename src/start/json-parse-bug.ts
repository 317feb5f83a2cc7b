/**
 * Refuses a Node.js that has a bug in `JSON.parse`, as 24.21 does. After reading an object
 * whose last key ends in a backslash, it gives that key to a like object whose key ends in another
 * escape. That changes the outputs of modules without any error.
 */
import { usageError } from '../errors.ts';

/** The bug affects only objects that begin with the same key, so the probe cannot cause it for users. */
const PROBE_KEY = 'skein:json-parse-probe';

/** @throws SkeinError if trying it shows the bug */
export function refuseJsonParseBug(parse: (text: string) => unknown = JSON.parse): void {
  const secondKey = (key: string): string | undefined =>
    Object.keys(parse(JSON.stringify({ [PROBE_KEY]: 1, [key]: 1 })) as object)[1];
  secondKey('\\');
  if (secondKey('\n') === '\n') return;
  throw usageError(
    `Node.js ${process.versions.node} has a bug in JSON.parse that can change a key of an output, a parameter or an item`,
    'Install Node.js 24.24 or later.',
  );
}
