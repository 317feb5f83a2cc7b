/** Stops a real node, and closes its parts in a safe order. */
import type { ProcessExecutor } from '../executor/node/executor.ts';
import type { HttpListener } from '../http/server/listen.ts';
import type { NodeRuntime } from '../runtime/node-runtime.ts';
import type { DirectoryBlobStore } from '../io/blobs/directory-store.ts';
import type { AddressFile } from '../io/data-dir/address-file.ts';
import type { DirectoryDisk } from '../io/disk/disk.ts';
import type { KeyRotator } from '../io/key/rotation.ts';
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import type { Basis } from './basis.ts';
import { releaseDataDir } from './release-data-dir.ts';
import type { NodeExit, StopMode } from './running-node.ts';
import type { SubmissionThreads } from '../http/submissions/threads.ts';
import type { Tracer } from '../io/tracing/tracer.ts';
import type { Triggers } from '../features/triggers/start.ts';

export interface Parts {
  readonly runtime: NodeRuntime;
  readonly transport: Libp2pTransport;
  readonly executor: ProcessExecutor;
  readonly blobStore: DirectoryBlobStore;
  readonly disk: DirectoryDisk;
  readonly addressStore: AddressFile | undefined;
  readonly http: HttpListener | undefined;
  readonly triggers: Triggers;
  readonly submissions: SubmissionThreads;
  readonly rotator: KeyRotator | undefined;
  readonly tracer: Tracer | undefined;
  readonly basis: Basis;
}

/**
 * Creates the `stop` method.
 * @param closed Resolves when the node has stopped for any reason; every call to `stop` waits for
 * it.
 */
export function stopper(
  parts: Parts,
  exited: (exit: NodeExit) => void,
  closed: Promise<void>,
): (mode: StopMode) => Promise<void> {
  let asked: StopMode | undefined;
  return async (mode) => {
    if (asked === undefined || (asked === 'drain' && mode === 'now')) {
      asked = mode;
      const close = (): void => void closeAll(parts).then(() => exited({ code: 0 }));
      // A private node has nobody to notify, and needs to leave only to end its modules.
      if (parts.basis.extras.isPrivate === true && parts.runtime.worker.idle) close();
      else parts.runtime.leave(mode === 'now', close);
    }
    await closed;
  };
}

const closing = new WeakMap<Parts, Promise<void>>();

/**
 * Shuts down all parts of the node. HTTP is closed first, so that no request reaches a stopped
 * node. The data directory's lock is released last.
 */
export function closeAll(parts: Parts): Promise<void> {
  let under = closing.get(parts);
  if (under === undefined) {
    under = (async () => {
      const tracesSent = parts.tracer?.stop();
      parts.submissions.close();
      await parts.triggers.close();
      await parts.http?.close();
      parts.rotator?.stop();
      parts.runtime.stop();
      await parts.transport.stopped();
      await new Promise<void>((resolve) => parts.executor.stop(resolve));
      parts.blobStore.close();
      // The next node in this directory must not read a log that is still being written.
      await parts.disk.idle();
      parts.disk.close();
      await parts.addressStore?.idle();
      await releaseDataDir(parts.basis, parts.runtime.isHandedOver);
      await tracesSent;
    })();
    closing.set(parts, under);
  }
  return under;
}
