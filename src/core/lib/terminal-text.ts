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

/** Strips colours and other control sequences that begin with `ESC [`. */
export function withoutColours(text: string): string {
  // oxlint-disable-next-line no-control-regex -- these are what it is about
  return text.includes('\u001b') ? text.replaceAll(/\u001b\[[0-?]*[ -/]*[@-~]/g, '') : text;
}
