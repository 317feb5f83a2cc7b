/** Warns a program that uses Skein as a library. Node.js prints the warning by default. */
import { sanitize } from './sanitize.ts';

export function warnProcess(warning: string): void {
  process.emitWarning(sanitize(warning), 'SkeinWarning');
}
