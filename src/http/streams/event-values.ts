/** Adds output values to events, so that a client needs no request for each module's result. */
import type { NodeApi } from '../../runtime/api.ts';
import { eventText, type Events } from './event-texts.ts';

/** Serialises events. Those of succeeded modules in runs named `runName` get `values`. */
export async function textWithValues(
  api: Pick<NodeApi, 'moduleOf'>,
  events: Events,
  runName: string,
): Promise<Buffer> {
  let text = '';
  for (const event of events) {
    const isWanted =
      event.type === 'module' && event.phase === 'succeeded' && event.runName === runName;
    // The run may have been dropped since the event, which is then sent without values.
    const module = isWanted
      ? await api.moduleOf(event.runId, event.module).catch(() => undefined)
      : undefined;
    text += eventText(event, module?.phase === 'succeeded' ? { values: module.values } : {});
  }
  return Buffer.from(text);
}
