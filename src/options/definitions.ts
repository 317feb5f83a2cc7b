/**
 * The options of a node, from which `--help` and docs/reference/options.md are generated. Each
 * option has a flag and an environment variable. Secrets have no flag, because all users of a host
 * can read the command line of a process.
 */
import type { ReferenceText } from '../pipeline/fields/reference-text.ts';

export interface OptionDefinition {
  /**
   * The flag without its leading dashes, or `''` for a secret that only the environment can supply.
   */
  readonly flag: string;
  readonly env: string;
  /** The placeholder for the value in the help text. Switches have none. */
  readonly value?: string;
  /** The allowed values, if they are a fixed set of words. */
  readonly choices?: readonly string[];
  /**
   * Whether the flag can be repeated. The environment variable then takes a comma-separated list.
   */
  readonly repeatable?: boolean;
  /** Whether the flag takes a comma-separated list too. Other values may contain commas. */
  readonly isAddressList?: boolean;
  /** The heading under which the help lists the option. */
  readonly group:
    | 'Node'
    | 'Network'
    | 'HTTP'
    | 'Cluster'
    | 'Isolation'
    | 'Elastic capacity'
    | 'Storage'
    | 'Logging';
  /** The help text, which begins with a verb. */
  readonly meaning: string;
  /** Details that the reference shows, but `--help` does not. */
  readonly reference?: ReferenceText;
  /** The default value, as described in the help text. */
  readonly fallback: string;
}

const optionDefinitions = [
  {
    flag: 'name',
    env: 'SKEIN_NAME',
    value: 'NAME',
    group: 'Node',
    fallback: 'the host name and 6 characters of the peer ID',
    meaning: "Set the node's display name.",
  },
  {
    flag: 'label',
    env: 'SKEIN_LABEL',
    value: 'K[=V]',
    repeatable: true,
    group: 'Node',
    fallback: 'none',
    meaning: 'Add a label that modules can require.',
  },
  {
    flag: 'share',
    env: 'SKEIN_SHARE',
    value: 'NAME=PATH',
    repeatable: true,
    group: 'Node',
    fallback: 'none',
    meaning:
      'Offer a directory, such as a mounted NAS, whose files pipelines use in place as `share:NAME/FILE`.',
    reference: 'src/options/reference/share.md',
  },
  {
    flag: 'slots',
    env: 'SKEIN_SLOTS',
    value: 'N',
    group: 'Node',
    fallback: 'the number of cores',
    meaning:
      'Offer this many CPU slots to modules, from 0 to 65536. With 0, the node can still lead and store data but runs no modules.',
    reference: 'src/options/reference/slots.md',
  },
  {
    flag: 'memory',
    // Modules receive SKEIN_MEMORY, and may start nodes of their own.
    env: 'SKEIN_NODE_MEMORY',
    value: 'SIZE',
    group: 'Node',
    fallback: 'the memory of the host, cgroup or Slurm allocation, whichever is least',
    meaning: 'Offer this much memory to modules, such as 16GiB.',
    reference: 'src/options/reference/memory.md',
  },
  {
    flag: 'reserve',
    env: 'SKEIN_RESERVE',
    value: 'K=V',
    repeatable: true,
    group: 'Node',
    fallback: 'none',
    meaning:
      'Keep CPU slots and memory for the node itself, such as `cpu=1,memory=2GiB`. They are deducted from what modules are offered.',
    reference: [
      '`--reserve` keeps resources for the node itself, so that busy modules do not delay its heartbeats. It affects only scheduling: a module can still use more than it requested, unless the node [enforces limits](docs/reference/options.md#--enforce-limits). Such a node always keeps some memory for itself.',
    ],
  },
  {
    flag: 'package-overlays',
    env: 'SKEIN_PACKAGE_OVERLAYS',
    value: 'WHEN',
    choices: ['auto', 'always', 'never'],
    group: 'Node',
    fallback: 'auto',
    meaning:
      'Give each module a private overlay of its `packages` on Linux, so that it cannot change them for others. `auto`: if the node may mount file systems, and its mounts are shared. `always`: also elsewhere, if necessary in a user namespace, where `sudo` fails.',
    reference: 'src/options/reference/package-overlays.md',
  },
  {
    flag: 'module-nice',
    env: 'SKEIN_MODULE_NICE',
    value: 'N',
    group: 'Node',
    fallback: '10',
    meaning:
      "Lower the CPU priority of modules by this much, from 0 to 19, as `nice -n` does. With 0, they have the node's priority and can delay its heartbeats.",
    reference: 'src/options/reference/module-nice.md',
  },
  {
    flag: 'gpu',
    env: 'SKEIN_GPU',
    value: 'NAME',
    repeatable: true,
    group: 'Node',
    fallback: 'the detected GPUs, visible to all modules',
    meaning:
      'Offer one GPU, such as `A100` or `A100:memory=80GB:id=2`, and hide the GPUs from modules that request none. `auto` offers the detected GPUs, and `none` offers none.',
    reference: 'src/options/reference/gpu.md',
  },
  {
    flag: 'tool',
    env: 'SKEIN_TOOL',
    value: 'NAME',
    repeatable: true,
    group: 'Node',
    fallback: 'none',
    meaning:
      'Detect this program at startup, so that `node view` lists it. Programs that runs require are detected automatically.',
  },
  {
    flag: 'config',
    env: 'SKEIN_CONFIG',
    value: 'FILE',
    group: 'Node',
    fallback: '$XDG_CONFIG_HOME/skein/config.yaml',
    meaning:
      'Read options from this configuration file. Flags and environment variables override it.',
  },
  {
    flag: 'bootstrap',
    env: 'SKEIN_BOOTSTRAP',
    value: 'ADDR',
    repeatable: true,
    isAddressList: true,
    group: 'Network',
    fallback: 'none',
    meaning:
      'Join the cluster through the node at this address: a multiaddr, host:port, a DNS name (port 9000), an SRV name such as _skein._tcp.example.org, or a wss:// or ws:// URL. Use it where mDNS is not available.',
    reference: 'src/options/reference/bootstrap.md',
  },
  {
    flag: 'discover',
    env: 'SKEIN_DISCOVER',
    value: 'COMMAND',
    group: 'Network',
    fallback: 'none',
    meaning:
      "Search for other nodes by running this command from time to time. It receives this node's addresses in $SKEIN_DISCOVER_ADDRESSES, and prints those of others.",
    reference: 'src/options/reference/discover.md',
  },
  {
    flag: 'p2p-host',
    env: 'SKEIN_P2P_HOST',
    value: 'IP',
    repeatable: true,
    isAddressList: true,
    group: 'Network',
    fallback: 'all addresses',
    meaning:
      'Listen for other nodes on this address, and advertise it to them. `0.0.0.0` means all IPv4 addresses, and `::` all IPv6 addresses.',
  },
  {
    flag: 'p2p-port',
    env: 'SKEIN_P2P_PORT',
    value: 'PORT',
    group: 'Network',
    fallback: '9000, or the next free port',
    meaning:
      'Listen for other nodes on this TCP port, and fail if it is in use. 0 picks any free port.',
  },
  {
    flag: 'announce',
    env: 'SKEIN_ANNOUNCE',
    value: 'ADDR',
    repeatable: true,
    isAddressList: true,
    group: 'Network',
    fallback: 'the addresses of the network interfaces',
    meaning:
      "Advertise this address to other nodes instead of the detected ones, for example the address of a container's host, or the wss:// URL of a proxy.",
  },
  {
    flag: 'transport',
    env: 'SKEIN_TRANSPORT',
    value: 'NAME',
    choices: ['tcp', 'websocket'],
    group: 'Network',
    fallback: 'tcp',
    meaning:
      'Choose how other nodes connect to this one: `tcp` or `websocket`. With `websocket`, the p2p port can be behind an HTTPS proxy or tunnel, and still accepts TCP. Every node can dial both.',
    reference: 'src/options/reference/transport.md',
  },
  {
    flag: 'no-mdns',
    env: 'SKEIN_NO_MDNS',
    group: 'Network',
    fallback: 'mDNS is on',
    meaning: 'Disable node discovery by multicast DNS.',
    reference: 'src/options/reference/no-mdns.md',
  },
  {
    flag: 'http-host',
    env: 'SKEIN_HTTP_HOST',
    value: 'HOST',
    group: 'HTTP',
    fallback: '127.0.0.1',
    meaning:
      'Serve the HTTP API and web UI on this address. Any address other than loopback exposes them to everyone on the network who has the token.',
  },
  {
    flag: 'http-port',
    env: 'SKEIN_HTTP_PORT',
    value: 'PORT',
    group: 'HTTP',
    fallback: '8080, or the next free port',
    meaning:
      'Serve the HTTP API and web UI on this TCP port, and fail if it is in use. 0 picks any free port.',
  },
  {
    flag: 'http-allow-host',
    env: 'SKEIN_HTTP_ALLOW_HOST',
    value: 'NAME',
    repeatable: true,
    isAddressList: true,
    group: 'HTTP',
    fallback: 'none',
    meaning: 'Accept this additional name in the Host header, for example that of a reverse proxy.',
  },
  {
    flag: 'hook-port',
    env: 'SKEIN_HOOK_PORT',
    value: 'PORT',
    group: 'HTTP',
    fallback: 'none',
    meaning:
      'Accept webhooks on this additional TCP port, which serves nothing else. 0 picks any free port.',
    reference: 'src/options/reference/hook-port.md',
  },
  {
    flag: 'hook-host',
    env: 'SKEIN_HOOK_HOST',
    value: 'HOST',
    group: 'HTTP',
    fallback: '127.0.0.1',
    meaning: 'Listen on this address with --hook-port.',
  },
  {
    flag: 'http-token-file',
    env: 'SKEIN_HTTP_TOKEN_FILE',
    value: 'FILE',
    group: 'HTTP',
    fallback: 'http.token next to the cluster key, or in the data directory if SKEIN_KEY is set',
    meaning:
      'Read the HTTP token from this file, which is created at the first start. The token has all rights.',
  },
  {
    flag: 'tls-cert',
    env: 'SKEIN_TLS_CERT',
    value: 'FILE',
    group: 'HTTP',
    fallback: 'none',
    meaning:
      'Serve HTTPS as well as HTTP on the HTTP port, with the certificate chain in this PEM file. A renewed file is used without a restart.',
    reference: 'src/options/reference/tls-cert.md',
  },
  {
    flag: 'tls-key',
    env: 'SKEIN_TLS_KEY',
    value: 'FILE',
    group: 'HTTP',
    fallback: 'none',
    meaning: 'Read the private key of `--tls-cert` from this PEM file.',
  },
  {
    flag: 'tls-self-signed',
    env: 'SKEIN_TLS_SELF_SIGNED',
    group: 'HTTP',
    fallback: 'off',
    meaning:
      'Serve HTTPS as well as HTTP on the HTTP port, with a self-signed certificate that is kept in the data directory. Clients pin the fingerprint that the node prints.',
    reference: 'src/options/reference/tls-self-signed.md',
  },
  {
    flag: 'cluster-name',
    env: 'SKEIN_CLUSTER_NAME',
    value: 'NAME',
    group: 'Cluster',
    fallback: 'skein',
    meaning: 'Join only nodes with this cluster name.',
  },
  {
    flag: 'key-file',
    env: 'SKEIN_KEY_FILE',
    value: 'FILE',
    group: 'Cluster',
    fallback: '$XDG_CONFIG_HOME/skein/cluster.key',
    meaning: 'Read the cluster key from this file, which is created at the first start.',
  },
  {
    flag: 'no-vote',
    env: 'SKEIN_NO_VOTE',
    group: 'Cluster',
    fallback: 'the node may vote',
    meaning: 'Run as a worker only, which never votes or stores the Raft log.',
  },
  {
    flag: 'roaming',
    env: 'SKEIN_ROAMING',
    group: 'Cluster',
    fallback: 'off',
    meaning:
      'Mark a node that often leaves the network, such as a laptop. It votes only if no other node can, never takes over runs or schedules, and is shown as away instead of offline.',
    reference: 'src/options/reference/roaming.md',
  },
  {
    flag: 'exit-when-idle',
    env: 'SKEIN_EXIT_WHEN_IDLE',
    value: 'DURATION',
    group: 'Cluster',
    fallback: 'none',
    meaning:
      'Run as a temporary node, which hands over its artifacts and exits once it has had no work for this long, such as 5m. It implies `--no-vote`, and is never reported as offline.',
    reference: 'src/options/reference/exit-when-idle.md',
  },
  {
    flag: 'takeover',
    env: 'SKEIN_TAKEOVER',
    value: 'WHEN',
    choices: ['two', 'always', 'never'],
    group: 'Cluster',
    fallback: 'two',
    meaning:
      'Choose what happens when a majority of the voters is unreachable. `two`: in a two-node cluster the remaining node takes over all runs, while a minority of a larger cluster accepts only new runs. `always`: take over all runs. `never`: wait for a quorum.',
    reference: 'src/options/reference/takeover.md',
  },
  {
    flag: 'fence',
    env: 'SKEIN_FENCE_COMMAND',
    value: 'COMMAND',
    group: 'Cluster',
    fallback: 'none; confirm with `skein node vouch`',
    meaning:
      'Run this command to ensure that an unreachable node is off. It must exit with 0 once the node is off, and receives $SKEIN_FENCED_NODE, $SKEIN_FENCED_ID and $SKEIN_FENCED_ADDRESSES.',
    reference: [
      'Use a command that powers the machine off through a smart plug, a BMC or a hypervisor. The leader runs it without a terminal, so it cannot prompt for a password. It is killed with its process group after 60 s or when the node exits, and is retried once a minute.',
    ],
  },
  {
    flag: 'notify-stalled',
    env: 'SKEIN_NOTIFY_STALLED',
    value: 'ADDRESS',
    group: 'Cluster',
    fallback: 'only the receivers from `skein notify add`',
    meaning:
      'Notify this address when the cluster has had no leader or no majority for 30 s. If the address is a secret, use the environment variable or the configuration file.',
    reference: [
      'A stalled cluster has no leader, so each node sends `stalled` itself, to the receivers in its copy of the log. A node without a log does not know them, and a node that restarts during the stall may not. This option gives such a node an address of its own.',
    ],
  },
  {
    flag: 'heartbeat-url',
    env: 'SKEIN_HEARTBEAT_URL',
    value: 'URL',
    group: 'Cluster',
    fallback: 'no heartbeat',
    meaning:
      'Send a request to this URL once a minute while the cluster can start runs, so that an outside monitor notices when it cannot. If the URL is a secret, use the environment variable or the configuration file.',
    reference: [
      'The request is a GET. The node sends none while it has no leader, or is on the smaller side of a partition. With one URL for all nodes you monitor the cluster, and with one URL each you monitor the nodes. A request that fails is logged as `heartbeat-failed`.',
    ],
  },
  {
    flag: 'profile',
    env: 'SKEIN_PROFILE',
    value: 'NAME',
    choices: ['default', 'wired', 'wifi', 'test'],
    group: 'Cluster',
    fallback: 'default',
    meaning:
      'Select the timing profile: `wired`, `default`, `wifi` or `test`. Use the same profile on all nodes.',
  },
  {
    flag: 'election-timeout',
    env: 'SKEIN_ELECTION_TIMEOUT',
    value: 'DURATION',
    group: 'Cluster',
    fallback: '1s with the default profile',
    meaning:
      'Elect a new leader once the leader has been silent for this long. A node that is short of CPU waits for the longest time that its profile allows.',
  },
  {
    flag: 'node-timeout',
    env: 'SKEIN_NODE_TIMEOUT',
    value: 'DURATION',
    group: 'Cluster',
    fallback: '5s with the default profile',
    meaning:
      "Requeue a node's modules once it has been silent for this long. The leader's value applies.",
  },
  {
    flag: 'reconnect-timeout',
    env: 'SKEIN_RECONNECT_TIMEOUT',
    value: 'DURATION',
    group: 'Cluster',
    fallback: '1.5s with the default profile',
    meaning:
      "Requeue a node's modules, except exclusive ones, this long after its connection has closed. The leader's value applies.",
  },
  {
    flag: 'voter-timeout',
    env: 'SKEIN_VOTER_TIMEOUT',
    value: 'DURATION',
    group: 'Cluster',
    fallback: '10s with the default profile',
    meaning:
      "Replace a voter once it has been unreachable for this long. The leader's value applies.",
  },
  {
    flag: 'quorum-timeout',
    env: 'SKEIN_QUORUM_TIMEOUT',
    value: 'DURATION',
    group: 'Cluster',
    fallback: '15s with the default profile',
    meaning:
      'Report the cluster as stalled and apply `--takeover` after this long without a leader.',
  },
  {
    flag: 'enforce-limits',
    env: 'SKEIN_ENFORCE_LIMITS',
    group: 'Isolation',
    fallback: 'off',
    meaning:
      "Make `requires.memory` a hard limit and `requires.cpu` a share, and bound each module's number of processes. The node refuses to start without a delegated cgroup v2.",
    reference: 'src/options/reference/enforce-limits.md',
  },
  {
    flag: 'module-user',
    env: 'SKEIN_MODULE_USER',
    value: 'USER',
    group: 'Isolation',
    fallback: "the node's user",
    meaning:
      'Run modules as this user, who cannot read the cluster key or control the node. The node refuses to start if it cannot switch users.',
    reference: 'src/options/reference/module-user.md',
  },
  {
    flag: 'local-trust',
    env: 'SKEIN_LOCAL_TRUST',
    group: 'Isolation',
    fallback: 'every TCP client needs a token or a login',
    meaning:
      "Allow the node's own user and root to act as admins over TCP, without a token. The Unix socket never needs one.",
    reference: 'src/options/reference/local-trust.md',
  },
  {
    flag: 'no-local-trust',
    env: 'SKEIN_NO_LOCAL_TRUST',
    group: 'Isolation',
    fallback: 'off',
    meaning: 'Override `--local-trust`, wherever that is set.',
  },
  {
    flag: 'allow-container-option',
    env: 'SKEIN_ALLOW_CONTAINER_OPTION',
    value: 'OPTION',
    repeatable: true,
    group: 'Isolation',
    fallback: 'none',
    meaning:
      'Allow a container option that `--module-user` or `--enforce-limits` would refuse, such as `privileged` or `network=host`.',
    reference: 'src/options/reference/allow-container-option.md',
  },
  {
    flag: 'allow-container-volume',
    env: 'SKEIN_ALLOW_CONTAINER_VOLUME',
    value: 'SOURCE',
    repeatable: true,
    group: 'Isolation',
    fallback: 'none',
    meaning:
      'Allow containers to mount this host path or named volume, which `--module-user` would refuse.',
    reference: 'src/options/reference/allow-container-volume.md',
  },
  {
    flag: 'hours',
    env: 'SKEIN_HOURS',
    value: 'FROM-TO',
    group: 'Elastic capacity',
    fallback: 'always',
    meaning:
      'Take new work only during these hours of local time, such as `19-07` or `18:30-06:00`. Running modules finish.',
    reference: [
      'The hours follow daylight saving time, and `TZ` selects another time zone. Outside them, the node has the condition `off-hours`, which leaves the cluster healthy. It counts as present for `--skip-unplaceable`, so modules that only it can run wait for it.',
    ],
  },
  {
    flag: 'not-on-battery',
    env: 'SKEIN_NOT_ON_BATTERY',
    group: 'Elastic capacity',
    fallback: 'off',
    meaning: 'Take no new work while the host runs on battery. Running modules finish.',
    reference: [
      'The power source is read every 10 s and after a suspension: from `/sys/class/power_supply` on Linux, `pmset` on macOS and PowerShell on Windows. If it cannot be determined, as in most virtual machines, the node refuses to start. If that happens later, the node takes no work and reports `power-unknown`.',
    ],
  },
  {
    flag: 'on-backlog',
    env: 'SKEIN_ON_BACKLOG',
    value: 'COMMAND',
    group: 'Elastic capacity',
    fallback: 'none',
    meaning:
      'Run this command when modules wait for capacity, to add nodes. One node of the cluster runs it, with $SKEIN_BACKLOG_MODULES and the requirements as JSON on standard input.',
    reference: 'src/options/reference/on-backlog.md',
  },
  {
    flag: 'backlog-after',
    env: 'SKEIN_BACKLOG_AFTER',
    value: 'DURATION',
    group: 'Elastic capacity',
    fallback: '30s',
    meaning: 'Run `--on-backlog` once modules have waited this long.',
  },
  {
    flag: 'on-idle',
    env: 'SKEIN_ON_IDLE',
    value: 'COMMAND',
    group: 'Elastic capacity',
    fallback: 'none',
    meaning:
      'Run this command on this node when it is idle and the cluster can do without it, such as `systemctl suspend`.',
    reference: 'src/options/reference/on-idle.md',
  },
  {
    flag: 'idle-after',
    env: 'SKEIN_IDLE_AFTER',
    value: 'DURATION',
    group: 'Elastic capacity',
    fallback: '10m',
    meaning: 'Run `--on-idle` once the node has had no work for this long.',
  },
  {
    flag: 'scale-cooldown',
    env: 'SKEIN_SCALE_COOLDOWN',
    value: 'DURATION',
    group: 'Elastic capacity',
    fallback: '5m',
    meaning: 'Wait this long before running `--on-backlog` or `--on-idle` again.',
  },
  {
    flag: 'scale-timeout',
    env: 'SKEIN_SCALE_TIMEOUT',
    value: 'DURATION',
    group: 'Elastic capacity',
    fallback: '2m',
    meaning: 'Kill an `--on-backlog` or `--on-idle` command after this time.',
    reference: [
      "Both commands run in the system's shell, as the node's user. One that fails or times out is tried again after the cool-down. Until it succeeds, or for an hour, `skein status` shows the condition `on-backlog-failed` or `on-idle-failed` with its last line of output. `wake-failed` means that a node could not send a packet.",
    ],
  },
  {
    flag: 'wake-on-lan',
    env: 'SKEIN_WAKE_ON_LAN',
    value: 'INTERFACE',
    group: 'Elastic capacity',
    fallback: 'never woken',
    meaning:
      'Allow other nodes to wake this one through this network interface when waiting work fits it. `auto` uses the only interface.',
    reference: 'src/options/reference/wake-on-lan.md',
  },
  {
    flag: 'data-dir',
    env: 'SKEIN_DATA_DIR',
    value: 'DIR',
    group: 'Storage',
    fallback: '$XDG_DATA_HOME/skein/N, with the first N not in use',
    meaning:
      'Store the Raft log, snapshots and node key in this directory. Each node needs its own.',
    reference: 'src/options/reference/data-dir.md',
  },
  {
    flag: 'scratch-dir',
    env: 'SKEIN_SCRATCH_DIR',
    value: 'DIR',
    group: 'Storage',
    fallback: 'in the data directory, or beside it with --module-user',
    meaning:
      "Create the modules' working directories under this directory. With `--module-user`, that user must be able to reach it.",
    reference: 'src/options/reference/scratch-dir.md',
  },
  {
    flag: 'blob-retention',
    env: 'SKEIN_BLOB_RETENTION',
    value: 'TIME',
    group: 'Storage',
    fallback: '7d',
    meaning:
      'Keep files this long after their last use and after the last run that refers to them has finished.',
    reference: ['The minimum is ten minutes. An explicit `retention` can keep them longer.'],
  },
  {
    flag: 'blob-quota',
    env: 'SKEIN_BLOB_QUOTA',
    value: 'SIZE',
    group: 'Storage',
    fallback: '80%',
    meaning:
      'Limit the disk space for files to a size such as 200GiB, or a share of the disk such as 50%. Least recently used files that no active run needs are evicted first. 5% of the disk, up to 10 GiB, always stays free.',
    reference: 'src/options/reference/blob-quota.md',
  },
  {
    flag: 'cache-quota',
    env: 'SKEIN_CACHE_QUOTA',
    value: 'SIZE',
    group: 'Storage',
    fallback: '10GiB',
    meaning:
      'Limit the total size of dependency caches (`cache: { key, paths }`). Least recently used caches are evicted first.',
    reference: 'src/options/reference/cache-quota.md',
  },
  {
    flag: 'blob-bandwidth',
    env: 'SKEIN_BLOB_BANDWIDTH',
    value: 'SIZE',
    group: 'Storage',
    fallback: 'no limit',
    meaning:
      'Limit the bytes per second of files that this node sends to other nodes, such as 10MB.',
  },
  {
    flag: 'log-level',
    env: 'SKEIN_LOG_LEVEL',
    value: 'LEVEL',
    choices: ['debug', 'info', 'warn', 'error'],
    group: 'Logging',
    fallback: 'info',
    meaning: 'Set the minimum log level: `debug`, `info`, `warn` or `error`.',
    reference: 'src/options/reference/log-level.md',
  },
  {
    flag: 'log-format',
    env: 'SKEIN_LOG_FORMAT',
    value: 'FORMAT',
    choices: ['pretty', 'json'],
    group: 'Logging',
    fallback: 'pretty on a terminal, otherwise json',
    meaning: 'Set the log format: `pretty`, or `json` for one object per line.',
    reference: 'src/options/reference/log-format.md',
  },
  {
    flag: 'hide-token',
    env: 'SKEIN_HIDE_TOKEN',
    group: 'Logging',
    fallback: 'the banner has a login link on a terminal',
    meaning: 'Remove the login link from the start banner, for a terminal that is recorded.',
  },
  {
    flag: '',
    env: 'SKEIN_KEY',
    value: 'KEY',
    group: 'Cluster',
    fallback: 'read from the key file',
    meaning:
      'Use this cluster key instead of the key file. It has 32 random bytes as 43 characters of base64url, and is never accepted on the command line.',
  },
  {
    flag: '',
    env: 'SKEIN_HTTP_TOKEN',
    value: 'TOKEN',
    group: 'HTTP',
    fallback: 'read from the token file',
    meaning:
      'Use this HTTP token (at least 16 characters) instead of the token file. It turns `--local-trust` off.',
  },
] as const satisfies readonly OptionDefinition[];

type Definition = (typeof optionDefinitions)[number];
export type OptionFlag = Exclude<Definition['flag'], ''>;
/** The allowed words of each option that has `choices`. */
export type OptionChoices = {
  [One in Extract<Definition, { choices: unknown }> as One['flag']]: One['choices'][number];
};

export const definitions: readonly OptionDefinition[] = optionDefinitions;

/**
 * Variables that the CLI reads or that modules receive. They are listed so that they are not
 * reported as misspelt options.
 */
export const otherVariables: readonly string[] = [
  'SKEIN_API',
  'SKEIN_TLS_FINGERPRINT',
  'SKEIN_SYSTEM_FILES',
  'SKEIN_BLOB_STREAM',
  'SKEIN_PROGRAM_DIR',
  'SKEIN_CLONE_EXIT_CODE',
  'SKEIN_RUN_ID',
  'SKEIN_MODULE',
  'SKEIN_ATTEMPT',
  'SKEIN_FENCE',
  'SKEIN_DISCOVER_ID',
  'SKEIN_DISCOVER_CLUSTER',
  'SKEIN_DISCOVER_ADDRESSES',
  'SKEIN_BACKLOG_MODULES',
  'SKEIN_BACKLOG_CPU',
  'SKEIN_BACKLOG_SECONDS',
  'SKEIN_IDLE_NODE',
  'SKEIN_IDLE_ID',
  'SKEIN_IDLE_SECONDS',
  'SKEIN_TRIGGER',
  'SKEIN_SCHEDULED_TIME',
  'SKEIN_NODE',
  'SKEIN_IMAGE_DIR',
  'SKEIN_INPUT_DIR',
  'SKEIN_OUTPUT_DIR',
  'SKEIN_WORK_DIR',
  'SKEIN_CHECKPOINT_DIR',
  'SKEIN_PARAMS_FILE',
  'SKEIN_OUTPUT',
  'SKEIN_ENV',
  'SKEIN_SUMMARY',
  'SKEIN_PROGRESS',
  'SKEIN_WAIT_FILE',
  'SKEIN_EXECUTOR_ID',
  'SKEIN_REEXECUTED',
];
