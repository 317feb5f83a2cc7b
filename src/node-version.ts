/**
 * The Node.js version check. This file must run on Node.js 18, so it has no imports and uses no
 * newer features.
 */

const MAJOR_MIN = 22;

/** Returns an error message if this version of Node.js is too old, and '' otherwise. */
export function nodeProblem(version: string = process.versions.node): string {
  return Number(version.split('.')[0]) < MAJOR_MIN
    ? `skein needs Node.js ${MAJOR_MIN} or later, but this is ${version}`
    : '';
}
