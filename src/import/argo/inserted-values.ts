/**
 * Keeps the values that Argo inserts into a program's source from becoming code. Skein inserts them
 * too, but first tests that each one is a literal or stays inside its string.
 */
export type Language = 'python' | 'javascript' | 'other';

const STRING = String.raw`"(?:\\[^]|[^"\\\n])*"|'(?:\\[^]|[^'\\\n])*'`;
/** Matches the comments and strings that are complete. */
const CLOSED = {
  python: new RegExp(
    String.raw`#.*\n|("""|''')(?:\\[^]|[^\\])*?\1|(?!"""|''')(?:${STRING})|([#"'][^]*)`,
    'g',
  ),
  // A slash may start a regular expression, so nothing is known after it.
  javascript: new RegExp(String.raw`//.*\n|(/\*)[^]*?\*/|${STRING}|([/\x60"'][^]*)`, 'g'),
};
/** Numbers, booleans, strings, and lists and maps of them. */
const LITERAL = String.raw`^(?:[-+\s,:\[\]{}]|\d(?:\.|[eE][-+]?\d)?|[Tt]rue|[Ff]alse|null|None|"(?:\\.|[^"\\\r\n])*"|'(?:\\.|[^'\\\r\n])*')+$`;

export function languageOf(program: string): Language {
  if (/(?:^|\/)(?:python|pypy)[\d.]*$/.test(program)) return 'python';
  return /(?:^|\/)node(?:js)?$/.test(program) ? 'javascript' : 'other';
}

/**
 * Returns a pattern, valid in RE2 and JavaScript, for the values that are data after the source
 * `before`. Returns undefined if that is not known.
 */
export function dataPattern(language: Language, before: string): string | undefined {
  if (language === 'other' || before.endsWith('\\')) return undefined;
  const last = [...before.matchAll(CLOSED[language])].at(-1);
  const open = last?.[2];
  if (open === undefined) return /[\w."']$/.test(before) ? undefined : LITERAL;
  const [quote = ''] = open;
  const isLong = language === 'python' && open.startsWith(quote.repeat(3));
  if (!/["']/.test(quote) || (!isLong && open.includes('\n'))) return undefined;
  const prefix = before.slice(Math.max(0, last!.index - 2), last!.index);
  const isFormatted = language === 'python' && /[ft]r?$/i.test(prefix);
  if (isFormatted && open.split('{').length !== open.split('}').length) return undefined;
  const braces = isFormatted ? '{}' : '';
  const plain = String.raw`(?:[^${quote}\\${braces}${isLong ? '' : String.raw`\r\n`}]|\\[^${braces}\r\n])`;
  return isLong ? `^(?:${plain}(?:${quote}{0,2}${plain})*)?$` : `^${plain}*$`;
}
