/** Finds the items that follow `:::` in the arguments of `skein exec`, as in GNU parallel. */
import { usageError } from '../../../../errors.ts';
import type { ExecFlags } from '../flags.ts';
import { formatCommandLine, quoteWord } from '../lookahead/command-line.ts';
import { checkItemLimits } from './items.ts';
import { takesItems } from './placeholders.ts';

const LIST_MARK = ':::';
/** GNU parallel also has `::::` for a file of items, and `+` to link two lists. */
const ANY_MARK = /^:{3,4}\+?$/;
const SEVERAL_LISTS_HINT = 'For the combinations of several lists, use a pipeline with `matrix`.';
const NO_INPUT = process.platform === 'win32' ? 'NUL' : '/dev/null';

export interface SplitArguments {
  readonly words: readonly string[];
  /** It is absent if the arguments have no list. */
  readonly listed?: string[];
  readonly notice?: string;
}

/** Returns the position of the mark that ends the command, or -1. */
function markPosition(typed: readonly string[], flags: ExecFlags): number {
  const at = typed.findIndex((word) => ANY_MARK.test(word));
  const runsParallel = typed.slice(0, at).some((word) => /\bparallel$/.test(word));
  return at < 1 || runsParallel || flags.literal === true ? -1 : at;
}

/** Whether the command takes items, and is followed by a list of them. */
export function offersList(typed: readonly string[], flags: ExecFlags): boolean {
  const at = markPosition(typed, flags);
  return at !== -1 && takesItems(typed.slice(0, at), flags);
}

/**
 * Separates the command from its list. `:::` stays an argument of a command that runs once, and of
 * one that gets items on standard input, because scripts rely on that.
 * @param isPiped Whether standard input has any content for the command.
 * @param options The options of `skein exec` as typed.
 * @throws SkeinError OPTION_INVALID, LIMIT_EXCEEDED
 */
export function splitArguments(
  typed: readonly string[],
  flags: ExecFlags,
  isPiped: boolean,
  options: readonly string[],
): SplitArguments {
  const at = markPosition(typed, flags);
  if (at === -1) return { words: typed };
  const words = typed.slice(0, at);

  const listed = typed.slice(at + 1);
  const isOneList = !listed.some((word) => ANY_MARK.test(word));
  const hasItems = takesItems(words, flags);
  if (!hasItems || isPiped) {
    const reason = hasItems ? 'its items come from standard input' : 'it has no {}';
    const meant = { options, words: hasItems ? words : [...words, '{}'] };
    const line =
      typed[at] === LIST_MARK
        ? `${formatCommandLine({ ...meant, listed })}${isPiped ? ` < ${NO_INPUT}` : ''}`
        : `cat ${listed.map(quoteWord).join(' ')} | ${formatCommandLine(meant)}`;
    const advice = isOneList ? `To run it for each listed item: ${line}` : SEVERAL_LISTS_HINT;
    return {
      words: typed,
      notice: `warning: the command gets ${typed[at]!} as text, because ${reason}. ${advice}`,
    };
  }

  if (typed[at] !== LIST_MARK || !isOneList)
    throw usageError(
      '`skein exec` takes only one list of items, after :::',
      `Read a file of items with \`< FILE\`. ${SEVERAL_LISTS_HINT}`,
    );
  if (flags.stdin === true)
    throw usageError(
      '--stdin cannot be used with a list of items',
      'Send a file with --in instead.',
    );
  checkItemLimits(listed);
  return { words, listed };
}
