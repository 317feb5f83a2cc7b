/**
 * Assembles a real node: data directory, keys, transport, disk, executor, runtime and HTTP. All
 * validation happens before the node accepts connections, and everything opened is closed again if
 * a later step fails.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadAverage } from '../executor/capabilities/capabilities.ts';
import { measureHostUsage } from '../executor/capabilities/host-usage.ts';
import { startRepositories } from '../features/repositories/start.ts';
import { startTriggers, type Triggers } from '../features/triggers/start.ts';
import { SubmissionThreads } from '../http/submissions/threads.ts';
import { MISSING_FILES_EVERY_MS, MissingFiles } from '../io/blobs/missing-files.ts';
import { NodeBlobs } from '../io/blobs/node-blobs.ts';
import { auditFile } from '../io/data-dir/audit-file.ts';
import { clonedError } from '../io/key/node-key.ts';
import { KeyRotator } from '../io/key/rotation.ts';
import { secretReader } from '../io/key/secret-reader.ts';
import type { Libp2pTransport } from '../io/libp2p/transport.ts';
import { libraryApi } from '../io/submissions/library-api.ts';
import { submissionStore } from '../io/submissions/store.ts';
import type { NodeOptions } from '../options.ts';
import type { NodeApi } from '../runtime/api.ts';
import { AuditOutbox } from '../runtime/audit/outbox.ts';
import { createNodeApi } from '../runtime/node-api.ts';
import { NodeRuntime } from '../runtime/node-runtime.ts';
import { everyNodeView } from '../runtime/client/views/node-views.ts';
import { ClusterSecrets } from '../runtime/secrets/cluster-secrets.ts';
import { settle, type Basis, type StartExtras } from './basis.ts';
import { createRegistryDiscovery } from './discover.ts';
import { serveHttp, type NodeServices } from './http.ts';
import { joinLines } from './join-lines.ts';
import { openPorts, type Ports } from './ports.ts';
import type { NodeExit, RunningNode } from './running-node.ts';
import { createRuntime, type LatePorts } from './runtime.ts';
import { closeAll, stopper, type Parts } from './shutdown.ts';
import { inSlices } from '../io/in-slices.ts';
import { preload } from '../runtime/member/preload.ts';

const LOAD_EVERY_MS = 2000;

/** @throws SkeinError OPTION_INVALID, DATA_DIR_LOCKED */
export async function startNode(options: NodeOptions, extras: StartExtras): Promise<RunningNode> {
  const opened: Array<() => unknown> = [];
  try {
    return await assemble(options, extras, opened);
  } catch (error) {
    for (const close of opened.toReversed()) await close();
    throw error;
  }
}

async function assemble(
  options: NodeOptions,
  extras: StartExtras,
  opened: Array<() => unknown>,
): Promise<RunningNode> {
  const basis = await settle(options, extras, opened);
  const { dataDir, access, name } = basis;
  const { observer } = extras;
  const exit = Promise.withResolvers<NodeExit>();
  const ports: Ports = await openPorts(
    basis,
    (address) => exit.resolve({ code: 1, error: clonedError(dataDir.path, address) }),
    // No task runs before the services have started.
    (...request) => triggers.startChildJob(...request),
  );
  const { transport, blobStore } = ports;
  await nextTurn();
  const started = Promise.withResolvers<void>();
  const services = await startServices(basis, ports, started.promise, exit.resolve);
  const { runtime, api, blobs, auditOutbox, triggers, repositories } = services;
  await nextTurn();
  const http = access && (await serveHttp(basis, access, transport, services));
  if (http !== undefined) {
    opened.push(() => http.close());
    runtime.context.capabilities = { ...runtime.context.capabilities, httpUrls: http.urls };
  }
  const tracer =
    basis.traces &&
    new (await import('../io/tracing/tracer.ts')).Tracer(basis.traces, runtime, observer);
  await nextTurn();
  extras.beforeJoin?.(services);
  await nextTurn();
  const preloaded = await inSlices((slice) => preload(runtime.context, slice));
  await nextTurn();
  // Set the load before starting, so that the first beacon includes it.
  runtime.setLoad(loadAverage());
  runtime.start(preloaded);
  started.resolve();
  auditOutbox.start();
  tracer?.start();
  const missing = new MissingFiles(blobStore, runtime.blobs, observer);
  runtime.context.poll(MISSING_FILES_EVERY_MS, () => void missing.check());
  watchLoad(runtime, transport, dataDir.path);
  const parts: Parts = { ...services, ...ports, http, tracer, basis };
  if (options.exitWhenIdleMs !== undefined)
    runtime.exitWhenIdle(options.exitWhenIdleMs, (error) => {
      const result = error === undefined ? { code: 0 } : { code: 1, error };
      void closeAll(parts).then(() => exit.resolve(result));
    });
  const closed = exit.promise.then(() => closeAll(parts));
  return {
    api: libraryApi(api, blobs.shares),
    blobs,
    nodeId: basis.identity.nodeId,
    name,
    clusterName: options.clusterName,
    addresses: transport.addresses(),
    joinLines: joinLines(transport, basis),
    httpUrl: http?.url ?? '',
    ...(http?.https === undefined ? {} : { https: http.https }),
    ...(triggers.hookUrl === undefined ? {} : { hookUrl: triggers.hookUrl }),
    httpAccess: access?.shown ?? '',
    ...(http && { loginLink: http.loginLink }),
    socketPath: dataDir.socketPath,
    dataDir: dataDir.path,
    follow: (request) => repositories.follow(request, name),
    stop: stopper(parts, exit.resolve, closed),
    exited: exit.promise,
  };
}

/** Lets timers and sockets be served. `setImmediate` could continue before either. */
function nextTurn(): Promise<void> {
  return sleep(0);
}

/** Creates the runtime, and starts the features and the other services that build on it. */
async function startServices(
  basis: Basis,
  ports: Ports,
  started: Promise<void>,
  exited: (exit: NodeExit) => void,
): Promise<NodeServices> {
  const { options, extras, dataDir, opened } = basis;
  // The runtime calls these only after it has started, and by then their parts exist.
  const latePorts: LatePorts = {
    isDiscovering: () => discovery?.isFirstSearch === true,
    compileTrigger: (trigger, done) => triggers.compile(trigger, done),
    repositories: {
      list: (repository, done) => repositories.port.list(repository, done),
      prepare: (request, done) => repositories.port.prepare(request, done),
    },
  };
  const runtime = createRuntime(basis, ports, latePorts, exited);
  opened.push(() => runtime.stop());
  const discovery = createRegistryDiscovery(basis, ports.transport, runtime);
  void started.then(() => discovery?.start());
  const api = createNodeApi(runtime);
  const rotator = basis.isRehearsal ? undefined : keyRotator(basis, ports, runtime, api);
  opened.push(() => rotator?.stop());
  const blobs = new NodeBlobs(runtime.blobs, ports.blobStore, runtime.housekeeper);
  const shares = basis.shares.connect(runtime, api, blobs);
  const place = submissionStore(api, blobs);
  const submissions = new SubmissionThreads({ place });
  opened.push(() => submissions.close());
  const secrets = new ClusterSecrets(runtime);
  const secretOf = secretReader(runtime);
  const common = { triggers: api.triggers, secretOf, dataDir: dataDir.path };
  const repositories = startRepositories({
    ...common,
    place,
    secrets,
    cluster: {
      nodes: async () => everyNodeView(runtime),
      findTools: (tools) => api.findTools(tools),
    },
    urls: () => ({
      // The first address is the one for this host, so the second suits other people better.
      web: runtime.context.capabilities.httpUrls?.slice(0, 2).at(-1),
      hooks: triggers.hookUrl,
    }),
  });
  runtime.context.onStop(() => repositories.close());
  const triggers: Triggers = await startTriggers({
    ...common,
    options,
    runtime,
    blobs,
    observer: extras.observer,
    node: basis.name,
    shares: basis.shares.local,
    user: basis.confinement.user,
    certificate: basis.certificate,
    started,
  });
  opened.push(() => triggers.close());
  const auditOutbox = new AuditOutbox(runtime, auditFile(dataDir.path));
  const kernel = {
    runtime,
    api,
    blobs,
    place,
    submissions,
    secrets,
    secretOf,
    auditOutbox,
    rotator,
  };
  return { ...kernel, shares, triggers, repositories, started };
}

function keyRotator(
  { key, keyring, access, extras: { observer } }: Basis,
  { transport: { self, keys: channel } }: Ports,
  runtime: NodeRuntime,
  api: NodeApi,
): KeyRotator {
  const demandCell = (): Promise<unknown> => new Promise((done) => runtime.demandCell(done));
  const connectAll = (): Promise<void> =>
    new Promise((resolve) => runtime.context.mesh.connectAll(resolve));
  return new KeyRotator({
    key,
    keyring,
    self,
    channel,
    api,
    demandCell,
    connectAll,
    observer,
    httpToken: access,
  });
}

/**
 * Periodically reports the host's load to the runtime, and updates whether the transport is looking
 * for a cluster.
 */
function watchLoad(runtime: NodeRuntime, transport: Libp2pTransport, folder: string): void {
  const observe = (): void => {
    measureHostUsage(folder, (room) => runtime.setLoad(loadAverage(), room));
    transport.setSeeking(runtime.cell === '');
  };
  transport.setSeeking(true);
  runtime.context.poll(LOAD_EVERY_MS, observe);
}
