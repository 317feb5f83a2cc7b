/** The details that the generated reference gives on `skein config`, `skein doctor` and `skein version`. */

export const configReference: readonly string[] = [
  'By default, the file is under `~/.config`, or `%APPDATA%` on Windows. The working directory is never searched.',
  [
    '```text',
    '# The keys are the flags of `skein up`, without the leading dashes.',
    'name: anser',
    'slots: 4',
    'label: [gpu, disk=ssd]',
    'bootstrap:',
    '  - 192.168.1.5:9000',
    'no-mdns: true',
    'data-dir: ~/skein-data',
    '```',
  ].join('\n'),
  [
    '| Topic | Rule |',
    '|---|---|',
    '| Lists | A repeatable option takes a list. A flag or environment variable replaces the whole list. |',
    '| Switches | Write `true` or `false`. To override `no-mdns: true` for one start, set `SKEIN_NO_MDNS=0`. |',
    "| Paths | `~/` is expanded, and a relative path is relative to the file's directory. |",
    '| Mistakes | An unknown key or invalid value stops the node with exit code 2. The error names the line. |',
    '| Secrets | The cluster key and the HTTP token are not accepted. Use `key-file` and `http-token-file`. |',
    '| Several nodes on one host | All nodes of a user read the same file. If it sets `name`, `data-dir` or a port, give each node its own file. |',
    '| Embedded nodes | [`createNode`](docs/guides/other-languages.md#embed-a-node-in-your-program) does not read the file. |',
  ].join('\n'),
];

export const doctorReference: readonly string[] = [
  'Each check reports `pass`, `warn`, `fail` or `skip`.',
  [
    '| Check | Fails if | Warns if |',
    '|---|---|---|',
    '| `versions` | A peer uses another protocol version | A running node has another version of Skein |',
    '| `config` | An option is invalid | |',
    '| `node` | The local node does not respond | |',
    '| `key` | The key file is invalid, or a peer has another key | There is no key, others can read it, or the running node has a different one |',
    '| `ports` | A port that you set is unavailable | A default port is in use, or the node has only a loopback address |',
    '| `firewall` | ufw, firewalld or nftables blocks the p2p port | The rules cannot be read without root |',
    '| `mdns` | | Multicast does not work, or no known node responds |',
    '| `tools` | A program named in the `tool` option is missing | |',
    '| `probe` | | A tool, container engine, bubblewrap or GPU driver is installed but fails, in your shell or in the running node |',
    '| `packages` | | Never; without [micromamba](docs/reference/pipeline/environment.md#installing-packages-on-a-node), it is skipped and says how to get it |',
    '| `bash` | | bash is older than version 4, like the 3.2 of macOS, where a failed `[[ … ]]` does not stop a module |',
    '| `disk` | The data directory is full or not writable | Space is low |',
    '| `limits` | | Never. It says what the running node enforces, or why its modules have no [cgroups](docs/reference/options.md#requirements-for-cgroups) |',
    '| `isolation` | | Only some nodes [isolate modules](docs/cluster/isolation.md#isolate-modules) |',
    '| `secrets`, `triggers` | The cluster cannot decrypt a secret | A trigger has a [problem](docs/reference/cli/status.md#trigger-problems) |',
    "| `dial` | No node responds at a peer's address | |",
    '| `neighbour` | | A node outside the cluster has another key or cannot be reached. This covers nodes that mDNS finds, nodes that tried to connect in the last minute, and the `--bootstrap` addresses of a running node that is alone |',
    '| `cluster-name` | A peer has another cluster name | |',
    '| `round-trip`, `bandwidth`, `clock` | | The round trip exceeds the heartbeat interval, the link carries under 1 MB/s, or the clocks differ by over 2 s |',
  ].join('\n'),
  'The firewall is checked only on Linux. A blocked port can be told from a wrong address only on Linux, on the same IPv4 network; otherwise both causes are named. The bandwidth is that of an encrypted one-second echo, so it is a lower bound.',
];

export const versionReference: readonly string[] = [
  'This describes the installed program, and `skein node list` describes the running nodes. In JSON, both have `version`, `commit` and `level`, which is the highest format level that the program supports. `skein --version` prints the version alone. A node older than 0.3.0 shows no commit, and shows its level only if it is connected to the node that answers.',
  'The commit ends in `-dirty` if tracked files had changed. The build reads it from the checkout, or from a source archive that `git archive` made. Anywhere else it is `unknown`, unless `SKEIN_BUILD_COMMIT` is set during the build.',
  '## Installed files',
  'The npm package has 9 MB, and takes 33 MB once installed, or about 135 MB if installed from Git. On Node.js 20, the command that `skein` prints puts Node.js 24, about 200 MB, into `~/.local/share/skein-node`.',
  'The single executable has about 155 MB:',
  [
    '- The first start unpacks about 29 MB into `$XDG_CACHE_HOME/skein/program` (by default under `~/.cache`). Skein refuses a location that [other users could write to](docs/reference/cli/version.md#compile-cache), and the file system must allow executing programs.',
    '- Deleted files are unpacked again, also while a node runs. Each version has its own directory; delete old ones once no node uses them.',
    '- TypeScript functions run without Node.js. In them, `process.execPath` is Skein, so `child_process.fork` needs the `execPath` of an installed Node.js.',
  ].join('\n'),
  '## Compile cache',
  'To start sooner, `skein` keeps up to about 10 MB of compiled code per installation in `$XDG_CACHE_HOME/skein/compiled` (by default under `~/.cache`), for at most three installations. You can delete it at any time. Skein runs without the cache if the directory cannot be written, or if other users could write to it. Write access for a group counts as such, unless `/etc/group` shows that the group is yours alone. `NODE_DISABLE_COMPILE_CACHE=1` turns it off. The library does not use it.',
];
