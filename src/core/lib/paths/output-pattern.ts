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

/**
 * Strips the literal prefix of a pattern from a file's path. For `out/*.jpg`, `out/a.jpg` becomes
 * `a.jpg`.
 */
export function belowPattern(file: string, pattern: string): string {
  const named = constantPrefix(pattern);
  if (named === '') return file;
  if (file.startsWith(`${named}/`)) return file.slice(named.length + 1);
  return isVariable(pattern) ? file : file.slice(file.lastIndexOf('/') + 1);
}

/**
 * Strips the literal prefix of an output pattern from a directory's path. Returns '' if the
 * directory is itself part of that prefix, such as `out` for `out/*.jpg`; its contents then go at
 * the top level.
 */
export function folderBelowPattern(folder: string, pattern: string): string {
  return `${constantPrefix(pattern)}/`.startsWith(`${folder}/`)
    ? ''
    : belowPattern(folder, pattern);
}
