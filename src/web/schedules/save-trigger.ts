/** Loads a stored trigger into the form, and saves the form as a trigger. */
import type { TriggerJson, TriggerListJson } from '../../io/http/automation/trigger-views.ts';
import type {
  CompiledTriggerJson,
  TriggerPipelineJson,
} from '../../io/http/automation/triggers.ts';
import { apiFetch, apiPost } from '../api/api.ts';
import { change } from '../api/resources.tsx';
import type { Submission } from '../api/submit.ts';
import { settingsOf } from './history.tsx';

async function read<Json>(path: string): Promise<Json> {
  return (await apiFetch(path)).json() as Promise<Json>;
}

export async function loadTrigger(key: string): Promise<{ trigger: TriggerJson; text: string }> {
  // The version is read first, so that an update between the two requests is noticed on saving.
  const trigger = await read<TriggerJson>(`triggers/${encodeURIComponent(key)}`);
  const { text } = await read<TriggerPipelineJson>(
    `triggers/${encodeURIComponent(trigger.id)}/pipeline`,
  );
  if (text !== null) return { trigger, text };
  throw new Error('Its pipeline file was not stored. To change it, run `skein trigger add` again.');
}

/**
 * @param edited The trigger as it was when the form opened, or undefined for a new one.
 * @throws Error if saving would overwrite a trigger or an update that the user has not seen.
 */
export async function saveTrigger(
  name: string,
  submission: Submission,
  edited: TriggerJson | undefined,
): Promise<TriggerJson> {
  const compiled = (await apiPost('triggers:compile', submission)) as CompiledTriggerJson;
  const { triggers } = await read<TriggerListJson>('triggers');
  if (edited === undefined) {
    if (triggers.some((trigger) => trigger.name === name))
      throw new Error(`${name} already exists. Edit it, or choose another name.`);
    return change('POST', 'triggers', { ...compiled, name });
  }
  const current = triggers.find(({ id }) => id === edited.id);
  if (current?.version !== edited.version)
    throw new Error(
      `${name} was ${current ? `changed by ${current.updatedBy}` : 'removed'} after you opened it. Copy your changes and reload the page.`,
    );
  // Without this, the node that serves this page would take over watching the folder.
  const node = settingsOf(edited).files?.node ?? '';
  const { on } = compiled;
  const watched = on?.files?.labels.length === 0 && { on: { ...on, files: { ...on.files, node } } };
  return change('POST', 'triggers', { ...compiled, ...watched, name, id: edited.id });
}
