/** Compares the output that a guide shows with the real output. */

const OMISSION = '…';
const DURATION = /(?:\d[\d.]* ?(?:ms|s|min|m|h|d) ?)*\d[\d.]* ?(?:ms|s|min|m|h|d)/;

/** Text on a page that matches one of these patterns stands for any other text that matches it. */
const VARYING = [
  /\d{4}-\d\d-\d\d(?:T[\d:.]+Z?)?/,
  /\d\d:\d\d(?::\d\d(?:\.\d+)?)?/,
  /Mon|Tue|Wed|Thu|Fri|Sat|Sun/,
  /(?:\d+\.){3}\d+(?::\d+)?/,
  /v?\d+\.\d+\.\d+/,
  DURATION,
  /\d[\d.]* ?(?:[kKMGT]i?)?B/,
  /desk|tower|mini/,
].map(({ source }) => source);

/** The IDs on a page: long ones, short run IDs and short peer IDs. */
const ID = [
  /(?=[\w-]*\d)[\w-]{20,}/,
  /(?=[a-z]*\d)(?=\d*[a-z])(?:[a-z\d]{4}|[a-f\d]{7,})/,
  /(?=\w*[a-z])(?=\w+[A-Z])[A-Za-z\d]{8}/,
]
  .map(({ source }) => source)
  .join('|');

/** The progress of an upload, which is printed only if that is slow. */
const UPLOAD_PROGRESS = /^(?:sent|hashed|copied|source: scanned) \d.* of \d/;

/** The memory of a short module, which is known only if a sample happened to see its process. */
const SAMPLED_MEMORY = /; used at least [\d.]+ \w+ of memory$/;

const TOKEN = new RegExp(` ?${OMISSION} ?|\\b(?:${VARYING.join('|')}|${ID})\\b|[^]`, 'g');

export class ShownOutput {
  /** The real ID for each one that the page has shown. */
  readonly #ids = new Map<string, string>();

  /** Replaces the IDs that earlier output has shown with the real ones. */
  withRealIds(command: string): string {
    return command.replaceAll(/[\w-]+/g, (word) => this.#ids.get(word) ?? word);
  }

  /** Returns the first difference, or undefined if the outputs agree. */
  difference(shown: string, real: string, order: 'same' | 'any'): string | undefined {
    const lines = linesOf(shown);
    const unmatched = new Map(linesOf(real).entries());
    let previous = -1;
    for (const line of lines.filter((each) => each !== OMISSION)) {
      const { pattern, ids } = patternOf(line);
      const found = [...unmatched].find(([at, text]) => at > previous && pattern.test(text));
      if (found === undefined) return `this line was not printed: ${line}`;
      const [at, text] = found;
      unmatched.delete(at);
      if (order === 'same') previous = at;
      const [, ...realIds] = pattern.exec(text)!;
      for (const [index, id] of ids.entries()) this.#ids.set(id, realIds[index]!);
    }
    const extra = [...unmatched.values()].find((line) => !UPLOAD_PROGRESS.test(line));
    if (extra === undefined || lines.includes(OMISSION)) return undefined;
    return `this line is not shown: ${extra}`;
  }
}

function linesOf(text: string): string[] {
  return text
    .split('\n')
    .map((line) => line.replaceAll(/\s+/g, ' ').trim().replace(SAMPLED_MEMORY, ''))
    .filter((line) => line !== '');
}

/** Returns the pattern for a line, which has one group for each ID in it. */
function patternOf(line: string): { pattern: RegExp; ids: string[] } {
  const ids: string[] = [];
  const source = line.replaceAll(TOKEN, (token) => {
    if (token.includes(OMISSION)) return '.*';
    if (token.length === 1) return token.replace(/[^\w ]/, '\\$&');
    const varying = VARYING.find((each) => new RegExp(`^(?:${each})$`).test(token));
    if (varying !== undefined) return `(?:${varying})`;
    ids.push(token);
    return '([\\w-]+)';
  });
  return { pattern: new RegExp(`^${source}$`), ids };
}
