/** Finds the items that follow `:::` in the arguments of `skein exec`, as in GNU parallel. */
import { usageError } from '../../../errors.ts';
import type { ExecFlags } from './flags.ts';
import { checkItemLimits } from './items.ts';
import { takesItems } from './placeholders.ts';

const LIST_MARK = ':::';
/** GNU parallel also has `::::` for a file of items, and `+` to link two lists. */
const ANY_MARK = /^:{3,4}\+?$/;
const EXAMPLE = 'skein exec gzip {} ::: a b';

interface Circumstances {
  /** Whether the user typed `--` before the command. */
  readonly hasSeparator: boolean;
  readonly isPiped: boolean;
}

interface SplitArguments {
  readonly words: readonly string[];
  /** It is absent if the arguments have no list. */
  readonly listed?: string[];
  readonly notice?: string;
}

/**
 * Separates the command from its list. `:::` stays an argument of a command that runs once, and of
 * one after `--` whose items are piped in, because scripts rely on that.
 * @throws SkeinError OPTION_INVALID, LIMIT_EXCEEDED
 */
export function splitArguments(
  typed: readonly string[],
  flags: ExecFlags,
  { hasSeparator, isPiped }: Circumstances,
): SplitArguments {
  const at = typed.findIndex((word) => ANY_MARK.test(word));
  const words = typed.slice(0, at);
  const runsParallel = words.some((word) => /\bparallel$/.test(word));
  if (at < 1 || runsParallel || flags.literal === true) return { words: typed };

  const asText = (remedy: string): SplitArguments => ({
    words: typed,
    notice: `warning: the command gets ${typed[at]!} as text. To list items, ${remedy}, as in: ${EXAMPLE}`,
  });
  if (!takesItems(words, flags)) return asText('write {} where each one belongs');
  if (hasSeparator && isPiped) return asText('omit the --');

  const listed = typed.slice(at + 1);
  if (typed[at] !== LIST_MARK || listed.some((word) => ANY_MARK.test(word)))
    throw usageError(
      '`skein exec` takes only one list of items, after :::',
      'Read a file of items with `< FILE`. For the combinations of several lists, use a pipeline with `matrix`.',
    );
  if (flags.stdin === true)
    throw usageError(
      '--stdin cannot be used with a list of items',
      'Send a file with --in instead.',
    );
  checkItemLimits(listed);
  if (!hasSeparator) return { words, listed };
  const notice =
    'hint: in a script, omit the --. After it, ::: is text if standard input is a pipe';
  return { words, listed, notice };
}
