/** Finds the webhook that a delivery is for, without telling strangers which triggers exist. */
import { randomBytes } from 'node:crypto';
import { isSkeinError, SkeinError } from '../../../../errors.ts';
import type { Forge } from '../../../../records/automation/repository.ts';
import type { WebhookSettings } from '../../../../records/automation/webhook.ts';
import type { TriggerApi, TriggerView } from '../../../../runtime/api.ts';
import type { SecretReader } from '../../../../runtime/secrets/trigger-secrets.ts';
import type { Delivery } from './delivery.ts';
import { DELIVERY_AGE_MS_MAX } from './limits.ts';
import { verify } from './signatures.ts';

export interface AuthenticateInit {
  readonly triggers: TriggerApi;
  /** @throws SkeinError SECRET_UNAVAILABLE */
  readonly secretOf: SecretReader;
  /** Receives a problem that only the node's operator may see. */
  readonly onProblem: (message: string) => void;
  /** Receives the verdict on a signature that was checked against the trigger's own secret. */
  readonly onVerdict: (trigger: TriggerView, isValid: boolean) => void;
}

/** The webhook of a followed repository. */
interface RepositoryHook extends Pick<WebhookSettings, 'provider' | 'secret'> {
  readonly forge: Forge;
}

export interface Authenticated<Settings = WebhookSettings | RepositoryHook> {
  readonly trigger: TriggerView;
  readonly settings: Settings;
  /** Identifies the delivery and its redeliveries. */
  readonly id: string;
  /** Whether `id` comes from an ID that the sender has given, and not from the body. */
  readonly hasOwnId: boolean;
  /** The sender's address, for the audit log. */
  readonly address: string;
}

/** @throws SkeinError UNAUTHORISED, or an error of the cluster such as NO_LEADER */
export async function authenticate(
  { triggers, secretOf, onProblem, onVerdict }: AuthenticateInit,
  name: string,
  delivery: Delivery,
  receivedAtMs: number,
): Promise<Authenticated> {
  const trigger = await triggers.get(name).catch((error: unknown) => {
    if (!isSkeinError(error, 'REQUEST_INVALID')) throw error;
    if (error.data['status'] !== 404) onProblem(error.message);
    return undefined;
  });
  const settings = trigger && webhookOf(trigger);
  // An unknown name goes through the same steps, so that it takes about as long.
  const secret = await secretOf(settings?.secret ?? '', trigger).catch((error: unknown) => {
    if (!isSkeinError(error, 'SECRET_UNAVAILABLE')) throw error;
    if (settings !== undefined) onProblem(`trigger ${name}: ${error.message}`);
    return undefined;
  });
  const key = secret ?? randomBytes(32).toString('base64');
  const verdict = verify(settings?.provider ?? 'github', key, delivery, receivedAtMs);
  if (trigger !== undefined && settings !== undefined && secret !== undefined)
    onVerdict(trigger, verdict.type === 'valid');
  if (trigger === undefined || settings === undefined || verdict.type === 'invalid')
    throw notAuthenticated();
  if (verdict.type === 'valid') {
    const { id, hasOwnId } = verdict;
    return { trigger, settings, id, hasOwnId, address: delivery.address ?? 'local' };
  }
  throw new SkeinError(
    'UNAUTHORISED',
    `The timestamp of the delivery is more than ${DELIVERY_AGE_MS_MAX / 60_000} minutes from this node's time`,
    { hint: 'Sign it again, and check the clocks of the sender and the node.' },
  );
}

function webhookOf({ on }: TriggerView): Authenticated['settings'] | undefined {
  if (on.repository === undefined) return on.webhook;
  const { forge, webhookSecret: secret } = on.repository;
  return forge && secret !== '' ? { provider: forge.kind, secret, forge } : undefined;
}

export function notAuthenticated(): SkeinError {
  return new SkeinError('UNAUTHORISED', 'There is no such webhook, or the signature is not valid', {
    hint: 'Compare the name, the provider and the secret with `skein trigger view` and `skein secret list`.',
  });
}
