/** Validates a node's settings and determines everything else that it needs before it opens a port. */
import { hostname } from 'node:os';
import {
  FIXED_PATH_TOOL,
  ISOLATION_TOOL,
  nameTool,
  NODE_TOOL,
  nodeToolVersion,
  ON_BACKLOG_TOOL,
} from '../core/cell/spec/builtin-tools.ts';
import type { Capabilities } from '../core/cell/spec/types.ts';
import { GPU_PROBE, withProbeFailures } from '../core/plan/explain/probe-failures.ts';
import { tryOr } from '../errors.ts';
import { probeFixedPath } from '../executor/capabilities/fixed-path.ts';
import type { FixedPathSupport } from '../executor/shared/fixed-path.ts';
import { probeCapabilities } from '../executor/capabilities/capabilities.ts';
import { slotsAllowed } from '../executor/capabilities/slots.ts';
import { cgroupsOf, confinementOf } from '../executor/isolation/confinement.ts';
import { prepareWorkDir } from '../executor/isolation/work-dir.ts';
import type { Confinement } from '../executor/shared/confinement.ts';
import { MODULE_NICE_DEFAULT } from '../options/module-nice.ts';
import type { CgroupTree } from '../executor/shared/messages.ts';
import { startElastic, type ElasticCapacity } from '../features/elastic/start.ts';
import { startShares, type Shares } from '../features/shares/start.ts';
import { httpAccess, type HttpAccess } from '../http/auth/access.ts';
import type { CertificateFiles } from '../http/tls/certificate-files.ts';
import { loadNodeCertificate } from '../http/tls/node-certificate.ts';
import type { BackupSource } from '../io/backup/create.ts';
import { isolated, isRehearsalDir, REHEARSAL_TEXT } from '../io/backup/rehearsal.ts';
import { realClock } from '../io/clock.ts';
import { acquireDataDir, type DataDir } from '../io/data-dir/data-dir.ts';
import { rememberDataDir } from '../io/data-dir/known-dirs.ts';
import { chooseKey, type ChosenKey } from '../io/key/choose-key.ts';
import type { ClusterKey } from '../io/key/cluster-key.ts';
import { loadHttpToken } from '../io/key/http-token.ts';
import type { JoinRequest } from '../io/key/join-request.ts';
import type { Keyring } from '../io/key/keyring.ts';
import { loadNodeKey, type NodeKey } from '../io/key/node-key.ts';
import type { EarlySearch } from '../io/libp2p/discovery/early-search.ts';
import type { Libp2pTransport, Libp2pTransportInit } from '../io/libp2p/transport.ts';
import { offeredResources } from '../io/resources.ts';
import { traceSettings, type TraceSettings } from '../io/tracing/settings.ts';
import type { NodeOptions } from '../options.ts';
import { trustsLocalUsers } from '../options/isolation.ts';
import { parseShare, sharesByName } from '../options/shares.ts';
import { refuseLocalRepositories } from '../pipeline/git/local-repositories.ts';
import type { Clock } from '../ports/clock.ts';
import type { ModuleFunction } from '../ports/module-function.ts';
import type { Observer } from '../ports/observer.ts';
import { NodeConditions } from '../runtime/node-conditions.ts';
import type { StopMode } from './running-node.ts';
import { detectGroupKill } from '../executor/capabilities/group-kill.ts';
import { refuseJsonParseBug } from './json-parse-bug.ts';

/**
 * A default node name ends with this many characters of the node ID. They are taken from the end of
 * the ID, because all IDs have the same prefix.
 */
const NAME_ID_LENGTH = 6;

export interface StartExtras {
  readonly observer: Observer;
  /** The caller chooses the transport, so that a node without peers does not load libp2p. */
  readonly createTransport: (init: Libp2pTransportInit) => Promise<Libp2pTransport>;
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
  readonly beforeJoin?: (node: BackupSource) => void;
  /** Handles `skein stop`. Without it, the node refuses such requests. */
  readonly onStopRequest?: (mode: StopMode) => void;
  /** Handles `skein join`. Without it, the node refuses such requests. */
  readonly onJoinRequest?: (request: JoinRequest) => void;
}

/** Everything that is determined before the node accepts connections. */
export interface Basis {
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
  /** It is undefined in a rehearsal, which must neither wake nor add machines. */
  readonly elastic: ElasticCapacity | undefined;
  readonly confinement: Confinement;
  /** The value of `--module-nice`. */
  readonly nice: number;
  readonly shares: Shares;
  readonly cgroups: CgroupTree | undefined;
  /** Why there are no `cgroups`, or ''. */
  readonly cgroupsProblem: string;
  /** How the node provides the fixed path. It is undefined on a node that runs no modules. */
  readonly fixedPath: FixedPathSupport | undefined;
  /** The executor's directory. */
  readonly workDir: string;
  /** The cleanup functions for everything opened so far, in opening order. */
  readonly opened: Array<() => unknown>;
}

/**
 * Loads the keys, locks the data directory and detects capabilities. Invalid settings are rejected
 * here.
 */
export async function settle(
  options: NodeOptions,
  extras: StartExtras,
  opened: Array<() => unknown>,
): Promise<Basis> {
  refuseJsonParseBug();
  const { observer } = extras;
  const shareRoots = sharesByName(
    Object.entries(options.shares ?? {}).map((share) => parseShare(share.join('='), 'shares')),
  );
  const configured = await startElastic(options);
  const confinement = await confinementOf(options);
  if (confinement.user !== undefined) refuseLocalRepositories();
  const dataDir = await acquireDataDir(
    options.dataDir === ''
      ? { isFirstNode: extras.isFirstNode, isTemporary: options.exitWhenIdleMs !== undefined }
      : { dataDir: options.dataDir },
  );
  opened.push(() => dataDir.release());
  const isRehearsal = isRehearsalDir(dataDir.path);
  const elastic = isRehearsal ? undefined : configured;
  // A command that is meant for the real cluster must not find a rehearsal beside it.
  if (options.dataDir !== '' && extras.isPrivate !== true && !isRehearsal)
    rememberDataDir(dataDir.path);
  for (const message of dataDir.warnings)
    observer.notify({ level: 'warn', event: 'data-dir-open', message });
  const chosen = chooseKey(dataDir.path, { key: options.key, keyFile: options.keyFile });
  const { key, keyring } = chosen;
  for (const warning of key.warnings)
    observer.notify({ level: 'warn', event: 'cluster-key', message: warning });
  const identity = await loadNodeKey(dataDir.path);
  const access =
    extras.http === false ? undefined : await accessOf(options, chosen, dataDir, observer);
  const name =
    options.name !== '' ? options.name : `${hostname()}-${identity.nodeId.slice(-NAME_ID_LENGTH)}`;
  const cgroups = cgroupsOf(confinement, extras.ownsProcess === true, observer);
  const workDir = await prepareWorkDir(confinement, {
    scratchDir: options.scratchDir,
    dataDir: dataDir.path,
    nodeId: identity.nodeId,
    secretFiles: [key.path, access?.tokenFile ?? '', options.tlsKey ?? ''],
  });
  const shares = startShares(shareRoots, confinement.user);
  opened.push(() => shares.close());
  const clock = realClock();
  const troubles = new NodeConditions(clock, observer);
  if (isRehearsal) troubles.report('rehearsal', REHEARSAL_TEXT);
  const offered = offeredResources(options.slots, options.reserve, options.memory);
  const { slots, why } = slotsAllowed(offered.slots);
  if (why !== '') troubles.report('slots-limited', why);
  const isProbed = slots > 0 && extras.capabilities === undefined;
  const probingFixedPath = isProbed ? probeFixedPath(workDir, confinement.user) : undefined;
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
    const level = probe === GPU_PROBE || options.tools.includes(probe) ? 'warn' : 'debug';
    observer.notify({ level, event: 'probe-failed', message, data: { probe } });
  }
  const fixedPath = await probingFixedPath;
  const failures = Object.entries(probed.probeFailures ?? {});
  if (fixedPath !== undefined && 'problem' in fixedPath) {
    const message = `this node cannot provide \`fixed-path\`: ${fixedPath.problem}`;
    failures.push([FIXED_PATH_TOOL, message]);
    observer.notify({
      level: 'debug',
      event: 'probe-failed',
      message,
      data: { probe: FIXED_PATH_TOOL },
    });
  }
  const groupKill = slots > 0 ? detectGroupKill() : undefined;
  if (groupKill !== undefined && extras.isPrivate !== true)
    observer.notify({ level: 'warn', event: 'oom-group', message: groupKill.warning });
  const capabilities: Capabilities = {
    ...withProbeFailures(probed, failures),
    tools: {
      ...probed.tools,
      [NODE_TOOL]: nodeToolVersion(identity.nodeId),
      [nameTool(name)]: '',
      ...(fixedPath !== undefined && 'kind' in fixedPath && { [FIXED_PATH_TOOL]: '' }),
      ...(confinement.user && { [ISOLATION_TOOL]: '' }),
      ...(elastic?.settings?.onBacklog && { [ON_BACKLOG_TOOL]: '' }),
    },
    functions: Object.keys(extras.modules ?? {}).sort(),
    ...((elastic?.settings?.hours ?? elastic?.settings?.readPowerSource) !== undefined && {
      partTime: true,
    }),
    ...(options.exitWhenIdleMs !== undefined && { temporary: true }),
    ...(options.roaming === true && { roaming: true }),
    ...(Object.keys(shareRoots).length > 0 && { shares: shareRoots }),
    ...(groupKill?.limit !== undefined && { fatalMemoryLimit: groupKill.limit }),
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
    nice: options.moduleNice ?? MODULE_NICE_DEFAULT,
    shares,
    cgroups: cgroups.tree,
    cgroupsProblem: cgroups.problem,
    fixedPath,
    workDir,
    opened,
  };
}

async function accessOf(
  options: NodeOptions,
  { key, hasLeftSharedKey = false }: ChosenKey,
  dataDir: DataDir,
  observer: Observer,
): Promise<HttpAccess> {
  const token = loadHttpToken({
    token: options.httpToken,
    tokenFile: options.httpTokenFile,
    keyFile: key.path,
    dataDir: dataDir.path,
  });
  const access = await httpAccess(token, trustsLocalUsers(options), options.httpTokenFile !== '');
  // Whoever could read the old key could read the token too.
  if (hasLeftSharedKey && !tryOr(access.replaceToken, false)) {
    const message = `replace the token in ${token.path || 'SKEIN_HTTP_TOKEN'}, because whoever had this node's previous cluster key may know it`;
    observer.notify({ level: 'warn', event: 'http-token', message });
  }
  for (const message of token.warnings)
    observer.notify({ level: 'warn', event: 'http-token', message });
  return access;
}
