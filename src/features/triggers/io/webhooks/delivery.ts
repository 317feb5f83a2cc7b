/** The HTTP request of a webhook delivery. */
import type { IncomingHttpHeaders } from 'node:http';

export interface Delivery {
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
  /** The sender's address. It is absent for the Unix socket. */
  readonly address?: string | undefined;
}

export function headerOf({ headers }: Delivery, name: string): string {
  return String(headers[name] ?? '');
}

export function giteaHeaderOf(delivery: Delivery, name: string): string {
  return headerOf(delivery, `x-forgejo-${name}`) || headerOf(delivery, `x-gitea-${name}`);
}

/** Returns the body, or its form field `payload`, in which GitHub and Gitea can send the JSON. */
export function payloadOf(delivery: Delivery): Uint8Array {
  const { body } = delivery;
  const decoder = new TextDecoder();
  const isForm =
    headerOf(delivery, 'content-type').startsWith('application/x-www-form-urlencoded') &&
    decoder.decode(body.subarray(0, 'payload='.length)) === 'payload=';
  return isForm ? Buffer.from(new URLSearchParams(decoder.decode(body)).get('payload')!) : body;
}
