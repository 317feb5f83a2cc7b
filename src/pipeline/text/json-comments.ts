/**
 * Removes the comments that editors allow in JSON. JSON is parsed as YAML, which would treat them
 * as text.
 */

const stringOrComment = /"[^"\\]*(?:\\[^][^"\\]*)*"|\/\/.*|\/\*[^]*?\*\//g;
const stringOrWord = /"[^"\\]*(?:\\[^][^"\\]*)*"|[^\s{}[\],:"]+/g;
const literal = /^(?:true|false|null|[-+.\deE]+)$/;

/**
 * Replaces comments with spaces, which preserves positions. Text that is not JSON is returned
 * unchanged.
 */
export function withoutJsonComments(text: string): string {
  if (!/^[\s\ufeff]*(?:[{[]|\/[/*])/.test(text)) return text;
  const blank = text.replaceAll(stringOrComment, (found) =>
    found.startsWith('"') ? found : found.replaceAll(/[^\r\n]/g, ' '),
  );
  if (blank === text) return text;
  // An unquoted word means that this is a YAML flow map, where `//` can be part of a value.
  for (const [word] of blank.matchAll(stringOrWord))
    if (!word.startsWith('"') && !literal.test(word)) return text;
  return blank;
}
