/** Words the command that replaces a trigger's copy of its files. */
import { shellQuote, shellQuoteFile } from './shell-quote.ts';

/** The advice for a task's trigger. Without `--all`, the command would add the default export. */
export const REDEPLOY_TASKS = 'repeat your deployment, such as `skein trigger add FILE --all`';

/**
 * The text ends with a reminder, because adding a trigger again resets the options that are omitted.
 * @param pipeline The name of the trigger's pipeline, if it is known.
 */
export function updateTriggerCommand(trigger: string, pipeline?: string, file = 'FILE'): string {
  const name = trigger === pipeline ? '' : ` --name ${shellQuote(trigger)}`;
  return `skein trigger add ${shellQuoteFile(file)}${name} (repeat its -p and other options)`;
}
