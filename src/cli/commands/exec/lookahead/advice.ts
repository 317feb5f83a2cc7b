/** Acts on what `lookAhead` has found: prints its warnings, and refuses a command that lacks a file. */
import { usageError } from '../../../../errors.ts';
import { line, type CliIo } from '../../../io.ts';
import { say } from '../batches/resume.ts';
import type { Job } from '../session.ts';
import { formatCommandLine, quoteWord, type CommandLine } from './command-line.ts';
import type { Correction, Lookahead } from './lookahead.ts';

/**
 * @param typed It is undefined if no other line can be offered.
 * @throws SkeinError OPTION_INVALID
 */
export function heed(
  io: CliIo,
  { warnings, refusal, correction, isCorrectionComplete }: Lookahead,
  typed: CommandLine | undefined,
): Pick<Job, 'relativeLine' | 'advisedLine'> {
  for (const text of warnings) say(io, `warning: ${text}`);
  const correctedLine = typed && correction && corrected(typed, correction);
  if (refusal !== undefined)
    throw usageError(
      refusal.reason,
      correctedLine === undefined
        ? `In a new command, ${refusal.advice}.`
        : `Run this instead: ${correctedLine}`,
    );
  const isRelative = correction?.words.join(' ') !== typed?.words.join(' ');
  const relativeLine = isRelative ? correctedLine : undefined;
  if (correctedLine === undefined || warnings.length === 0 || !isCorrectionComplete)
    return { relativeLine };
  line(io.stderr, `skein: to follow this advice, run: ${correctedLine}`);
  return { relativeLine, advisedLine: correctedLine };
}

function corrected(typed: CommandLine, { options, words, appendTo }: Correction): string {
  const text = formatCommandLine({ ...typed, options: [...typed.options, ...options], words });
  return appendTo === undefined ? text : `${text} >> ${quoteWord(appendTo)}`;
}
