/** Starts the parts of a real node that triggers need. They do no work until a trigger exists. */
import { join } from 'node:path';
import type { ModuleUser } from '../../executor/shared/confinement.ts';
import type { CertificateFiles } from '../../http/tls/certificate-files.ts';
import type { NodeOptions } from '../../options.ts';
import type { CompileTrigger } from '../../ports/trigger-compiler.ts';
import type { NodeRuntime } from '../../runtime/node-runtime.ts';
import type { LocalShares } from '../shares/io/local-shares.ts';
import { listenForHooks } from './http/hook-port.ts';
import { triggerCompiler } from './io/trigger-compiler.ts';
import { Watches } from './io/watch/watches.ts';
import { WebhookReceiver, type ReceiverInit } from './io/webhooks/receiver.ts';
import type { StartChildJob } from '../../ports/task-host.ts';

export interface TriggersInit extends ReceiverInit {
  readonly options: Pick<NodeOptions, 'hookPort' | 'hookHost'>;
  readonly runtime: NodeRuntime;
  readonly dataDir: string;
  readonly shares: LocalShares;
  /** The user who reads watched directories, if modules run as another one. */
  readonly user: ModuleUser | undefined;
  readonly certificate: CertificateFiles | undefined;
  /** Resolves once the runtime has started. */
  readonly started: Promise<void>;
}

export interface Triggers {
  readonly compile: CompileTrigger;
  readonly startChildJob: StartChildJob;
  readonly webhooks: WebhookReceiver;
  /** The URL of the port that serves only webhooks, if there is one. */
  readonly hookUrl: string | undefined;
  close(): Promise<void>;
}

/** @throws SkeinError OPTION_INVALID when the port for webhooks cannot be bound. */
export async function startTriggers(init: TriggersInit): Promise<Triggers> {
  const { runtime, triggers, blobs, observer, node, secretOf, certificate, started } = init;
  const directory = join(init.dataDir, 'watches');
  const watches = new Watches(runtime, triggers, blobs, init.shares, directory, init.user);
  if (runtime.context.init.isRehearsal !== true)
    runtime.onWatchRevision = (revision) => watches.follow(revision);
  const receiver = new WebhookReceiver({ triggers, blobs, observer, node, secretOf });
  const { hookPort: port, hookHost: host = '127.0.0.1' } = init.options;
  const listener =
    port === undefined
      ? undefined
      : await listenForHooks({ receiver, observer, host, port, certificate, started });
  return {
    compile: triggerCompiler(blobs, secretOf),
    // The schemas of the API are loaded only when they are needed.
    startChildJob: async (...request) =>
      (await import('./http/child-jobs.ts')).startChildJob(init, ...request),
    webhooks: receiver,
    hookUrl: listener?.url,
    async close() {
      watches.stop();
      receiver.close();
      await listener?.close();
    },
  };
}
