/** Finds the placeholders in the arguments of `skein exec`. */
import {
  placeholderVariables,
  variablesOfItem,
  type ExecItem,
} from '../../../core/lib/paths/exec-item.ts';

/** `${#}` and the like belong to the shell. */
export const PLACEHOLDER = /(\{\.?\}|(?<!\$)\{(?:\/[./]?|#)\})/;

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

/** Returns the environment variable that holds the value of a placeholder. */
export function variableOf(placeholder: string): keyof ReturnType<typeof variablesOfItem> {
  return placeholderVariables[placeholder as keyof typeof placeholderVariables];
}

/** Replaces the placeholders in a text with the item's values. */
export function expandPlaceholders(text: string, item: ExecItem): string {
  const variables = variablesOfItem(item);
  return text
    .split(PLACEHOLDER)
    .map((piece, at) => (at % 2 === 0 ? piece : variables[variableOf(piece)]))
    .join('');
}

/** Returns a warning if the command has a placeholder that only GNU parallel replaces. */
export function foreignPlaceholderWarning(words: readonly string[]): string | undefined {
  const foreign = FOREIGN_PLACEHOLDER.exec(words.join(' '))?.[0];
  return (
    foreign &&
    `skein: warning: ${foreign} is a placeholder of GNU parallel, but the command gets it as text. \`skein exec\` replaces only ${Object.keys(placeholderVariables).join(' ')}`
  );
}

/** Returns a warning if the command lists its items as GNU parallel does, and is not that program. */
export function argumentListWarning(words: readonly string[]): string | undefined {
  const at = words.findIndex((word) => /^:{3,4}\+?$/.test(word));
  if (at === -1 || words.slice(0, at).some((word) => /\bparallel$/.test(word))) return undefined;
  return `skein: warning: ${words[at]!} lists items in GNU parallel, but the command gets it as text. \`skein exec\` reads items from standard input, as in: printf '%s\\n' a b | skein exec -- COMMAND {}`;
}
