/**
 * The options of a node. `resolveOptions` reads them from flags, then environment variables, then
 * the configuration file, then defaults. It validates each value, and finally their combinations.
 */
import { isIP } from 'node:net';
import { optionError } from './errors.ts';
import { CACHE_QUOTA_BYTES } from './runtime/caches/limits.ts';
import { BLOB_QUOTA, BLOB_RETENTION_MS, type BlobQuota } from './runtime/blobs/quota.ts';
import { TAKEOVER_DEFAULT, type Takeover, type Timing } from './runtime/init.ts';
import type { Discover } from './options/discover.ts';
import type { ConfigFile } from './options/config-values.ts';
import {
  definitions,
  otherVariables,
  type OptionChoices,
  type OptionDefinition,
  type OptionFlag,
} from './options/definitions.ts';
import { OPTION_VALUES_MAX, SLOTS_MAX } from './options/limits.ts';
import { slurmAllocation } from './options/allocation.ts';
import { usableCores } from './options/cgroup.ts';
import { checkGpu } from './options/gpus.ts';
import { parseReserve, type Reserve } from './options/reserve.ts';
import { parseHeartbeatUrl } from './options/heartbeat-url.ts';
import { parseStallTarget } from './options/stall-target.ts';
import { suggest } from './pipeline/text/suggest.ts';
import { resolveTiming } from './options/timeouts.ts';
import { timingProfiles, type ProfileName } from './options/timing.ts';
import {
  HTTP_PORT_DEFAULT,
  HTTP_TOKEN_FORM,
  P2P_PORT_DEFAULT,
  invalid,
  isHttpToken,
  parseAddress,
  parseBandwidth,
  parseBytes,
  parseHostName,
  parseInteger,
  parseIp,
  parseLabel,
  parseMemory,
  parseName,
  parsePort,
  parseQuota,
  parseRetention,
  parseSwitch,
  parseTimeout,
  parseTool,
  splitAddresses,
  splitList,
} from './options/values.ts';
import { resolveElastic, type ElasticOptions } from './options/elastic.ts';
import { resolveIsolation, type IsolationOptions } from './options/isolation.ts';
import { parseShare, sharesByName } from './options/shares.ts';

export type { Discover, DiscoverRequest } from './options/discover.ts';

type LogLevel = 'debug' | 'info' | 'warn' | 'error';
type LogFormat = 'pretty' | 'json';

export interface NodeOptions extends ElasticOptions, IsolationOptions {
  /**
   * Multiaddrs of nodes to connect to at startup. They are retried indefinitely.
   * @default []
   */
  readonly bootstrap: readonly string[];
  /**
   * A function or shell command that registers this node's addresses and returns those of other
   * nodes. It is called at startup and about once a minute. See `--discover`.
   * @default none
   */
  readonly discover?: Discover | string;
  /**
   * The node's display name. '' uses the host name, a dash and 6 characters of the peer ID.
   * @default ''
   */
  readonly name: string;
  /**
   * Labels that modules can require. A label without a value maps to ''.
   * @default {}
   */
  readonly labels: Readonly<Record<string, string>>;
  /**
   * The number of CPU slots. More slots than cores suit I/O-bound modules; with 0 the node runs no
   * modules.
   * @default the number of cores, within the cgroup and the Slurm allocation
   */
  readonly slots: number;
  /**
   * The bytes of memory to offer to modules.
   * @default the memory of the host, cgroup or Slurm allocation, whichever is least
   */
  readonly memory?: number;
  /**
   * The CPU slots and the bytes of memory that are kept for the node itself. They are deducted from
   * `slots` and `memory`.
   * @default {}
   */
  readonly reserve?: Reserve;
  /**
   * The GPUs to assign, each written as for `--gpu`, such as `A100:memory=80GB`. [] detects them.
   * @default []
   */
  readonly gpus?: readonly string[];
  /**
   * The data directory. '' uses the first unlocked directory `$XDG_DATA_HOME/skein/<slot>`.
   * @default ''
   */
  readonly dataDir: string;
  /**
   * The directory under which modules get their working directories.
   * @default in the data directory, or beside it with `moduleUser`
   */
  readonly scratchDir?: string;
  /**
   * The IP addresses on which to listen for other nodes. [] listens on all addresses.
   * @default []
   */
  readonly p2pHost: readonly string[];
  /**
   * The TCP port for connections from other nodes.
   * @default { port: 9000, fixed: false }
   */
  readonly p2pPort: PortOption;
  /**
   * The TCP port of the HTTP API and web UI.
   * @default { port: 8080, fixed: false }
   */
  readonly httpPort: PortOption;
  /**
   * The IP address or host name on which the HTTP server listens.
   * @default '127.0.0.1'
   */
  readonly httpHost: string;
  /**
   * Names allowed in the Host header of HTTP requests, in addition to the node's name and the host
   * name.
   * @default []
   */
  readonly httpAllowHost: readonly string[];
  /**
   * A TCP port that serves only webhooks. 0 picks any free port.
   * @default none
   */
  readonly hookPort?: number;
  /**
   * The IP address or host name on which `hookPort` listens.
   * @default '127.0.0.1'
   */
  readonly hookHost?: string;
  /**
   * A secret bearer token that every HTTP request over TCP must carry. If it is '', the token is
   * read from `httpTokenFile`.
   * @default ''
   */
  readonly httpToken: string;
  /**
   * The file with the HTTP token. '' uses `http.token` next to the cluster key, or in the data
   * directory if `key` is set.
   * @default ''
   */
  readonly httpTokenFile: string;
  /**
   * The PEM file with the certificate chain for HTTPS, which is served on the HTTP port.
   * @default ''
   */
  readonly tlsCert?: string;
  /**
   * The PEM file with the private key of `tlsCert`.
   * @default ''
   */
  readonly tlsKey?: string;
  /**
   * Whether to serve HTTPS with a self-signed certificate, which is kept in the data directory.
   * @default false
   */
  readonly tlsSelfSigned?: boolean;
  /**
   * Whether to discover other nodes with multicast DNS.
   * @default true
   */
  readonly mdns: boolean;
  /**
   * Whether the node may store the Raft log and vote. If false, it is only a worker.
   * @default true
   */
  readonly vote: boolean;
  /**
   * Whether the node often leaves the network, as a laptop does. See `--roaming`.
   * @default false
   */
  readonly roaming?: boolean;
  /**
   * Makes the node temporary: it never votes, and stops once it has had no work for this long.
   * @default none
   */
  readonly exitWhenIdleMs?: number;
  /**
   * Whether the node takes over the runs when a majority of the voters is unreachable. See
   * `--takeover`.
   * @default 'two'
   */
  readonly takeover: Takeover;
  /**
   * A command that ensures that an unreachable node is off. If it is '', an operator confirms this
   * with `skein node vouch`.
   * @default ''
   */
  readonly fence: string;
  /**
   * The address that this node notifies when the cluster is stalled, besides the cluster's
   * receivers.
   * @default ''
   */
  readonly notifyStalled?: string;
  /**
   * The URL that this node requests once a minute while the cluster can start runs.
   * @default ''
   */
  readonly heartbeatUrl?: string;
  /**
   * Only nodes with the same cluster name join each other.
   * @default 'skein'
   */
  readonly clusterName: string;
  /**
   * The secret cluster key. If it is '', the key is read from `keyFile`.
   * @default ''
   */
  readonly key: string;
  /**
   * The file with the cluster key. '' uses `$XDG_CONFIG_HOME/skein/cluster.key`.
   * @default ''
   */
  readonly keyFile: string;
  /**
   * Programs to detect at startup, in addition to the built-in list.
   * @default []
   */
  readonly tools: readonly string[];
  /**
   * The absolute path of each share on this host, by name.
   * @default {}
   */
  readonly shares?: Readonly<Record<string, string>>;
  /**
   * The timing profile.
   * @default 'default'
   */
  readonly profile: ProfileName;
  /**
   * The timeouts and intervals of the profile. An embedding program may set its own, which
   * `checkTiming` validates.
   */
  readonly timing: Timing;
  /**
   * Multiaddrs to advertise to other nodes instead of the detected ones.
   * @default []
   */
  readonly announce: readonly string[];
  /**
   * How other nodes connect to this one. With `websocket`, the p2p port still accepts TCP.
   * @default 'tcp'
   */
  readonly transport?: 'tcp' | 'websocket';
  /**
   * How long a blob is kept after its last use and after the last run that refers to it has
   * finished.
   * @default 7 days
   */
  readonly blobRetentionMs: number;
  /**
   * The disk space that blobs may use.
   * @default { share: 0.8 }
   */
  readonly blobQuota: BlobQuota;
  /**
   * The total disk space that dependency caches may use.
   * @default 10 GiB
   */
  readonly cacheQuotaBytes: number;
  /**
   * The total rate at which the node sends blobs to other nodes. 0 means unlimited.
   * @default 0
   */
  readonly blobBytesPerSecond: number;
  /**
   * The minimum level of messages in the node's log.
   * @default 'info'
   */
  readonly logLevel: LogLevel;
  /**
   * The format of the node's log. 'auto' is 'pretty' if stdout is a terminal, and 'json' otherwise.
   * @default 'auto'
   */
  readonly logFormat: LogFormat | 'auto';
  /**
   * Whether the start banner omits the login link.
   * @default false
   */
  readonly hideToken?: boolean;
}

export interface PortOption {
  /** The port number, or 0 for any free port. */
  readonly port: number;
  /** If true, a busy port is an error. If false, the next free port is used. */
  readonly fixed: boolean;
}

/** Returns the default options of a node. */
export function defaultOptions(): NodeOptions {
  return {
    bootstrap: [],
    name: '',
    labels: {},
    slots: Math.min(usableCores(), slurmAllocation().cores),
    reserve: {},
    gpus: [],
    dataDir: '',
    p2pHost: [],
    p2pPort: { port: P2P_PORT_DEFAULT, fixed: false },
    httpPort: { port: HTTP_PORT_DEFAULT, fixed: false },
    httpHost: '127.0.0.1',
    httpAllowHost: [],
    httpToken: '',
    httpTokenFile: '',
    tlsCert: '',
    tlsKey: '',
    tlsSelfSigned: false,
    mdns: true,
    vote: true,
    takeover: TAKEOVER_DEFAULT,
    fence: '',
    notifyStalled: '',
    heartbeatUrl: '',
    clusterName: 'skein',
    key: '',
    keyFile: '',
    tools: [],
    profile: 'default',
    timing: timingProfiles.default,
    announce: [],
    transport: 'tcp',
    blobRetentionMs: BLOB_RETENTION_MS,
    blobQuota: BLOB_QUOTA,
    cacheQuotaBytes: CACHE_QUOTA_BYTES,
    blobBytesPerSecond: 0,
    logLevel: 'info',
    logFormat: 'auto',
  };
}

/** Flag values from the command line. Repeatable flags are lists, and switches are `true`. */
export type FlagValues = { readonly [flag in OptionFlag]?: string | readonly string[] | boolean };
export type Environment = Readonly<Record<string, string | undefined>>;

interface Given {
  readonly text: string;
  /**
   * The flag, environment variable or line of the file that supplied the value, such as `--slots`
   * or `SKEIN_SLOTS`, for error messages.
   */
  readonly origin: string;
}

/**
 * Builds a node's options from flags, environment variables and the configuration file.
 * @throws SkeinError OPTION_INVALID, which quotes the value and its origin
 */
export function resolveOptions(
  flags: FlagValues,
  env: Environment,
  file?: ConfigFile,
): NodeOptions {
  const fallback = defaultOptions();
  const one = <T>(
    flag: OptionFlag,
    parse: (text: string, origin: string) => T,
    otherwise: T,
  ): T => {
    const given = givenOnce(flags, env, flag) ?? givenInFile(file, flag)[0];
    return given === undefined ? otherwise : parse(given.text, given.origin);
  };
  const many = <T>(flag: OptionFlag, parse: (text: string, origin: string) => T): T[] =>
    givenMany(flags, env, file, flag).map((given) => parse(given.text, given.origin));
  const port = (flag: 'p2p-port' | 'http-port', otherwise: PortOption): PortOption =>
    one(flag, (text, origin) => ({ port: parsePort(text, origin), fixed: true }), otherwise);
  const choice = <Flag extends keyof OptionChoices>(
    flag: Flag,
  ): OptionChoices[Flag] | undefined => {
    const allowed = definitionOf(flag).choices as readonly OptionChoices[Flag][];
    return one(flag, (text, origin) => oneOf(text, origin, allowed), undefined);
  };
  const packageOverlays = choice('package-overlays') ?? 'auto';
  const profile = choice('profile') ?? fallback.profile;
  const hookPort = one<number | undefined>('hook-port', parsePort, undefined);
  const hookHost = one<string | undefined>('hook-host', parseHost, undefined);
  if (hookHost !== undefined && hookPort === undefined)
    throw optionError('hook-host', '--hook-host needs --hook-port');
  const exitWhenIdleMs = one<number | undefined>('exit-when-idle', parseTimeout, undefined);
  const memory = one<number | undefined>('memory', parseMemory, undefined);
  const scratchDir = one<string | undefined>('scratch-dir', parsePath, undefined);
  const discover = one('discover', (text) => text, '');
  const shares = many('share', parseShare);
  const options: NodeOptions = {
    bootstrap: [...new Set(many('bootstrap', parseAddress))],
    ...(discover !== '' && { discover }),
    name: one('name', parseName, fallback.name),
    labels: Object.fromEntries(many('label', parseLabel)),
    slots: one('slots', (text, origin) => parseInteger(text, origin, 0, SLOTS_MAX), fallback.slots),
    ...(memory === undefined ? {} : { memory }),
    reserve: Object.assign({}, ...many('reserve', parseReserve)) as Reserve,
    gpus: many('gpu', checkGpu),
    dataDir: one('data-dir', parsePath, fallback.dataDir),
    ...(scratchDir === undefined ? {} : { scratchDir }),
    p2pHost: [...new Set(many('p2p-host', parseIp))],
    p2pPort: port('p2p-port', fallback.p2pPort),
    httpPort: port('http-port', fallback.httpPort),
    httpHost: one('http-host', parseHost, fallback.httpHost),
    httpAllowHost: [...new Set(many('http-allow-host', parseHostName))],
    ...(hookPort === undefined ? {} : { hookPort }),
    ...(hookHost === undefined ? {} : { hookHost }),
    httpToken: parseToken(env['SKEIN_HTTP_TOKEN']),
    httpTokenFile: one('http-token-file', parsePath, fallback.httpTokenFile),
    tlsCert: one('tls-cert', parsePath, ''),
    tlsKey: one('tls-key', parsePath, ''),
    tlsSelfSigned: one('tls-self-signed', parseSwitch, false),
    mdns: !one('no-mdns', parseSwitch, !fallback.mdns),
    vote: !one('no-vote', parseSwitch, !fallback.vote),
    ...(one('roaming', parseSwitch, false) && { roaming: true }),
    ...(exitWhenIdleMs === undefined ? {} : { exitWhenIdleMs }),
    takeover: choice('takeover') ?? fallback.takeover,
    fence: one('fence', (text) => text, fallback.fence),
    notifyStalled: one('notify-stalled', (text, origin) => parseStallTarget(text, origin).url, ''),
    heartbeatUrl: one('heartbeat-url', parseHeartbeatUrl, ''),
    ...resolveIsolation(one, many),
    ...(packageOverlays !== 'auto' && { packageOverlays }),
    ...resolveElastic(one),
    clusterName: one('cluster-name', parseName, fallback.clusterName),
    key: env['SKEIN_KEY']?.trim() ?? '',
    keyFile: one('key-file', parsePath, fallback.keyFile),
    tools: [...new Set(many('tool', parseTool))],
    ...(shares.length > 0 && { shares: sharesByName(shares) }),
    profile,
    timing: resolveTiming(profile, one),
    announce: [...new Set(many('announce', parseAddress))],
    transport: choice('transport') ?? 'tcp',
    blobRetentionMs: one('blob-retention', parseRetention, fallback.blobRetentionMs),
    blobQuota: one('blob-quota', parseQuota, fallback.blobQuota),
    cacheQuotaBytes: one('cache-quota', parseBytes, fallback.cacheQuotaBytes),
    blobBytesPerSecond: one('blob-bandwidth', parseBandwidth, fallback.blobBytesPerSecond),
    logLevel: choice('log-level') ?? fallback.logLevel,
    logFormat: choice('log-format') ?? fallback.logFormat,
    ...(one('hide-token', parseSwitch, false) && { hideToken: true }),
  };
  checkCombinations(options, flags);
  return options;
}

/** Rejects combinations of options that contradict each other. */
function checkCombinations(options: NodeOptions, flags: FlagValues): void {
  if (options.key !== '' && flags['key-file'] !== undefined) {
    throw optionError('key-file', '--key-file and SKEIN_KEY are both set; use only one of them');
  }
  if (options.httpToken !== '' && flags['http-token-file'] !== undefined) {
    throw optionError(
      'http-token-file',
      '--http-token-file and SKEIN_HTTP_TOKEN are both set; use only one of them',
    );
  }
  if (
    options.p2pPort.fixed &&
    options.httpPort.fixed &&
    options.p2pPort.port !== 0 &&
    options.p2pPort.port === options.httpPort.port
  ) {
    throw optionError(
      'http-port',
      `--p2p-port and --http-port are both ${options.p2pPort.port}; they must differ`,
    );
  }
  for (const all of ['0.0.0.0', '::']) {
    const within = options.p2pHost.find((host) => host !== all && isIP(host) === isIP(all));
    if (options.p2pHost.includes(all) && within !== undefined)
      throw optionError(
        'p2p-host',
        `--p2p-host ${all} already includes ${within}; remove one of them`,
      );
  }
  if (options.exitWhenIdleMs !== undefined && (options.onIdle ?? options.wakeOnLan) !== undefined)
    throw optionError(
      'exit-when-idle',
      '--exit-when-idle cannot be combined with --on-idle or --wake-on-lan, because the node leaves permanently',
    );
  if (options.roaming === true && options.takeover === 'always')
    throw optionError(
      'roaming',
      '--roaming cannot be combined with --takeover always, because a roaming node never takes over',
    );
  if ((!options.vote || options.exitWhenIdleMs !== undefined) && options.slots === 0) {
    throw optionError(
      'slots',
      `${options.vote ? '--exit-when-idle' : '--no-vote'} with --slots 0 leaves the node nothing to do: it would neither store the Raft log nor run modules`,
    );
  }
}

/**
 * Returns a warning for each `SKEIN_` variable that looks like a misspelt option, so that it is not
 * silently ignored.
 */
export function suspectVariables(env: Environment): string[] {
  const known = [...definitions.map((definition) => definition.env), ...otherVariables];
  return Object.keys(env)
    .filter((name) => name.startsWith('SKEIN_') && !known.includes(name))
    .flatMap((name) => {
      const meant = suggest(
        name.slice('SKEIN_'.length),
        known.map((other) => other.slice('SKEIN_'.length)),
      );
      return meant === undefined
        ? []
        : [`the environment variable ${name} is not known; did you mean SKEIN_${meant}?`];
    });
}

function definitionOf(flag: OptionFlag): OptionDefinition {
  return definitions.find((definition) => definition.flag === flag)!;
}

function givenOnce(flags: FlagValues, env: Environment, flag: OptionFlag): Given | undefined {
  const value = flags[flag];
  if (value !== undefined)
    return {
      text: typeof value === 'object' ? (value.at(-1) ?? '') : String(value),
      origin: `--${flag}`,
    };
  const variable = definitionOf(flag).env;
  const text = env[variable];
  return text === undefined || text === '' ? undefined : { text, origin: variable };
}

function givenInFile(file: ConfigFile | undefined, flag: OptionFlag): Given[] {
  const entry = file?.entries.get(flag);
  if (file === undefined || entry === undefined) return [];
  return entry.values.map((text) => ({ text, origin: `${file.path}:${entry.line}: ${flag}` }));
}

/** Returns the values of the first source that has any. Lists from several sources are not merged. */
function givenMany(
  flags: FlagValues,
  env: Environment,
  file: ConfigFile | undefined,
  flag: OptionFlag,
): Given[] {
  const value = flags[flag];
  const { env: variable, isAddressList } = definitionOf(flag);
  const direct =
    value === undefined
      ? splitList(env[variable] ?? '').map((text) => ({ text, origin: variable }))
      : (typeof value === 'object' ? value : [String(value)])
          .flatMap((text) => (isAddressList === true ? splitAddresses(text) : text))
          .map((text) => ({ text, origin: `--${flag}` }));
  const given = direct.length > 0 ? direct : givenInFile(file, flag);
  if (given.length > OPTION_VALUES_MAX)
    throw optionError(
      flag,
      `--${flag} is given ${given.length} times, but the limit is ${OPTION_VALUES_MAX}`,
    );
  return given;
}

function oneOf<const T extends string>(text: string, origin: string, allowed: readonly T[]): T {
  const found = allowed.find((word) => word === text);
  if (found !== undefined) return found;
  const meant = suggest(text, allowed);
  throw invalid(
    origin,
    text,
    `one of ${allowed.join(', ')}${meant === undefined ? '' : ` (did you mean ${meant}?)`}`,
  );
}

function parsePath(text: string, origin: string): string {
  if (text === '' || text.includes('\0') || text.length > 4096)
    throw invalid(origin, text, 'a path');
  return text;
}

function parseHost(text: string, origin: string): string {
  if (isIP(text) !== 0 || /^[A-Za-z0-9]([A-Za-z0-9.-]{0,251}[A-Za-z0-9])?$/.test(text)) return text;
  throw invalid(
    origin,
    text,
    'an IP address or host name to listen on, such as 127.0.0.1 or 0.0.0.0',
  );
}

/** Validates SKEIN_HTTP_TOKEN. The value is secret, so the error does not quote it. */
function parseToken(text: string | undefined): string {
  if (text === undefined || text === '') return '';
  if (!isHttpToken(text)) {
    throw optionError('SKEIN_HTTP_TOKEN', `SKEIN_HTTP_TOKEN must be ${HTTP_TOKEN_FORM}`);
  }
  return text;
}
