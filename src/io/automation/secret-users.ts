/** Finds the triggers that depend on a secret. */
import { isSkeinError } from '../../errors.ts';
import { SECRET_REFERENCE } from '../../records/automation/notifications.ts';
import type { TriggerApi, TriggerView } from '../../runtime/api.ts';

/** Returns the names of the triggers that use the secret, sorted. */
export async function triggersUsing(triggers: TriggerApi, secret: string): Promise<string[]> {
  const names = new Set<string>();
  for (const { id } of await triggers.list()) {
    const trigger = await triggers.get(id).catch((error: unknown) => {
      // The trigger was removed after it was listed.
      if (isSkeinError(error, 'REQUEST_INVALID')) return undefined;
      throw error;
    });
    if (trigger !== undefined && uses(trigger, secret)) names.add(trigger.name);
  }
  return [...names];
}

function uses({ on, sourceSecret, spec }: TriggerView, secret: string): boolean {
  const references = (spec.notify ?? []).flatMap(({ url }) => [...url.matchAll(SECRET_REFERENCE)]);
  return (
    on.webhook?.secret === secret ||
    sourceSecret === secret ||
    spec.modules.some(({ secrets }) => secrets?.includes(secret)) ||
    references.some(([, name]) => name === secret)
  );
}
