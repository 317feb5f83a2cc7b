/** Finds the placeholders in the arguments of `skein exec`. */
import { placeholderVariables, PLACEHOLDER } from '../../../../core/lib/paths/exec-item.ts';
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

/** Returns a warning if the command has a placeholder that only GNU parallel replaces. */
export function foreignPlaceholderWarning(words: readonly string[]): string | undefined {
  const foreign = FOREIGN_PLACEHOLDER.exec(words.join(' '))?.[0];
  return (
    foreign &&
    `skein: warning: ${foreign} is a placeholder of GNU parallel, but the command gets it as text. \`skein exec\` replaces only ${Object.keys(placeholderVariables).join(' ')}`
  );
}
