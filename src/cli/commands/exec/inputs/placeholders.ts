/** Finds the placeholders in the arguments of `skein exec`. */
import { placeholderVariables, PLACEHOLDER } from '../../../../core/lib/paths/exec-item.ts';
import { usageError } from '../../../../errors.ts';
import type { ExecFlags } from '../flags.ts';

export {
  expandPlaceholders,
  PLACEHOLDER,
  variableOf,
} from '../../../../core/lib/paths/exec-item.ts';

/**
 * The other placeholders of GNU parallel: positional ones, the slot, Perl expressions, and those of
 * `--plus` without a parameter. A number after `]`, `)` or an escape such as `\d` is taken for part
 * of a regular expression.
 */
const FOREIGN_PLACEHOLDER =
  /(?<!\$)\{(?:(?<![\])]\{|\\\w\{)-?\d+|-?\d+(?:\.|\/[./]?|#|%)|%|##|\/?\.{2,3}|\+(?:\/|\.{1,3})|(?:-?\d+)?=.*?=)\}/s;

export function hasPlaceholder(word: string): boolean {
  return PLACEHOLDER.test(word);
}

export function withoutPlaceholders(text: string): string {
  return text.replaceAll(new RegExp(PLACEHOLDER, 'g'), '');
}

/** Whether the command runs once for each item. */
export function takesItems(words: readonly string[], flags: ExecFlags): boolean {
  if (flags.literal === true) return false;
  return words.some(hasPlaceholder) || flags.null === true || flags.values === true;
}

/**
 * Checks the command for the placeholders that only GNU parallel replaces. A plain number gives only
 * a warning, which is returned, because regular expressions and format strings have `{2}` too.
 * @throws SkeinError OPTION_INVALID
 */
export function checkPlaceholders(words: readonly string[]): string | undefined {
  const foreign = words.join(' ').match(new RegExp(FOREIGN_PLACEHOLDER, 'gs')) ?? [];
  const known = `\`skein exec\` replaces only ${Object.keys(placeholderVariables).join(' ')}`;
  const misspelt = foreign.find((text) => !/^\{-?\d+\}$/.test(text));
  if (misspelt !== undefined)
    throw usageError(
      `${misspelt} is a placeholder of GNU parallel, but ${known}`,
      words.some(hasPlaceholder)
        ? 'To pass it as text, put it into a variable with --env, and read that with --shell.'
        : 'To pass it as text, add --literal.',
    );
  return (
    foreign[0] &&
    `skein: warning: ${foreign[0]} is a placeholder of GNU parallel, but the command gets it as text. ${known}`
  );
}
