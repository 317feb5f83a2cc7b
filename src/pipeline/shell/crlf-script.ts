/** Recognises shell scripts with Windows line endings, whose CR a shell takes as part of a word. */
import { SHELL_PATTERN } from './interpreters.ts';

/** Files that a shell reads need no `#!` line. */
export const SHELL_FILE = /\.(?:sh|bash)$/;
/** Linux reads at most this much of a `#!` line. */
export const FIRST_LINE_BYTES = 256;

const SHELL_LINE = new RegExp(String.raw`^#!.*[/ ]${SHELL_PATTERN}\s`);

/** After a first line that ends in LF, a script works as it is, and any CR is intended. */
export function hasCrlfLines(text: string): boolean {
  return /^[^\n]*\r\n/.test(text);
}

/** Decides by a file's name and the text of its first `FIRST_LINE_BYTES`. */
export function isCrlfShellScript(name: string, start: string): boolean {
  return (SHELL_FILE.test(name) || SHELL_LINE.test(start)) && hasCrlfLines(start);
}
