/** Loads a stored trigger into the form, and saves the form as a trigger. */
import type { TriggerJson } from '../../features/triggers/http/trigger-views.ts';
import type { CompiledTriggerJson } from '../../features/triggers/http/triggers.ts';
import { ApiError, call, get } from '../api/api.ts';
import type { Submission } from '../api/submit.ts';
import { change } from '../api/writes.tsx';
import { settingsOf } from './history.tsx';

export async function loadTrigger(key: string): Promise<{ trigger: TriggerJson; text: string }> {
  // The version is read first, so that an update between the two requests is noticed on saving.
  const trigger = await get('triggers/{trigger}', { trigger: key });
  const { text, authored } = await get('triggers/{trigger}/pipeline', { trigger: trigger.id });
  if (authored?.editable === true) return { trigger, text: authored.text };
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
  const compiled = await call('POST', 'triggers:compile', { body: submission });
  const target = edited ? updateOf(edited, compiled) : { expectedVersion: null };
  try {
    return await change('POST', 'triggers', { body: { ...compiled, ...target, name } });
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 'TRIGGER_CHANGED') throw error;
    const advice = edited
      ? 'Copy your changes and reload the page.'
      : 'Edit it, or choose another name.';
    throw new Error(`The ${error.message}. ${advice}`, { cause: error });
  }
}

/** Returns the fields that make a request an update of `edited`. */
function updateOf(edited: TriggerJson, { on }: CompiledTriggerJson) {
  // Without this, the node that serves this page would take over watching the directory.
  const node = settingsOf(edited).files?.node ?? '';
  const watched = on?.files?.labels.length === 0 && { on: { ...on, files: { ...on.files, node } } };
  const { path, project } = edited;
  return {
    ...watched,
    ...(path && { path }),
    ...(project && { project }),
    id: edited.id,
    expectedVersion: edited.version,
  };
}
