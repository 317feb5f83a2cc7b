/** A payment service that honours idempotency keys. Its confirmation mails ignore them. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Payments extends AsyncDisposable {
  readonly url: string;
  /** The order of each charge. */
  readonly charges: readonly string[];
  /** The order of each mail. */
  readonly confirmations: readonly string[];
}

export async function startPayments(): Promise<Payments> {
  const charges: string[] = [];
  const confirmations: string[] = [];
  const keys = new Set<unknown>();
  const server = createServer(({ url, headers }, response) => {
    const [, action, order] = url!.split('/');
    if (action === 'confirm') confirmations.push(order!);
    else if (!keys.has(headers['idempotency-key'])) charges.push(order!);
    keys.add(headers['idempotency-key']);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    charges,
    confirmations,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
    },
  };
}
