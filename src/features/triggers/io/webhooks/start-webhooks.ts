/** Assembles a node's handling of webhooks. It does no work until a delivery arrives. */
import { SkeinError } from '../../../../errors.ts';
import type { NodeOptions } from '../../../../options.ts';
import type { NodeRuntime } from '../../../../runtime/node-runtime.ts';
import { readSecret } from '../../../../runtime/secrets/open-secret.ts';
import type { SecretReader } from '../../../../runtime/secrets/trigger-secrets.ts';
import { listenForHooks } from '../../http/hook-port.ts';
import type { CertificateFiles } from '../../../../http/tls/certificate-files.ts';
import { WebhookReceiver, type ReceiverInit } from './receiver.ts';

export interface Webhooks {
  readonly receiver: WebhookReceiver;
  /** The URL of the port that serves only webhooks, if there is one. */
  readonly url: string | undefined;
  close(): Promise<void>;
}

/** @throws SkeinError OPTION_INVALID when the port cannot be bound. */
export async function startWebhooks(
  init: ReceiverInit,
  { hookPort: port, hookHost: host = '127.0.0.1' }: NodeOptions,
  certificate: CertificateFiles | undefined,
): Promise<Webhooks> {
  const receiver = new WebhookReceiver(init);
  const listener =
    port === undefined
      ? undefined
      : await listenForHooks({ receiver, observer: init.observer, host, port, certificate });
  return {
    receiver,
    url: listener?.url,
    async close() {
      receiver.close();
      await listener?.close();
    },
  };
}

/** Returns a function that reads the current value of a secret through this node. */
export function secretReader(runtime: NodeRuntime): SecretReader {
  return (name, trigger = { name: '', id: '', version: '' }) =>
    new Promise((resolve, reject) =>
      readSecret(runtime, name, trigger, (result) =>
        result instanceof SkeinError ? reject(result) : resolve(result.value),
      ),
    );
}
