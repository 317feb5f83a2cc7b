/** Notices a pipeline that is run by hand, although its `on` has not been registered. */
import { shellQuoteFile } from '../../core/text/shell-quote.ts';
import { isSkeinError } from '../../errors.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import type { Client } from '../../client/client.ts';

/** Only this many triggers are read to find one that was added under another name. */
const TRIGGERS_READ_MAX = 20;

export async function unregisteredNote(
  client: Client,
  { name, on }: Pipeline,
  file: string,
): Promise<string | undefined> {
  if (on === undefined) return undefined;
  const key =
    on.schedule.length > 0
      ? 'schedule'
      : (['files', 'webhook'] as const).find((each) => on[each] !== undefined);
  if (key === undefined || (await mayBeRegistered(client, name))) return undefined;
  const command = `skein trigger add ${file === '-' ? 'FILE' : shellQuoteFile(file)}`;
  return `note: this runs the pipeline once. \`on.${key}\` starts no runs until you register it: ${command}`;
}

async function mayBeRegistered(client: Client, pipeline: string): Promise<boolean> {
  try {
    const { triggers } = await client.call('GET /api/v1/triggers');
    if (triggers.some(({ name }) => name === pipeline)) return true;
    for (const { id } of triggers.slice(0, TRIGGERS_READ_MAX)) {
      const trigger = await client.call('GET /api/v1/triggers/{trigger}', { trigger: id });
      if (trigger.pipeline === pipeline) return true;
    }
    return false;
  } catch (error) {
    // A note must not prevent the run.
    if (isSkeinError(error)) return true;
    throw error;
  }
}
