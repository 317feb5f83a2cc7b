/** Creates the runtime of a real node, with the ports of the kernel and of the features. */
import { findGpusAgain } from '../executor/capabilities/gpus/find-again.ts';
import { PathToolFinder } from '../executor/capabilities/tool-finder.ts';
import { cacheKeysWith } from '../executor/node/cache-keys.ts';
import { imageNamesWith } from '../executor/node/image-names.ts';
import { packageRequestWith } from '../executor/node/package-request.ts';
import { startImages } from '../features/images/start.ts';
import { startNotifications } from '../features/notifications/start.ts';
import { startPackages } from '../features/packages/start.ts';
import { zstdCompressor } from '../io/blobs/zstd.ts';
import { fenceCommand } from '../io/fence-command.ts';
import { newKeyOf } from '../io/key/new-key.ts';
import { KeyringSealer } from '../io/key/sealer.ts';
import { realRandom } from '../io/random.ts';
import { evaluateCondition } from '../pipeline/expressions/condition.ts';
import { evaluateEnv } from '../pipeline/expressions/expressions.ts';
import type { Repositories } from '../ports/repositories.ts';
import type { CompileTrigger } from '../ports/trigger-compiler.ts';
import { NodeRuntime } from '../runtime/node-runtime.ts';
import { COMMIT, VERSION } from '../version.ts';
import type { Basis } from './basis.ts';
import type { Ports } from './ports.ts';
import type { NodeExit } from './running-node.ts';
import { withRowChecks } from '../pipeline/tables/text-cells/written-rows.ts';

/** The ports of the parts that need the runtime, and so start after it has been created. */
export interface LatePorts {
  readonly compileTrigger: CompileTrigger;
  readonly repositories: Repositories;
  readonly isDiscovering: () => boolean;
}

/** @param exited Called when the node has to stop by itself. */
export function createRuntime(
  {
    options,
    extras: { observer },
    keyring,
    dataDir,
    name,
    clock,
    troubles,
    capabilities,
    elastic,
    confinement,
    nice,
    isRehearsal,
    workDir,
    shares,
  }: Basis,
  { transport, blobStore, executor, disk, addressStore }: Ports,
  { compileTrigger, repositories, isDiscovering }: LatePorts,
  exited: (exit: NodeExit) => void,
): NodeRuntime {
  // After a disk failure, the node must not acknowledge any more writes. Stop the runtime
  // immediately, and clean up afterwards.
  const fatal = (error: Error): void => {
    runtime.stop();
    exited({ code: 1, error });
  };
  const images = startImages(blobStore, nice);
  const { user } = confinement;
  const overlays = options.packageOverlays ?? 'auto';
  const packages = startPackages({ workDir, env: process.env, user, nice, overlays, observer });
  const notifications = startNotifications(options);
  const runtime: NodeRuntime = new NodeRuntime({
    ports: {
      evaluateCondition: withRowChecks(evaluateCondition),
      compileTrigger,
      repositories,
      evaluateCacheKeys: cacheKeysWith(evaluateEnv, name),
      imageNames: imageNamesWith(evaluateEnv, name),
      packageRequest: packageRequestWith(evaluateEnv, name),
      clock,
      random: realRandom(),
      disk,
      transport,
      addressStore,
      executor,
      blobs: blobStore,
      imageEngine: images.port,
      packages: packages.port,
      shares: shares.local,
      sealer: new KeyringSealer(keyring),
      ...(!keyring.isConfirmed && { newKey: newKeyOf(keyring, observer) }),
      isRejectedBy: (node) => transport.isRejectedBy(node),
      isDiscovering,
      isLockedOut: () => transport.isLockedOut(),
      neighbours: () => transport.neighbours(),
      leftOutAt: (node) => keyring.leftOutAt(node),
      compressor: zstdCompressor(),
      ...(!isRehearsal && { notifier: notifications.port }),
      ...(elastic && { sendWakePacket: elastic.sendWakePacket }),
      findGpus: findGpusAgain,
      toolFinder: new PathToolFinder({
        path: () => process.env['PATH'] ?? '',
        named: options.tools,
        now: () => clock.now(),
        confinement,
      }),
      ...(options.fence === '' ? {} : { ensureOff: fenceCommand(options.fence) }),
      observer,
      fatal,
    },
    name,
    clusterName: options.clusterName,
    dataDir: dataDir.path,
    version: VERSION,
    commit: COMMIT,
    capabilities,
    vote: options.vote && options.exitWhenIdleMs === undefined,
    roaming: options.roaming === true,
    takeover: options.takeover,
    isRehearsal,
    ...notifications.settings,
    ...(elastic?.settings && { elastic: elastic.settings }),
    timing: options.timing,
    storage: { savesMemory: options.slots === 0 },
    troubles,
    blobBytesPerSecond: options.blobBytesPerSecond,
    blobRetentionMs: options.blobRetentionMs,
    blobQuota: options.blobQuota,
    cacheQuotaBytes: options.cacheQuotaBytes,
  });
  for (const feature of [images, packages, shares]) runtime.context.onStop(() => feature.close());
  return runtime;
}
