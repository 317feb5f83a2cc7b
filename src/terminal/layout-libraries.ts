/**
 * Loads the libraries that measure and repaint text on first use. They build Unicode tables as they
 * load, which takes longer than the rest of a short command. Output is synchronous, so `import` will
 * not do.
 */
import { createRequire } from 'node:module';
import type * as LogUpdate from 'log-update';
import type * as StringWidth from 'string-width';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

let stringWidth: typeof StringWidth | undefined;

/** Returns the number of terminal columns that the text occupies. */
export function widthOf(text: string): number {
  if (/^[ -~]*$/.test(text)) return text.length;
  stringWidth ??= (
    typeof SKEIN_BUILT === 'undefined'
      ? createRequire(import.meta.url)('string-width')
      : require('string-width')
  ) as typeof StringWidth;
  return stringWidth.default(text);
}

export function logUpdate(): typeof LogUpdate {
  return (
    typeof SKEIN_BUILT === 'undefined'
      ? createRequire(import.meta.url)('log-update')
      : require('log-update')
  ) as typeof LogUpdate;
}
