/** Words the command that replaces a trigger's copy of its files. */
import { shellQuote, shellQuoteFile } from './shell-quote.ts';

/**
 * The text ends with a reminder, because adding a trigger again resets the options that are omitted.
 * @param pipeline The name of the trigger's pipeline, if it is known.
 */
export function updateTriggerCommand(trigger: string, pipeline?: string, file = 'FILE'): string {
  const name = trigger === pipeline ? '' : ` --name ${shellQuote(trigger)}`;
  return `skein trigger add ${shellQuoteFile(file)}${name} (repeat its -p and other options)`;
}
