/** Writes the command line that keeps the results of modules whose source files or defaults have changed. */
import { shellQuote } from '../../../core/text/shell-quote.ts';
import type { Verdict } from '../../../pipeline/compile/partial-runs/resume-plan.ts';

/**
 * Returns undefined if there are no such modules.
 * @param words The arguments of this command.
 * @param run Replaces the value of `--resume`, because `latest` is about to mean another run.
 */
export function reuseLine(
  words: readonly string[],
  run: string,
  verdicts: readonly Verdict[],
): string | undefined {
  const names = verdicts.filter(({ isIndirect }) => isIndirect).map(({ name }) => name);
  if (names.length === 0) return undefined;
  const named = words.map((word, at) => {
    if (word.startsWith('--resume=')) return `--resume=${run}`;
    return words[at - 1] === '--resume' ? run : word;
  });
  return ['skein', ...named, ...names.flatMap((name) => ['--reuse', name])]
    .map(shellQuote)
    .join(' ');
}
