/** Compiles the RE2 patterns of `matches` and `extract`, which take linear time. */
import type * as Re2 from 're2js';
import { MATCH_PATTERN_LENGTH_MAX } from '../limits.ts';
import type { Meter } from './meter.ts';

/** The build defines this constant. */
declare const SKEIN_BUILT: boolean | undefined;

/** The evaluation steps charged for compiling one character of a pattern, and each copy of it. */
const STEPS_PER_CHARACTER = 50;
const STEPS_PER_COPY = 4;
/** RE2 refuses a pattern whose nested counts, such as `{10}`, multiply to more than this. */
const COPIES_MAX = 1000;

let library: typeof Re2 | undefined;

/** Loads the library on first use. Expressions are evaluated synchronously, so `import` will not do. */
export function re2(): typeof Re2 {
  return (library ??= (
    typeof SKEIN_BUILT === 'undefined'
      ? process.getBuiltinModule('node:module').createRequire(import.meta.url)('re2js')
      : require('re2js')
  ) as typeof Re2);
}

export interface Pattern {
  /** Whether any part of the text matches. */
  test(text: string): boolean;
  /** Returns the first group of the first match, the whole match if there is no group, or ''. */
  extract(text: string): string;
}

/** @throws Error if the pattern is invalid or too large. */
export function compilePattern(meter: Meter, pattern: string): Pattern {
  if (pattern.length > MATCH_PATTERN_LENGTH_MAX)
    throw new Error(`matches: the pattern has more than ${MATCH_PATTERN_LENGTH_MAX} characters`);
  let copies = 1;
  for (const [, min, max] of pattern.matchAll(/\{(\d+)(?:,(\d*))?\}/g))
    copies = Math.min(COPIES_MAX, copies * Math.max(1, Number(max || min)));
  meter.charge(pattern.length * (STEPS_PER_CHARACTER + copies));
  const { RE2JS } = re2();
  let compiled: Re2.RE2JS;
  try {
    compiled = RE2JS.compile(pattern);
  } catch (error) {
    const why = (error as Error).message.replace('error parsing regexp: ', '');
    throw new Error(`matches: not an RE2 pattern: ${why}`, { cause: error });
  }
  const size = compiled.programSize();
  meter.charge(size * STEPS_PER_COPY);
  return {
    test: (text) => {
      meter.chargeText(size * (text.length + 1));
      return compiled.test(text);
    },
    extract: (text) => {
      // Each thread of the matcher copies the positions of all groups.
      meter.chargeText(size * (text.length + 1) * (compiled.groupCount() + 1));
      const matcher = compiled.matcher(text);
      return (matcher.find() && matcher.group(Math.min(1, compiled.groupCount()))) || '';
    },
  };
}
