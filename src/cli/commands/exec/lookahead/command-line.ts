/** Writes a changed `skein exec` line that the user can paste into a shell. */
import { shellQuote } from '../../../../core/text/shell-quote.ts';
import { withoutPlaceholders } from '../inputs/placeholders.ts';

/** A longer list after `:::` came from a pattern, which the user will rather type again. */
const LISTED_SHOWN_MAX = 10;

export interface CommandLine {
  /** The options of `skein exec` as typed. */
  readonly options: readonly string[];
  readonly words: readonly string[];
  /** The items after `:::`. */
  readonly listed?: readonly string[] | undefined;
}

export function formatCommandLine({ options, words, listed }: CommandLine): string {
  // A changed command is another request, and another batch.
  const kept = options.filter(
    (option, at) =>
      !/^--(?:request-key(?:=|$)|resume$)/.test(option) && options[at - 1] !== '--request-key',
  );
  const line = ['skein', 'exec', ...kept, '--', ...words].map(quoteWord).join(' ');
  if (listed === undefined) return line;
  // A file's name must not send escape sequences to the terminal.
  const isShown = listed.length <= LISTED_SHOWN_MAX && !/\p{Cc}/u.test(listed.join(''));
  return `${line} ::: ${isShown ? listed.map(shellQuote).join(' ') : '…'}`;
}

export function quoteWord(word: string): string {
  const rest = `_${withoutPlaceholders(word)}`;
  return word !== '' && !word.includes('#') && shellQuote(rest) === rest ? word : shellQuote(word);
}
