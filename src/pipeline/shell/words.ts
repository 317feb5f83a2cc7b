/**
 * Reads a list of options. It is quoted like a shell command, but has no operators, comments or
 * substitutions: `--health-cmd a|b` is two words.
 */

/**
 * Splits text into words as a shell would, without expanding anything. An expression stays whole.
 * Returns undefined if a quote is not closed.
 */
export function splitWords(text: string): string[] | undefined {
  const found: string[] = [];
  let word: string | undefined;
  let quote = '';
  for (const [piece] of text.matchAll(/\$\{\{.*?\}\}|\\["\\ ]|./gs)) {
    if (quote === '' && /^\s$/.test(piece)) {
      if (word !== undefined) found.push(word);
      word = undefined;
      continue;
    }
    word ??= '';
    if (piece === quote) quote = '';
    else if (quote === '' && (piece === '"' || piece === "'")) quote = piece;
    else word += piece.length === 2 && quote !== "'" ? piece[1] : piece;
  }
  if (word !== undefined) found.push(word);
  return quote === '' ? found : undefined;
}
