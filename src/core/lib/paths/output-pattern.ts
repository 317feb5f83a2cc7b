/** Finds the constant part of an output's pattern, which may contain wildcards and expressions. */

const GLOB = /[*?[\]{}]|[!@+]\(/;

/** Whether a pattern contains `${{ … }}`, which the executing node evaluates. */
export function isComputed(pattern: string): boolean {
  return pattern.includes('${{');
}

/** Whether the paths that a pattern matches are unknown before the module has run. */
export function isVariable(pattern: string): boolean {
  return GLOB.test(pattern);
}

/**
 * Returns the path components before the first one with a wildcard or an expression: `out` for
 * `out/*.jpg`, and the whole path if it has neither.
 */
export function constantPrefix(pattern: string): string {
  const parts = pattern.split('/').filter((part) => part !== '' && part !== '.');
  const glob = parts.findIndex(isVariable);
  return (glob === -1 ? parts : parts.slice(0, glob)).join('/');
}
