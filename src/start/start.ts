/**
 * Assembles a real node: data directory, keys, transport, disk, executor, runtime and HTTP. All
 * validation happens before the node accepts connections, and everything opened is closed again if
 * a later step fails.
 */
import { availableParallelism, hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { randomBytes } from 'node:crypto';
import { NODE_TOOL, nodeToolVersion, ON_BACKLOG_TOOL } from '../core/cell/spec/builtin-tools.ts';
import { supports } from '../core/cell/spec/level.ts';
import type { Capabilities } from '../core/cell/spec/types.ts';
import type { NodeOptions } from '../options.ts';
import { evaluateCondition } from '../pipeline/expressions/condition.ts';
import { describeUnsetOutputs } from '../pipeline/check/unset-values.ts';
import { evaluateEnv } from '../pipeline/expressions/expressions.ts';
import type { Clock } from '../ports/clock.ts';
import type { ModuleFunction } from '../ports/module-function.ts';
import type { Observer } from '../ports/observer.ts';
import type { Repositories } from '../ports/repositories.ts';
import type { CompileTrigger } from '../ports/trigger-compiler.ts';
import { AuditOutbox } from '../runtime/audit/outbox.ts';
import { ClusterAccess } from '../runtime/client/cluster-access.ts';
import { createNodeApi } from '../runtime/node-api.ts';
import { NodeRuntime } from '../runtime/node-runtime.ts';
import { NodeConditions } from '../runtime/node-conditions.ts';
import { ClusterSecrets } from '../runtime/secrets/cluster-secrets.ts';
import { follower } from '../features/repositories/io/follow.ts';
import { triggerCompiler } from '../features/triggers/io/trigger-compiler.ts';
import { programName } from '../io/program-name.ts';
import { COMMIT, VERSION } from '../version.ts';
import { loadAverage, probeCapabilities } from '../executor/capabilities/capabilities.ts';
import { realClock } from '../io/clock.ts';
import { measureHostUsage } from '../executor/capabilities/host-usage.ts';
import { offeredResources } from '../io/resources.ts';
import { launchersAllowed, slotsAllowed } from '../executor/capabilities/slots.ts';
import { PathToolFinder } from '../executor/capabilities/tool-finder.ts';
import { auditFile } from '../io/data-dir/audit-file.ts';
import { acquireDataDir, type DataDir } from '../io/data-dir/data-dir.ts';
import { rememberDataDir } from '../io/data-dir/known-dirs.ts';
import { fenceCommand } from '../io/fence-command.ts';
import { DirectoryDisk } from '../io/disk/disk.ts';
import { cacheKeysWith } from '../executor/node/cache-keys.ts';
import { imageNamesWith } from '../executor/node/image-names.ts';
import { packageRequestWith } from '../executor/node/package-request.ts';
import { createExecutor, type ProcessExecutor } from '../executor/node/executor.ts';
import { createBackup } from '../io/backup/create.ts';
import {
  isolated,
  isRehearsalDir,
  REHEARSAL_TEXT,
  rotationRefusal,
} from '../io/backup/rehearsal.ts';
import { DirectoryBlobStore } from '../io/blobs/directory-store.ts';
import { MISSING_FILES_EVERY_MS, MissingFiles } from '../io/blobs/missing-files.ts';
import { NodeBlobs } from '../io/blobs/node-blobs.ts';
import { executorFileStore } from '../executor/node/executor-file-store.ts';
import { zstdCompressor } from '../io/blobs/zstd.ts';
import { httpAccess, type HttpAccess } from '../http/auth/access.ts';
import { realImageEngine } from '../features/images/io/image-engine.ts';
import { openLogDirectory } from '../io/log-directory/directories.ts';
import { listenHttp } from '../http/server/listen.ts';
import type { CertificateFiles } from '../http/tls/certificate-files.ts';
import { loadNodeCertificate } from '../http/tls/node-certificate.ts';
import { chooseKey } from '../io/key/choose-key.ts';
import { CLUSTER_KEY_BYTES, formatKey, pskOf, type ClusterKey } from '../io/key/cluster-key.ts';
import type { Keyring } from '../io/key/keyring.ts';
import { newKeyOf } from '../io/key/new-key.ts';
import { KeyRotator } from '../io/key/rotation.ts';
import { KeyringSealer } from '../io/key/sealer.ts';
import { secretReader, startWebhooks } from '../features/triggers/io/webhooks/start-webhooks.ts';
import { loadHttpToken } from '../io/key/http-token.ts';
import { clonedError, loadNodeKey, type NodeKey } from '../io/key/node-key.ts';
import type { EarlySearch } from '../io/libp2p/discovery/early-search.ts';
import { createLibp2pTransport, type Libp2pTransport } from '../io/libp2p/transport.ts';
import { realNotifier } from '../features/notifications/io/notifier.ts';
import { compileTextWith } from '../io/submissions/compile-text.ts';
import { submissionStore } from '../io/submissions/store.ts';
import { SubmissionThreads } from '../http/submissions/threads.ts';
import { openPackages } from '../features/packages/io/conda-packages.ts';
import { GitRepositories } from '../features/repositories/io/git/git-repositories.ts';
import { realRandom } from '../io/random.ts';
import type { JoinLine, NodeExit, RunningNode, StopMode } from './running-node.ts';
import { traceSettings, type TraceSettings } from '../io/tracing/settings.ts';
import { closeAll, stopper, type Parts } from './shutdown.ts';
import { Watches } from '../features/triggers/io/watch/watches.ts';
import { parseHeartbeatUrl } from '../options/heartbeat-url.ts';
import { trustsLocalUsers } from '../options/isolation.ts';
import { refuseLocalRepositories } from '../pipeline/git/local-repositories.ts';
import { parseStallTarget } from '../options/stall-target.ts';
import { elasticInit } from '../features/elastic/io/elastic-init.ts';
import { sendWakePacket } from '../features/elastic/io/wake-on-lan.ts';
import type { ElasticInit } from '../ports/elastic.ts';
import { GPU_PROBE } from '../core/plan/explain/probe-failures.ts';
import type { Confinement } from '../executor/shared/confinement.ts';
import type { CgroupTree } from '../executor/shared/messages.ts';
import { cgroupsOf, confinementOf } from '../executor/isolation/confinement.ts';
import { prepareWorkDir } from '../executor/isolation/work-dir.ts';
import { libraryApi } from '../io/submissions/library-api.ts';
import { parseShare, sharesByName } from '../options/shares.ts';
import { advertiseShares } from '../features/shares/io/advertise.ts';
import { ClusterShares } from '../features/shares/io/cluster-shares.ts';
import { LocalShares } from '../features/shares/io/local-shares.ts';

/**
 * A default node name ends with this many characters of the node ID. They are taken from the end of
 * the ID, because all IDs have the same prefix.
 */
const NAME_ID_LENGTH = 6;
const LOAD_EVERY_MS = 2000;
/**
 * The maximum number of pooled processes for TypeScript modules. A host with more cores gets one
 * process per core.
 */
const POOLED_MAX = 64;

export interface StartExtras {
  readonly observer: Observer;
  /** The functions of the embedding program, by name. */
  readonly modules?: Readonly<Record<string, ModuleFunction>>;
  /** Capabilities to use instead of detecting them. */
  readonly capabilities?: Capabilities;
  /**
   * Whether to serve HTTP.
   * @default true
   */
  readonly http?: boolean;
  /**
   * Whether the node serves a single command. Other commands then do not find its data directory,
   * and it detects only the tools that the run requires.
   */
  readonly isPrivate?: boolean;
  /** Whether to fail instead of becoming a second node on this host (`--first-node`). */
  readonly isFirstNode?: boolean;
  /** Whether the process runs nothing but this node, which may then divide a delegated cgroup. */
  readonly ownsProcess?: boolean;
  /** The search for other nodes, if it began before this file was loaded. */
  readonly earlySearch?: EarlySearch;
  /** Called before the node joins its cluster, while blocking the event loop is still harmless. */
  readonly beforeJoin?: () => void;
  /** Handles `skein stop`. Without it, the node refuses such requests. */
  readonly onStopRequest?: (mode: StopMode) => void;
}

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

/** Everything that is determined before the node accepts connections. */
interface Basis {
  readonly options: NodeOptions;
  readonly extras: StartExtras;
  readonly key: ClusterKey;
  readonly keyring: Keyring;
  readonly dataDir: DataDir;
  /** Whether `skein restore --rehearse` wrote the data directory. */
  readonly isRehearsal: boolean;
  readonly identity: NodeKey;
  /** The access policy of the HTTP API. It is undefined if the node serves no HTTP. */
  readonly access: HttpAccess | undefined;
  /** The certificate for HTTPS. It is undefined if the node serves no HTTPS. */
  readonly certificate: CertificateFiles | undefined;
  readonly name: string;
  readonly clock: Clock;
  readonly troubles: NodeConditions;
  readonly slots: number;
  readonly capabilities: Capabilities;
  /** Where to send traces. It is undefined if tracing is off. */
  readonly traces: TraceSettings | undefined;
  readonly elastic: ElasticInit | undefined;
  readonly confinement: Confinement;
  readonly shares: LocalShares;
  readonly cgroups: CgroupTree | undefined;
  /** Why there are no `cgroups`, or ''. */
  readonly cgroupsProblem: string;
  /** The executor's directory. */
  readonly workDir: string;
  /** The cleanup functions for everything opened so far, in opening order. */
  readonly opened: Array<() => unknown>;
}

/** The parts of a node that access the network, the disk and other processes. */
interface Ports {
  readonly transport: Libp2pTransport;
  readonly blobStore: DirectoryBlobStore;
  readonly executor: ProcessExecutor;
}

async function assemble(
  options: NodeOptions,
  extras: StartExtras,
  opened: Array<() => unknown>,
): Promise<RunningNode> {
  const basis = await settle(options, extras, opened);
  const { key, keyring, dataDir, access, name, isRehearsal } = basis;
  const { observer } = extras;
  const exit = Promise.withResolvers<NodeExit>();
  const ports = await openPorts(basis, (address) =>
    exit.resolve({ code: 1, error: clonedError(dataDir.path, address) }),
  );
  const { transport, blobStore } = ports;
  const compileTrigger: CompileTrigger = (trigger, done) =>
    triggerCompiler(blobs, secretOf)(trigger, done);
  // The implementation is created below, because it needs the runtime.
  const followed: Repositories = {
    list: (repository, done) => repositories.port.list(repository, done),
    prepare: (request, done) => repositories.port.prepare(request, done),
  };
  const runtime = createRuntime(basis, ports, compileTrigger, followed, exit.resolve);
  opened.push(() => runtime.stop());
  blobStore.mayJournal = () => supports(runtime.cellLevel, 'blobJournal');
  const api = createNodeApi(runtime);
  const { self, keys: channel } = transport;
  const demandCell = (): Promise<unknown> => new Promise((done) => runtime.demandCell(done));
  const connectAll = (): Promise<void> =>
    new Promise((resolve) => runtime.context.mesh.connectAll(resolve));
  const rotator = isRehearsal
    ? undefined
    : new KeyRotator({ key, keyring, self, channel, api, demandCell, connectAll, observer });
  opened.push(() => rotator?.stop());
  const blobs = new NodeBlobs(runtime.blobs, blobStore, runtime.housekeeper);
  const shares = new ClusterShares({ context: runtime.context, api, local: basis.shares, blobs });
  runtime.shareRequests = shares;
  blobs.shares = shares.access;
  const watchesDir = join(dataDir.path, 'watches');
  const watches = new Watches(
    runtime,
    api.triggers,
    blobs,
    basis.shares,
    watchesDir,
    basis.confinement.user,
  );
  if (!isRehearsal) runtime.onWatchRevision = (revision) => watches.follow(revision);
  const listen = {
    allowedHosts: [name, ...options.httpAllowHost],
    host: options.httpHost,
    port: options.httpPort,
    certificate: basis.certificate,
    socket: { server: dataDir.server },
  };
  const place = submissionStore(api, blobs);
  const submissions = new SubmissionThreads({ place });
  opened.push(() => submissions.close());
  const secretOf = secretReader(runtime);
  const directory = join(dataDir.path, 'repositories');
  const repositories: GitRepositories = new GitRepositories({ directory, place, secretOf });
  repositories.start();
  runtime.context.onStop(() => repositories.close());
  const receiving = { triggers: api.triggers, blobs, observer, node: name, secretOf };
  const webhooks = await startWebhooks(receiving, options, basis.certificate);
  opened.push(() => webhooks.close());
  const secrets = new ClusterSecrets(runtime);
  // The first address is the one for this host, so the second suits other people better.
  const urls = () => ({
    web: runtime.context.capabilities.httpUrls?.slice(0, 2).at(-1),
    hooks: webhooks.url,
  });
  const follow = follower({ triggers: api.triggers, repositories, secrets, secretOf, urls });
  const auditOutbox = new AuditOutbox(runtime, auditFile(dataDir.path));
  const http =
    access === undefined
      ? undefined
      : await listenHttp({
          api,
          blobs,
          observer,
          compile: compileTextWith(place),
          stop: extras.onStopRequest,
          shares,
          measureLink: (request) => transport.links.measure(request),
          backup: (signal) => createBackup({ runtime, api, blobs }, signal),
          readElsewhere: (body) => submissions.read(body),
          check: (body, nodes) => submissions.check(body, nodes),
          compileTrigger: (body) => submissions.compileTrigger(body),
          joinCommands: () => joinLines(transport, basis).map(({ text }) => text),
          keys: {
            show: () => ({
              key: keyring.key,
              clusterName: options.clusterName,
              profile: options.profile,
              addresses: transport.joinAddresses(),
            }),
            rotate: async (request) => {
              if (rotator === undefined) throw rotationRefusal();
              const rotated = await rotator.rotate(request);
              // A backup that follows the rotation must not need the old key.
              await new Promise((done) => runtime.resealer.reseal(done));
              return rotated;
            },
          },
          webhooks: webhooks.receiver,
          secretOf,
          version: VERSION,
          token: access.token,
          sessionSecret: basis.identity.privateKey.raw,
          clusterAccess: new ClusterAccess(runtime, auditOutbox),
          httpWorkers: runtime.httpWorkers,
          secrets,
          follow,
          isTrusted: access.isTrusted,
          userOf: access.userOf,
          traceRatio: basis.traces?.ratio,
          cgroupsProblem: basis.cgroupsProblem,
          ...listen,
        });
  if (http !== undefined) {
    opened.push(() => http.close());
    runtime.context.capabilities = { ...runtime.context.capabilities, httpUrls: http.urls };
  }
  const tracer =
    basis.traces &&
    new (await import('../io/tracing/tracer.ts')).Tracer(basis.traces, runtime, observer);
  extras.beforeJoin?.();
  // Set the load before starting, so that the first beacon includes it.
  runtime.setLoad(loadAverage());
  runtime.start();
  auditOutbox.start();
  tracer?.start();
  const missing = new MissingFiles(blobStore, runtime.blobs, observer);
  runtime.context.poll(MISSING_FILES_EVERY_MS, () => void missing.check());
  watchLoad(runtime, transport, dataDir.path);
  const parts: Parts = {
    runtime,
    ...ports,
    http,
    webhooks,
    submissions,
    rotator,
    watches,
    tracer,
    dataDir,
  };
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
    ...(webhooks.url === undefined ? {} : { hookUrl: webhooks.url }),
    httpAccess: access?.shown ?? '',
    ...(access?.newToken === undefined ? {} : { newHttpToken: access.newToken }),
    socketPath: dataDir.socketPath,
    dataDir: dataDir.path,
    follow: (request) => follow(request, name),
    stop: stopper(parts, exit.resolve, closed),
    exited: exit.promise,
  };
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

/**
 * Loads the keys, locks the data directory and detects capabilities. Invalid settings are rejected
 * here.
 */
async function settle(
  options: NodeOptions,
  extras: StartExtras,
  opened: Array<() => unknown>,
): Promise<Basis> {
  const { observer } = extras;
  const shareRoots = sharesByName(
    Object.entries(options.shares ?? {}).map((share) => parseShare(share.join('='), 'shares')),
  );
  const configured = await elasticInit(options);
  const confinement = await confinementOf(options);
  if (confinement.user !== undefined) refuseLocalRepositories();
  const dataDir = await acquireDataDir(
    options.dataDir === '' ? { isFirstNode: extras.isFirstNode } : { dataDir: options.dataDir },
  );
  opened.push(() => dataDir.release());
  const isRehearsal = isRehearsalDir(dataDir.path);
  const elastic = isRehearsal ? undefined : configured;
  // A command that is meant for the real cluster must not find a rehearsal beside it.
  if (dataDir.slot === undefined && extras.isPrivate !== true && !isRehearsal)
    rememberDataDir(dataDir.path);
  for (const message of dataDir.warnings)
    observer.notify({ level: 'warn', event: 'data-dir-open', message });
  const { key, keyring } = chooseKey(dataDir.path, { key: options.key, keyFile: options.keyFile });
  for (const warning of key.warnings)
    observer.notify({ level: 'warn', event: 'cluster-key', message: warning });
  const identity = await loadNodeKey(dataDir.path);
  const access =
    extras.http === false ? undefined : await accessOf(options, key, dataDir, observer);
  const name =
    options.name !== '' ? options.name : `${hostname()}-${identity.nodeId.slice(-NAME_ID_LENGTH)}`;
  const cgroups = cgroupsOf(confinement, extras.ownsProcess === true, observer);
  const workDir = await prepareWorkDir(confinement, {
    scratchDir: options.scratchDir,
    dataDir: dataDir.path,
    nodeId: identity.nodeId,
    secretFiles: [key.path, access?.tokenFile ?? '', options.tlsKey ?? ''],
  });
  const shares = new LocalShares();
  opened.push(() => shares.stop());
  shares.start(shareRoots, confinement.user);
  const clock = realClock();
  const troubles = new NodeConditions(clock, observer);
  if (isRehearsal) troubles.report('rehearsal', REHEARSAL_TEXT);
  const offered = offeredResources(options.slots, options.reserve);
  const { slots, why } = slotsAllowed(offered.slots);
  if (why !== '') troubles.report('slots-limited', why);
  const probed =
    extras.capabilities ??
    (await probeCapabilities({
      skipsStandardTools: extras.isPrivate === true,
      slots,
      memory: confinement.enforcesLimits
        ? Math.min(offered.memory, cgroups.tree!.total.memory)
        : offered.memory,
      user: confinement.user,
      labels: options.labels,
      tools: options.tools,
      gpus: options.gpus,
    }));
  for (const [probe, message] of Object.entries(probed.probeFailures ?? {})) {
    // A standard tool, such as Docker without its daemon, is a warning once a run requires it.
    const level = probe === GPU_PROBE || options.tools.includes(probe) ? 'warn' : 'info';
    observer.notify({ level, event: 'probe-failed', message, data: { probe } });
  }
  const capabilities: Capabilities = {
    ...probed,
    tools: {
      ...probed.tools,
      [NODE_TOOL]: nodeToolVersion(identity.nodeId),
      ...(elastic?.onBacklog && { [ON_BACKLOG_TOOL]: '' }),
    },
    functions: Object.keys(extras.modules ?? {}).sort(),
    ...((elastic?.hours ?? elastic?.readPowerSource) !== undefined && { partTime: true }),
    ...(options.exitWhenIdleMs !== undefined && { temporary: true }),
    ...(options.roaming === true && { roaming: true }),
    ...(Object.keys(shareRoots).length > 0 && { shares: shareRoots }),
    ...(cgroups.tree && { hasCgroups: true }),
    ...(confinement.enforcesLimits && { enforcesLimits: true }),
    ...(confinement.user && { moduleUser: confinement.user.name }),
    ...((!trustsLocalUsers(options) || options.httpToken !== '') && { noLocalTrust: true }),
  };
  return {
    options: isRehearsal ? isolated(options) : options,
    isRehearsal,
    extras,
    key,
    keyring,
    dataDir,
    identity,
    access,
    certificate: access && loadNodeCertificate(options, dataDir.path, observer),
    name,
    clock,
    troubles,
    slots,
    capabilities,
    traces: isRehearsal ? undefined : traceSettings(process.env, observer),
    elastic,
    confinement,
    shares,
    cgroups: cgroups.tree,
    cgroupsProblem: cgroups.problem,
    workDir,
    opened,
  };
}

async function openPorts(
  {
    options,
    extras: { observer, modules: registered = {}, earlySearch },
    key,
    dataDir,
    identity: { privateKey, nodeId },
    name,
    clock,
    slots,
    traces,
    isRehearsal,
    confinement,
    cgroups,
    workDir,
    opened,
  }: Basis,
  onClone: (address: string) => void,
): Promise<Ports> {
  const transport = await createLibp2pTransport({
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
    bootstrap: options.bootstrap,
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
    confinement,
    cgroups,
    evaluate: evaluateEnv,
    remarkOn: describeUnsetOutputs,
    withRows: async (...given) =>
      (await import('../pipeline/tables/output-rows.ts')).withOutputRows(...given),
    traceRatio: traces?.ratio,
    files: executorFileStore(blobStore, { crossesMounts: dirname(workDir) !== dataDir.path }),
    maxPooled: pooledMax(slots),
    maxLaunchers: launchersAllowed(slots),
  });
  opened.push(() => new Promise<void>((resolve) => executor.stop(resolve)));
  await executor.warmUp();
  return { transport, blobStore, executor };
}

/** @param exited Called when the node has to stop by itself. */
function createRuntime(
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
    isRehearsal,
    workDir,
    shares,
  }: Basis,
  { transport, blobStore, executor }: Ports,
  compileTrigger: CompileTrigger,
  repositories: Repositories,
  exited: (exit: NodeExit) => void,
): NodeRuntime {
  const logDir = openLogDirectory(dataDir.path);
  // After a disk failure, the node must not acknowledge any more writes. Stop the runtime
  // immediately, and clean up afterwards.
  const fatal = (error: Error): void => {
    runtime.stop();
    exited({ code: 1, error });
  };
  const disk = new DirectoryDisk(logDir);
  const stopped = new AbortController();
  const runtime: NodeRuntime = new NodeRuntime({
    ports: {
      evaluateCondition,
      compileTrigger,
      repositories,
      evaluateCacheKeys: cacheKeysWith(evaluateEnv, name),
      imageNames: imageNamesWith(evaluateEnv, name),
      packageRequest: packageRequestWith(evaluateEnv, name),
      clock,
      random: realRandom(),
      disk,
      transport,
      executor,
      blobs: blobStore,
      imageEngine: realImageEngine(blobStore, stopped.signal),
      packages: openPackages({
        workDir,
        env: process.env,
        user: confinement.user,
        observer,
        stopped: stopped.signal,
      }),
      shares,
      sealer: new KeyringSealer(keyring),
      ...(!keyring.isConfirmed && { newKey: newKeyOf(keyring, observer) }),
      isRejectedBy: (node) => transport.isRejectedBy(node),
      isLockedOut: () => transport.isLockedOut(),
      leftOutAt: (node) => keyring.leftOutAt(node),
      compressor: zstdCompressor(),
      ...(!isRehearsal && { notifier: realNotifier, sendWakePacket }),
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
    ...(options.notifyStalled && { stallTarget: parseStallTarget(options.notifyStalled) }),
    ...(options.heartbeatUrl && { heartbeatUrl: parseHeartbeatUrl(options.heartbeatUrl) }),
    ...(elastic && { elastic }),
    timing: options.timing,
    troubles,
    blobBytesPerSecond: options.blobBytesPerSecond,
    blobRetentionMs: options.blobRetentionMs,
    blobQuota: options.blobQuota,
    cacheQuotaBytes: options.cacheQuotaBytes,
  });
  runtime.context.onStop(() => stopped.abort());
  runtime.context.onStop(() => shares.stop());
  shares.onChange = () => advertiseShares(runtime, shares);
  if (capabilities.shares !== undefined) shares.onChange();
  return runtime;
}

async function accessOf(
  options: NodeOptions,
  key: ClusterKey,
  dataDir: DataDir,
  observer: Observer,
): Promise<HttpAccess> {
  const token = loadHttpToken({
    token: options.httpToken,
    tokenFile: options.httpTokenFile,
    keyFile: key.path,
    dataDir: dataDir.path,
  });
  for (const message of token.warnings)
    observer.notify({ level: 'warn', event: 'http-token', message });
  return httpAccess(token, options.httpHost, trustsLocalUsers(options));
}

/**
 * Returns the size of the process pool for TypeScript modules. Ideally there is one process per
 * slot, because functions often wait rather than compute. Each process costs memory, though, so the
 * pool is capped.
 */
function pooledMax(slots: number): number {
  return Math.max(availableParallelism(), Math.min(slots, POOLED_MAX));
}

function joinLines(transport: Libp2pTransport, { key, options, isRehearsal }: Basis): JoinLine[] {
  if (isRehearsal) return [];
  const name = options.clusterName === 'skein' ? '' : ` --cluster-name ${options.clusterName}`;
  return transport.joinAddresses().map((address) => {
    const text = `${programName()} --bootstrap ${address}${name}`;
    return key.source === 'created'
      ? { text, textWithKey: `SKEIN_KEY=${key.text} ${text}` }
      : { text };
  });
}
