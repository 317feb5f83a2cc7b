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
  /** Says how to use a list that is passed on as text only because the input is piped. */
  readonly listAdvice?: string;
}

/**
 * Separates the command from its list. `:::` stays an argument of a command that runs once, and of
 * one whose standard input could hold its items, even none, because scripts rely on that.
 * @param options The options of `skein exec` as typed.
 * @throws SkeinError OPTION_INVALID, LIMIT_EXCEEDED
 */
export function splitArguments(
  typed: readonly string[],
  flags: ExecFlags,
  isPiped: boolean,
  options: readonly string[],
): SplitArguments {
  const at = typed.findIndex((word) => ANY_MARK.test(word));
  const words = typed.slice(0, at);
  const runsParallel = words.some((word) => /\bparallel$/.test(word));
  if (at < 1 || runsParallel || flags.literal === true) return { words: typed };

  const listed = typed.slice(at + 1);
  const isOneList = !listed.some((word) => ANY_MARK.test(word));
  const hasItems = takesItems(words, flags);
  if (!hasItems || isPiped) {
    const reason = hasItems ? 'standard input is a pipe or a file' : 'it has no {}';
    const meant = { options, words: hasItems ? words : [...words, '{}'] };
    const line =
      typed[at] === LIST_MARK
        ? `${formatCommandLine({ ...meant, listed })}${isPiped ? ` < ${NO_INPUT}` : ''}`
        : `cat ${listed.map(quoteWord).join(' ')} | ${formatCommandLine(meant)}`;
    const advice = isOneList ? `To run it for each listed item: ${line}` : SEVERAL_LISTS_HINT;
    return {
      words: typed,
      notice: `warning: the command gets ${typed[at]!} as text, because ${reason}. ${advice}`,
      ...(hasItems && {
        listAdvice: `To use the items after ${LIST_MARK}, add \`< ${NO_INPUT}\`.`,
      }),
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
