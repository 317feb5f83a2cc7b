/** Recognises programs by their content, for Windows and browsers, which reveal no permissions. */

/** How many bytes from the start of a file the functions below need. */
export const PROGRAM_START_BYTES = 16;

/**
 * Matches `#!` and the start of an absolute path, after an optional byte order mark. Other files
 * begin with `#!` too, such as Rust's `#![no_std]` and GTF's `#!genome-build`.
 */
const SCRIPT_START = /^(?:\xef\xbb\xbf)?#![ \t]*\//;
/** The first bytes of ELF and Mach-O programs. */
const BINARY_STARTS = ['\x7fELF', '\xcf\xfa\xed\xfe'];

export function startsLikeScript(bytes: Uint8Array): boolean {
  return SCRIPT_START.test(startText(bytes));
}

export function startsLikeProgram(bytes: Uint8Array): boolean {
  const text = startText(bytes);
  return SCRIPT_START.test(text) || BINARY_STARTS.some((start) => text.startsWith(start));
}

function startText(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes.subarray(0, PROGRAM_START_BYTES));
}
