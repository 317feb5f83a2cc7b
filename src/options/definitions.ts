/**
 * The options of a node, from which `--help` and docs/reference/options.md are generated. Each
 * option has a flag and an environment variable. Secrets have no flag, because all users of a host
 * can read the command line of a process.
 */

export interface OptionDefinition {
  /**
   * The flag without its leading dashes, or `''` for a secret that only the environment can supply.
   */
  readonly flag: string;
  readonly env: string;
  /** The placeholder for the value in the help text. Switches have none. */
  readonly value?: string;
  /**
   * Whether the flag can be repeated. The environment variable then takes a comma-separated list.
   */
  readonly repeatable?: boolean;
  readonly meaning: string;
  /** The default value, as described in the help text. */
  readonly fallback: string;
}

const optionDefinitions = [
  {
    flag: 'bootstrap',
    env: 'SKEIN_BOOTSTRAP',
    value: 'ADDR',
    repeatable: true,
    fallback: 'none',
    meaning:
      'A node to dial first: a multiaddr, host:port or a DNS name (port 9000). Needed where mDNS does not reach.',
  },
  {
    flag: 'name',
    env: 'SKEIN_NAME',
    value: 'NAME',
    fallback: 'HOSTNAME-<6 of the peer id>',
    meaning: 'Name of this node, shown to people.',
  },
  {
    flag: 'label',
    env: 'SKEIN_LABEL',
    value: 'K[=V]',
    repeatable: true,
    fallback: 'none',
    meaning: 'A label that modules may require.',
  },
  {
    flag: 'slots',
    env: 'SKEIN_SLOTS',
    value: 'N',
    fallback: 'number of cores',
    meaning:
      'Cpu slots offered to modules, 0 to 65536. 0: this node leads and stores but executes nothing.',
  },
  {
    flag: 'data-dir',
    env: 'SKEIN_DATA_DIR',
    value: 'DIR',
    fallback: '$XDG_DATA_HOME/skein/<first free slot>',
    meaning: 'Where the log, snapshots and node key live. One process per folder.',
  },
  {
    flag: 'p2p-host',
    env: 'SKEIN_P2P_HOST',
    value: 'IP',
    repeatable: true,
    fallback: 'all addresses',
    meaning:
      'Address on which other nodes are heard, and which they are told. `0.0.0.0` is all IPv4 addresses, `::` all IPv6 ones.',
  },
  {
    flag: 'p2p-port',
    env: 'SKEIN_P2P_PORT',
    value: 'PORT',
    fallback: '9000, or the next free one',
    meaning:
      'TCP port for other nodes. 0: any free one. A port that was asked for and is busy is an error.',
  },
  {
    flag: 'http-port',
    env: 'SKEIN_HTTP_PORT',
    value: 'PORT',
    fallback: '8080, or the next free one',
    meaning:
      'TCP port of the HTTP API. 0: any free one. A port that was asked for and is busy is an error.',
  },
  {
    flag: 'http-host',
    env: 'SKEIN_HTTP_HOST',
    value: 'HOST',
    fallback: '127.0.0.1',
    meaning:
      'Address on which HTTP listens. Anything but loopback opens the API to the network, for whoever has the token.',
  },
  {
    flag: 'http-allow-host',
    env: 'SKEIN_HTTP_ALLOW_HOST',
    value: 'NAME',
    repeatable: true,
    fallback: 'none',
    meaning:
      'A further name by which HTTP requests may call this node, such as that of a proxy in front of it.',
  },
  {
    flag: 'http-token-file',
    env: 'SKEIN_HTTP_TOKEN_FILE',
    value: 'FILE',
    fallback:
      'http.token beside the cluster key, or in the data directory if that key is in SKEIN_KEY',
    meaning:
      'File of the token that HTTP over TCP asks of other users and machines; made at the first start.',
  },
  {
    flag: 'no-mdns',
    env: 'SKEIN_NO_MDNS',
    fallback: 'mDNS is on',
    meaning: 'Neither announce nor look for nodes by multicast DNS.',
  },
  {
    flag: 'no-vote',
    env: 'SKEIN_NO_VOTE',
    fallback: 'may vote',
    meaning: 'Never store the log nor vote: a plain worker.',
  },
  {
    flag: 'takeover',
    env: 'SKEIN_TAKEOVER',
    value: 'WHEN',
    fallback: 'two',
    meaning:
      'What to do when the majority of the voters is out of reach. two: the second of two machines goes on with all runs, a part of a larger cluster takes new ones and leaves the others alone. always: goes on with all. never: waits.',
  },
  {
    flag: 'fence',
    env: 'SKEIN_FENCE_COMMAND',
    value: 'COMMAND',
    fallback: 'people say it: skein node vouch',
    meaning:
      'Command that makes sure that a lost machine is off, and ends with 0 when it is; it finds $SKEIN_FENCED_NODE, $SKEIN_FENCED_ID and $SKEIN_FENCED_ADDRESSES.',
  },
  {
    flag: 'cluster-name',
    env: 'SKEIN_CLUSTER_NAME',
    value: 'NAME',
    fallback: 'skein',
    meaning: 'Nodes of different cluster names never join each other.',
  },
  {
    flag: 'key-file',
    env: 'SKEIN_KEY_FILE',
    value: 'FILE',
    fallback: '$XDG_CONFIG_HOME/skein/cluster.key',
    meaning: 'File of the cluster key; made at the first start.',
  },
  {
    flag: 'tool',
    env: 'SKEIN_TOOL',
    value: 'NAME',
    repeatable: true,
    fallback: 'none',
    meaning:
      'A program to look for at the start, so that `node view` names it; those that runs require are found anyway.',
  },
  {
    flag: 'profile',
    env: 'SKEIN_PROFILE',
    value: 'NAME',
    fallback: 'default',
    meaning: 'Timing: wired, default, wifi or test. All nodes of a cluster should use the same.',
  },
  {
    flag: 'announce',
    env: 'SKEIN_ANNOUNCE',
    value: 'ADDR',
    repeatable: true,
    fallback: 'addresses of the interfaces',
    meaning:
      'Address told to other nodes instead of the detected ones, e.g. the host of a container.',
  },
  {
    flag: 'blob-retention',
    env: 'SKEIN_BLOB_RETENTION',
    value: 'TIME',
    fallback: '7d',
    meaning:
      'How long files are kept after their last use and the end of the last run that refers to them.',
  },
  {
    flag: 'blob-quota',
    env: 'SKEIN_BLOB_QUOTA',
    value: 'SIZE',
    fallback: '80%',
    meaning:
      'Room for files: a size such as 200GiB, or a share of the disk such as 50%. Beyond it goes what was used least recently and no live run needs. Of the disk 5 % (10 GiB at most) stay free in any case.',
  },
  {
    flag: 'cache-quota',
    env: 'SKEIN_CACHE_QUOTA',
    value: 'SIZE',
    fallback: '10GiB',
    meaning:
      'What folders that runs keep for later ones (`cache: { key, paths }`) may take together. Beyond it goes what was used least recently.',
  },
  {
    flag: 'blob-bandwidth',
    env: 'SKEIN_BLOB_BANDWIDTH',
    value: 'SIZE',
    fallback: 'no limit',
    meaning: 'Bytes of files a second that this node sends to others, such as 10MB.',
  },
  {
    flag: 'log-level',
    env: 'SKEIN_LOG_LEVEL',
    value: 'LEVEL',
    fallback: 'info',
    meaning: 'debug, info, warn or error.',
  },
  {
    flag: 'log-format',
    env: 'SKEIN_LOG_FORMAT',
    value: 'FORMAT',
    fallback: 'pretty on a terminal, else json',
    meaning: 'pretty or json (one object a line).',
  },
  {
    flag: '',
    env: 'SKEIN_KEY',
    value: 'KEY',
    fallback: 'from the key file',
    meaning: 'The cluster key itself. Only from the environment, never on the command line.',
  },
  {
    flag: '',
    env: 'SKEIN_HTTP_TOKEN',
    value: 'TOKEN',
    fallback: 'from the token file',
    meaning:
      'The token itself (at least 16 characters). When it is set, HTTP over TCP asks everybody for it, the own user too. The unix socket needs none.',
  },
] as const satisfies readonly OptionDefinition[];

type Definition = (typeof optionDefinitions)[number];
export type OptionFlag = Exclude<Definition['flag'], ''>;
export type OptionEnv = Definition['env'];

export const definitions: readonly OptionDefinition[] = optionDefinitions;

/**
 * Variables that the CLI reads or that modules receive. They are listed so that they are not
 * reported as misspelt options.
 */
export const otherVariables: readonly string[] = [
  'SKEIN_API',
  'SKEIN_RUN_ID',
  'SKEIN_MODULE',
  'SKEIN_ATTEMPT',
  'SKEIN_FENCE',
  'SKEIN_NODE',
  'SKEIN_INPUT_DIR',
  'SKEIN_OUTPUT_DIR',
  'SKEIN_WORK_DIR',
  'SKEIN_CHECKPOINT_DIR',
  'SKEIN_PARAMS_FILE',
  'SKEIN_OUTPUT',
  'SKEIN_ENV',
  'SKEIN_SUMMARY',
  'SKEIN_PROGRESS',
  'SKEIN_REEXECUTED',
];
