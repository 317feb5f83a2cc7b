/** Determines how this program is invoked, so that suggested commands work as printed. */
import { basename } from 'node:path';

/**
 * Returns `skein` for an installed package, or the command that runs a source checkout.
 * @param script The path with which the program was started.
 * @param code The URL of this module.
 */
export function programName(script = process.argv[1] ?? '', code = import.meta.url): string {
  const isInstalled = /[\\/]node_modules[\\/]/.test(code) || /^skein(\.|$)/.test(basename(script));
  return isInstalled ? 'skein' : 'node dist/node.js';
}
