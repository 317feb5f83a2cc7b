/**
 * The Node.js version check. This file must run on Node.js 18, so it has no imports and uses no
 * newer features.
 */

/** Returns an error message if this version of Node.js is too old, and '' otherwise. */
export function nodeProblem(version: string = process.versions.node): string {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  // These are the first releases whose HTTP agents can use a proxy.
  const isSupported = major > 24 || (major === 24 && minor >= 5) || (major === 22 && minor >= 21);
  return isSupported ? '' : `skein needs Node.js 22.21, 24.5 or later, but this is ${version}`;
}
