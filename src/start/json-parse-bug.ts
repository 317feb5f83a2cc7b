/**
 * Finds out whether this Node.js has a bug in `JSON.parse`, as 24.21 does. After reading an object
 * whose last key ends in a backslash, it gives that key to a like object whose key ends in another
 * escape. That changes the outputs of modules without any error.
 */

/** The bug affects only objects that begin with the same key, so the probe cannot cause it for users. */
const PROBE_KEY = 'skein:json-parse-probe';

/** Describes the bug, or returns '' if this Node.js does not have it. */
export function jsonParseBug(parse: (text: string) => unknown = JSON.parse): string {
  const secondKey = (key: string): string | undefined =>
    Object.keys(parse(JSON.stringify({ [PROBE_KEY]: 1, [key]: 1 })) as object)[1];
  secondKey('\\');
  if (secondKey('\n') === '\n') return '';
  return `Node.js ${process.versions.node} has a bug in JSON.parse that can change a key of an output, a parameter or an item; 24.24 does not have it`;
}
