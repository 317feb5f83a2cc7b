/** Editors allow comments in JSON. YAML, as which JSON is read, would take them for text. */

const stringOrComment = /"[^"\\]*(?:\\[^][^"\\]*)*"|\/\/.*|\/\*[^]*?\*\//g;
const stringOrWord = /"[^"\\]*(?:\\[^][^"\\]*)*"|[^\s{}[\],:"]+/g;
const literal = /^(?:true|false|null|[-+.\deE]+)$/;

/** Comments become spaces, so that places stay what they are. Text that is no JSON is given back as it is. */
export function withoutJsonComments(text: string): string {
  if (!/^[\s\ufeff]*(?:[{[]|\/[/*])/.test(text)) return text;
  const blank = text.replaceAll(stringOrComment, (found) =>
    found.startsWith('"') ? found : found.replaceAll(/[^\r\n]/g, ' '),
  );
  if (blank === text) return text;
  // Flow maps of YAML look alike; text without quotes may hold such signs there.
  for (const [word] of blank.matchAll(stringOrWord))
    if (!word.startsWith('"') && !literal.test(word)) return text;
  return blank;
}
