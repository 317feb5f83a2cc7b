/** Serves webhooks, and nothing else, on a port that can be exposed to the internet or a tunnel. */
import { once } from 'node:events';
import { SkeinError } from '../../../errors.ts';
import type { Observer } from '../../../ports/observer.ts';
import type { WebhookReceiver } from '../io/webhooks/receiver.ts';
import { acceptLongBodies } from '../../../http/routes/blobs.ts';
import { Connections } from '../../../http/server/connections.ts';
import { closeServer, newServer, portOf, shownHost } from '../../../http/server/listen.ts';
import { answerProblems, newApp } from '../../../http/server/server.ts';
import type { CertificateFiles } from '../../../http/tls/certificate-files.ts';
import { acceptTls } from '../../../http/tls/shared-port.ts';
import { serve } from '../../../http/server/route.ts';
import { deliveryBodies, hookOperations } from './hooks.ts';

export interface HookPortInit {
  readonly receiver: WebhookReceiver;
  readonly observer: Observer;
  readonly host: string;
  readonly port: number;
  /** The certificate with which the port also serves HTTPS. */
  readonly certificate: CertificateFiles | undefined;
  /** Deliveries wait until this resolves. */
  readonly started?: Promise<void>;
}

export interface HookPort {
  readonly url: string;
  close(): Promise<void>;
}

/** @throws SkeinError OPTION_INVALID when the address cannot be bound. */
export async function listenForHooks(init: HookPortInit): Promise<HookPort> {
  const { host, port, certificate } = init;
  const app = newApp();
  acceptLongBodies(app);
  answerProblems(app, init.observer, [{ method: 'POST', pattern: /^\/hooks\/[^/]+$/ }]);
  serve(app, hookOperations, { webhooks: init.receiver, deliveries: deliveryBodies() });
  await app.ready();
  const server = newServer(app, init.started);
  const connections = new Connections();
  const closeHandshakes =
    certificate &&
    acceptTls(server, certificate, (secure, tcp) => connections.secured(secure, tcp));
  connections.watch(server);
  await once(server.listen({ host, port }), 'listening').catch((error: Error) => {
    throw new SkeinError(
      'OPTION_INVALID',
      `--hook-port ${port} cannot be used on ${host}: ${error.message}`,
      { option: 'hook-port' },
      { cause: error },
    );
  });
  return {
    url: `${certificate ? 'https' : 'http'}://${shownHost(host)}:${portOf(server)}`,
    async close() {
      const closed = closeServer(server);
      closeHandshakes?.();
      await app.close();
      await closed;
    },
  };
}
