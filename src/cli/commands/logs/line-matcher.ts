/**
 * Finds the matching lines of a log. Like the search of the web UI, it sees a line as a terminal
 * shows it: without colours, and without text that was overwritten.
 */
import { StringDecoder } from 'node:string_decoder';
import { collapseOverwrites, withoutColours } from '../../../core/lib/terminal-text.ts';
import { usageError } from '../../../errors.ts';
import { MATCH_PATTERN_LENGTH_MAX } from '../../../pipeline/limits.ts';
import { GREP_LINE_LENGTH_MAX } from '../../limits.ts';
import type { LogsFlags } from './flags.ts';

/** Returns the position of the first match in a line, or -1. */
export type Find = (line: string) => number;

/**
 * Compiles an RE2 pattern, which matches in linear time.
 * @throws SkeinError OPTION_INVALID
 */
export async function compileSearch(
  pattern: string,
  flags: Pick<LogsFlags, 'ignoreCase' | 'fixedStrings'>,
): Promise<Find> {
  if (pattern.length > MATCH_PATTERN_LENGTH_MAX || pattern.includes('\n'))
    throw usageError(
      `--grep must be one line of at most ${MATCH_PATTERN_LENGTH_MAX} characters`,
      'Separate alternatives with |',
    );
  const { RE2JS } = (await import('../../../pipeline/expressions/patterns.ts')).re2();
  try {
    const compiled = RE2JS.compile(
      flags.fixedStrings === true ? RE2JS.quote(pattern) : pattern,
      flags.ignoreCase === true ? RE2JS.CASE_INSENSITIVE : 0,
    );
    return (line) => {
      if (!compiled.test(line)) return -1;
      // The position is slower to compute, and matters only if the line must be shortened.
      if (line.length <= GREP_LINE_LENGTH_MAX) return 0;
      const matcher = compiled.matcher(line);
      return matcher.find() ? matcher.start() : 0;
    };
  } catch (error) {
    const why = (error as Error).message.replace('error parsing regexp: ', '');
    throw usageError(`--grep is not an RE2 pattern: ${why}`, 'Add -F to search for plain text.');
  }
}

/** Splits one execution's output into lines, and reports those that match. */
export class LineMatcher {
  readonly #find: Find;
  readonly #onMatch: (text: string) => void;
  readonly #decoder = new StringDecoder('utf8');
  /** The unfinished last line. The size limit of a log bounds it. */
  #rest = '';

  constructor(find: Find, onMatch: (text: string) => void) {
    this.#find = find;
    this.#onMatch = onMatch;
  }

  take(bytes: Buffer): void {
    const lines = this.#decoder.write(bytes).split('\n');
    lines[0] = this.#rest + lines[0]!;
    this.#rest = lines.pop()!;
    for (const line of lines) this.#search(line);
  }

  /** Searches the last line, if it has no line ending. */
  end(): void {
    const line = this.#rest + this.#decoder.end();
    this.#rest = '';
    if (line !== '') this.#search(line);
  }

  #search(printed: string): void {
    const line = withoutColours(collapseOverwrites(printed));
    const at = this.#find(line);
    // Copying the text lets the garbage collector free the piece of the log that it is a slice of.
    if (at !== -1) this.#onMatch(Buffer.from(excerpt(line, at)).toString());
  }
}

/** Shortens a long line to the part around position `at`. */
function excerpt(line: string, at: number): string {
  if (line.length <= GREP_LINE_LENGTH_MAX) return line;
  const from = Math.max(0, at - GREP_LINE_LENGTH_MAX / 4);
  const to = from + GREP_LINE_LENGTH_MAX;
  return `${from > 0 ? '…' : ''}${line.slice(from, to)}${to < line.length ? '…' : ''}`;
}
