/** Writes CSV (RFC 4180) that is safe to open in a spreadsheet. */

const NUMBER = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;

/**
 * A character that begins a formula, at the start of a cell. In some locales a spreadsheet splits
 * at semicolons or tabs instead of commas, so a cell can also begin after one of those or after a
 * line break.
 */
const FORMULA = /(^|[;\t\r\n])(?=[ "]*[=+\-@＝＋－＠])/g;

export function csv(rows: readonly (readonly string[])[]): string {
  return rows.map((cells) => `${cells.map(csvCell).join(',')}\r\n`).join('');
}

/** Quotes a cell where needed. An apostrophe before a formula makes a spreadsheet show it as text. */
function csvCell(text: string): string {
  if (NUMBER.test(text)) return text;
  const inert = text.replaceAll(FORMULA, "$1'");
  return /[",;\s]/.test(inert) ? `"${inert.replaceAll('"', '""')}"` : inert;
}
