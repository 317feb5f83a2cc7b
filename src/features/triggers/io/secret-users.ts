/** Finds the triggers that depend on a secret. */
import { isSkeinError } from '../../../errors.ts';
import { SECRET_REFERENCE } from '../../../records/automation/notifications.ts';
import type { TriggerApi, TriggerView } from '../../../runtime/api.ts';
import { secretsOfRepository } from '../../repositories/io/follow-settings.ts';

/** Returns the names of the triggers that use the secret, sorted. */
export async function triggersUsing(triggers: TriggerApi, secret: string): Promise<string[]> {
  return [...((await triggersBySecret(triggers)).get(secret) ?? [])];
}

/** Returns the sorted names of the triggers that use each secret. */
export async function triggersBySecret(
  triggers: TriggerApi,
  options?: Parameters<TriggerApi['list']>[0],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const users = new Map<string, Set<string>>();
  for (const { id } of await triggers.list(options)) {
    const trigger = await triggers.get(id, options).catch((error: unknown) => {
      // The trigger was removed after it was listed.
      if (isSkeinError(error, 'REQUEST_INVALID')) return undefined;
      throw error;
    });
    if (trigger === undefined) continue;
    for (const secret of secretsOf(trigger))
      users.set(secret, (users.get(secret) ?? new Set<string>()).add(trigger.name));
  }
  return users;
}

function secretsOf({ on, sourceSecret, spec }: TriggerView): string[] {
  const references = (spec.notify ?? []).flatMap(({ url }) => [...url.matchAll(SECRET_REFERENCE)]);
  return [
    on.webhook?.secret,
    sourceSecret,
    ...(on.repository ? secretsOfRepository(on.repository) : []),
    ...spec.modules.flatMap(({ secrets }) => secrets ?? []),
    ...references.map(([, name]) => name),
  ].filter((name) => name !== undefined);
}
