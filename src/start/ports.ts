/** Opens the parts of a node that access the network, the disk and other processes. */
import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { launchersAllowed } from '../executor/capabilities/slots.ts';
import { executorFileStore } from '../executor/node/executor-file-store.ts';
import { createExecutor, type ProcessExecutor } from '../executor/node/executor.ts';
import { DirectoryBlobStore } from '../io/blobs/directory-store.ts';
import { AddressFile } from '../io/data-dir/address-file.ts';
import { DirectoryDisk } from '../io/disk/disk.ts';
import { CLUSTER_KEY_BYTES, formatKey, pskOf } from '../io/key/cluster-key.ts';
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import { openLogDirectory } from '../io/log-directory/directories.ts';
import { describeUnsetOutputs } from '../pipeline/check/unset-values.ts';
import { evaluateEnv } from '../pipeline/expressions/expressions.ts';
import { VERSION } from '../version.ts';
import type { Basis } from './basis.ts';
import type { StartChildJob } from '../ports/task-host.ts';
import { checkWrittenRow } from '../pipeline/tables/text-cells/written-rows.ts';

/**
 * The maximum number of pooled processes for TypeScript modules. A host with more cores gets one
 * process per core.
 */
const POOLED_MAX = 64;

export interface Ports {
  readonly transport: Libp2pTransport;
  readonly blobStore: DirectoryBlobStore;
  readonly executor: ProcessExecutor;
  readonly disk: DirectoryDisk;
  /** It is undefined in a rehearsal and on a private node, which must dial nobody. */
  readonly addressStore: AddressFile | undefined;
}

/** @param onClone Called with the address of another node that has this node's ID. */
export async function openPorts(
  {
    options,
    extras: { observer, modules: registered = {}, earlySearch, createTransport, isPrivate },
    key,
    keyring,
    dataDir,
    identity: { privateKey, nodeId },
    name,
    clock,
    slots,
    traces,
    isRehearsal,
    confinement,
    nice,
    cgroups,
    fixedPath,
    workDir,
    opened,
    troubles,
  }: Basis,
  onClone: (address: string) => void,
  startChildJob: StartChildJob,
): Promise<Ports> {
  const transport = await createTransport({
    privateKey,
    // A rehearsal needs the real key for its secrets, so its network gets one that nobody has.
    psk: isRehearsal ? pskOf(formatKey(randomBytes(CLUSTER_KEY_BYTES))) : key.psk,
    clusterName: options.clusterName,
    bootId: randomBytes(8).toString('hex'),
    version: VERSION,
    listen: {
      ...options.p2pPort,
      webSocket: options.transport === 'websocket',
      ...(options.p2pHost.length === 0 ? {} : { hosts: options.p2pHost }),
    },
    blobStream: process.env['SKEIN_BLOB_STREAM'] !== 'off',
    bootstrap: options.bootstrap,
    conditions: troubles,
    mdns: options.mdns,
    earlySearch,
    announce: options.announce,
    onClone,
    observer,
    clock,
  });
  opened.push(() => transport.stop());
  const blobStore = new DirectoryBlobStore(join(dataDir.path, 'blobs'));
  blobStore.onStray = (file) =>
    observer.notify({
      level: 'warn',
      event: 'blob-stray',
      message: `ignoring ${file}: it is in the blob directory but is not a complete blob`,
    });
  opened.push(() => blobStore.close());
  const executor = createExecutor({
    workDir,
    nodeName: name,
    nodeId,
    observer,
    clock,
    registered,
    startChildJob,
    confinement,
    nice,
    cgroups,
    fixedPath,
    evaluate: evaluateEnv,
    remarkOn: describeUnsetOutputs,
    checkRow: checkWrittenRow,
    withRows: async (...given) =>
      (await import('../pipeline/tables/output-rows.ts')).withOutputRows(...given),
    traceRatio: traces?.ratio,
    files: executorFileStore(blobStore, { crossesMounts: dirname(workDir) !== dataDir.path }),
    maxPooled: pooledMax(slots),
    maxPooledWithFreeMemory: POOLED_MAX,
    maxLaunchers: launchersAllowed(slots),
  });
  opened.push(() => new Promise<void>((resolve) => executor.stop(resolve)));
  await executor.warmUp();
  // A private node exists for one command, whose supervisor can start beside the rest of the node.
  if (isPrivate === true) executor.expectWork();
  const disk = new DirectoryDisk(openLogDirectory(dataDir.path));
  const isAlone = isRehearsal || isPrivate === true;
  const addressStore = isAlone
    ? undefined
    : new AddressFile(keyring, options.clusterName, observer);
  return { transport, blobStore, executor, disk, addressStore };
}

/**
 * Returns the size of the process pool for TypeScript modules. Ideally there is one process per
 * slot, because functions often wait rather than compute. Each process costs memory, though, so the
 * pool is capped.
 */
function pooledMax(slots: number): number {
  return Math.max(availableParallelism(), Math.min(slots, POOLED_MAX));
}
