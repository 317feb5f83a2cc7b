/**
 * Preprocesses YAML that other CI systems accept but Skein's parser does not. Line numbers are
 * preserved.
 */

/**
 * Splits a YAML stream into documents. Each result has the other documents blanked out, so offsets
 * stay the same.
 */
export function documentsOf(text: string): string[] {
  const lines = text.split('\n');
  const starts = lines.flatMap((line, at) => (/^---(?:\s|$)/.test(line) ? [at] : []));
  const bounds = [0, ...starts.filter((at) => at > 0), lines.length];
  return bounds
    .slice(0, -1)
    .map((from, index) =>
      lines
        .map((line, at) =>
          at >= from && at < bounds[index + 1]! ? line : line.replaceAll(/./gu, ' '),
        )
        .join('\n'),
    )
    .filter((document) => /^\s*(?!---|#|\s)\S/m.test(document));
}

/**
 * Indents the continuation lines of multi-line quoted strings. Other systems accept them without
 * the indentation that YAML requires.
 */
export function withIndentedQuotes(text: string): string {
  let quote = '';
  let indent = 0;
  return text
    .split('\n')
    .map((line) => {
      const isInside = quote !== '';
      const own = /^ */.exec(line)![0].length;
      if (!isInside) indent = own;
      quote = quoteAfter(line, quote);
      return isInside && own <= indent && line.trim() !== ''
        ? `${' '.repeat(indent + 1 - own)}${line}`
        : line;
    })
    .join('\n');
}

/** Returns the quote character that is still open at the end of a line, or '' if there is none. */
function quoteAfter(line: string, before: string): string {
  let quote = before;
  for (let at = 0; at < line.length; at++) {
    const char = line[at]!;
    if (quote === '"' && char === '\\') at++;
    else if (quote !== '') {
      if (char === quote) quote = '';
    } else if (char === '#' && (at === 0 || line[at - 1] === ' ')) return '';
    else if ((char === '"' || char === "'") && /(?:^|[[{,:-]\s*)$/.test(line.slice(0, at)))
      quote = char;
  }
  return quote;
}
