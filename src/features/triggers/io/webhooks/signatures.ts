/** Verifies the raw bytes of a webhook delivery. All comparisons take constant time. */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { WebhookProvider } from '../../../../records/automation/webhook.ts';
import { giteaHeaderOf, headerOf, payloadOf, type Delivery } from './delivery.ts';
import { DELIVERY_AGE_MS_MAX } from './limits.ts';

export type Verdict =
  /** `id` is the same for all redeliveries, and cannot be changed without the secret. */
  | { readonly type: 'valid'; readonly id: string; readonly hasOwnId: boolean }
  /** The signature is right, but its timestamp is too far from the node's clock. */
  | { readonly type: 'expired' }
  | { readonly type: 'invalid' };

const invalid: Verdict = { type: 'invalid' };

export function verify(
  provider: WebhookProvider,
  secret: string,
  delivery: Delivery,
  nowMs: number,
): Verdict {
  if (secret === '') return invalid;
  switch (provider) {
    case 'github':
      return verifyBody(
        secret,
        delivery.body,
        headerOf(delivery, 'x-hub-signature-256'),
        'sha256=',
      );
    case 'gitea':
    case 'forgejo':
      // These sign the payload before they encode it as a form.
      return verifyBody(secret, payloadOf(delivery), giteaHeaderOf(delivery, 'signature'), '');
    case 'gitlab':
      return secret.startsWith('whsec_') && headerOf(delivery, 'webhook-signature') !== ''
        ? verifyStandard(secret, delivery, nowMs)
        : verifyToken(secret, delivery);
    case 'standard':
      return verifyStandard(secret, delivery, nowMs);
  }
}

/** These senders do not sign their delivery ID, so the body identifies the delivery. */
function verifyBody(secret: string, body: Uint8Array, given: string, prefix: string): Verdict {
  const expected = prefix + createHmac('sha256', secret).update(body).digest('hex');
  return isSame(given, expected) ? valid(body) : invalid;
}

/** GitLab's secret token is the secret itself, so its sender may also choose the ID. */
function verifyToken(secret: string, delivery: Delivery): Verdict {
  // Node.js decodes headers as Latin-1.
  if (!isSame(Buffer.from(headerOf(delivery, 'x-gitlab-token'), 'latin1'), secret)) return invalid;
  return valid(headerOf(delivery, 'idempotency-key') || delivery.body);
}

/** Standard Webhooks signs the ID, the time and the body, once for each of the sender's keys. */
function verifyStandard(secret: string, delivery: Delivery, nowMs: number): Verdict {
  const id = headerOf(delivery, 'webhook-id');
  const seconds = headerOf(delivery, 'webhook-timestamp');
  const encoded = secret.replace(/^whsec_/, '');
  // Node.js skips characters that are not base64, which could leave a short or empty key.
  if (id === '' || !/^\d{1,15}$/.test(seconds) || !/^[A-Za-z\d+/]{2,}={0,2}$/.test(encoded))
    return invalid;
  const expected = createHmac('sha256', Buffer.from(encoded, 'base64'))
    .update(`${id}.${seconds}.`, 'latin1')
    .update(delivery.body)
    .digest('base64');
  const signatures = headerOf(delivery, 'webhook-signature').split(' ');
  const sized = signatures.filter(({ length }) => length === `v1,${expected}`.length);
  if (!sized.some((given) => isSame(given, `v1,${expected}`))) return invalid;
  return Math.abs(nowMs - Number(seconds) * 1000) > DELIVERY_AGE_MS_MAX
    ? { type: 'expired' }
    : valid(id);
}

/** @param identity The ID that the sender has given the delivery, or else its body. */
function valid(identity: string | Uint8Array): Verdict {
  const id = digestOf(identity).toString('hex', 0, 16);
  return { type: 'valid', id, hasOwnId: typeof identity === 'string' };
}

/** Compares digests, so that the time does not depend on the length of a match either. */
function isSame(given: string | Uint8Array, expected: string): boolean {
  return timingSafeEqual(digestOf(given), digestOf(expected));
}

function digestOf(data: string | Uint8Array): Buffer {
  return createHash('sha256').update(data).digest();
}
