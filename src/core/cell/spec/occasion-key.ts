/** Derives the request keys of the runs that triggers start. */
import type { TriggerKind } from '../../../records/automation/trigger.ts';
import { Hasher } from '../../lib/hash.ts';

/** HTTP clients cannot put a slash into a request key, so these keys are never theirs. */
export const OCCASION_KEY_PREFIX = 'trigger/';

/**
 * Returns the request key of an occasion. It leaves out the trigger's version, so runs that two
 * cells made from different versions are duplicates and have the same idempotency keys.
 */
export function occasionKey(id: string, kind: TriggerKind, occasion: string): string {
  const digest = kind === 'schedule' ? occasion : new Hasher().text(occasion).hex();
  return `${OCCASION_KEY_PREFIX}${id}/${kind}/${digest}`;
}
