/** Reduces terminal output to the text that would remain visible on screen. */

/**
 * Keeps only the final text of lines that were overwritten with carriage returns, as progress bars
 * do.
 */
export function collapseOverwrites(text: string): string {
  return text.includes('\r') ? text.split('\n').map(lastOf).join('\n') : text;
}

function lastOf(line: string): string {
  if (!line.includes('\r')) return line;
  let end = line.length;
  while (line[end - 1] === '\r') end--;
  return line.slice(line.lastIndexOf('\r', end - 1) + 1, end);
}

/**
 * Matches an escape sequence of ECMA-48 within one line: a control sequence (`ESC [`), a control
 * string such as a window title or hyperlink, or a short sequence such as `ESC ( B`.
 */
const ESCAPE_SEQUENCE =
  // oxlint-disable-next-line no-control-regex -- the pattern must match control characters
  /\u001b(?:\[[0-?]*[ -/]*[@-~]|[\]PX^_][^\u0007\u001b\n]*(?:\u0007|\u001b\\)|[ -/]*[0-Z\\-~])/g;

/** Strips colours and all other escape sequences. */
export function withoutColours(text: string): string {
  return text.includes('\u001b') ? text.replaceAll(ESCAPE_SEQUENCE, '') : text;
}

/** Strips all escape sequences except those that set colours and text styles. */
export function withOnlyColours(text: string): string {
  return text.replaceAll(ESCAPE_SEQUENCE, (sequence) =>
    /^.\[[\d;]*m$/.test(sequence) ? sequence : '',
  );
}
