/** The details that the generated reference gives on `skein service`. */

export const serviceReference: readonly string[] = [
  [
    '| System | Installed as | Starts |',
    '|---|---|---|',
    '| Linux, as a user | `~/.config/systemd/user/skein.service` | At boot |',
    '| Linux, `--system` or as root | `/etc/systemd/system/skein.service` | At boot |',
    '| macOS ([untested](docs/start/install.md#macos-and-windows)) | `~/Library/LaunchAgents/skein.node.plist` | At login |',
  ].join('\n'),
  'At logout and shutdown, macOS gives the node at most 60 seconds to stop. If your modules have a longer `grace`, run `skein stop` first. `skein service install` and `uninstall` wait for the node to drain.',
  '## Shared home directories',
  'If Linux hosts share a home directory, for example over NFS, run `skein service install` or a plain `skein` on each. They share the key and the configuration, so one `skein join` is enough.',
  [
    '- Each host takes its own numbered data directory, up to 64 in all, and records itself there in `node.host`. Commands find the node of the host that they run on.',
    "- The hosts share the user's unit, which runs `skein up --first-node`. It starts only on the hosts that installed it, and `uninstall` removes only the current host. Skein and Node.js must have the same paths on all of them; otherwise use system services.",
    '- Leave `name` and `announce` out of the shared configuration. Set `data-dir` only to a path on a local disk, which is also faster and safer.',
    '- A host is recognised by its name and machine ID. After either changes, delete `node.host` in its directory and install the service again, or the host becomes a new node. This does not apply to a data directory on a local disk.',
    '- Most containers have no machine ID, and their names change. Such a host takes over the directory of a stopped one that had no ID either, unless it has its own.',
  ].join('\n'),
  'Network homes on macOS and Windows are not detected, so set `data-dir` to a local disk there.',
  'This has been tested with FUSE mounts in separate namespaces, not with an NFS server.',
];

export const installReference: readonly string[] = [
  '### What the service records',
  [
    '| Setting | Effect |',
    '|---|---|',
    '| The program and `--data-dir` | Absolute paths, fixed when you install. For Homebrew and snap, the link to the current version is recorded |',
    '| `PATH`, `HOME`, `XDG_*_HOME` and `SKEIN_*` options | Copied from your shell, so modules find your tools |',
    "| [Proxy variables](docs/reference/options.md#http-proxies) | Copied too. One with credentials goes into `skein.service.env` beside the unit, or on macOS into the agent's file. Only the owner can read that file |",
    '| Other variables | Not copied. `install` names those that are likely to matter, such as `CUDA_VISIBLE_DEVICES`, `DOCKER_HOST` and `NODE_EXTRA_CA_CERTS` |',
    '| `Type=notify` | `systemctl start` returns once the node accepts requests |',
    '| `Restart=on-failure` | A node that fails or is killed restarts after 3 s, indefinitely. A clean stop is final |',
    '| `KillMode=mixed` | Only the node receives SIGTERM, and it [drains](docs/cluster/nodes.md#stop-and-restart-nodes) its modules |',
    '| `TimeoutStopSec=720` | Covers the longest possible [`grace`](docs/reference/pipeline/failures.md#grace) |',
    '| `OOMPolicy=continue` | A module that runs out of memory does not stop the node |',
    "| `ExecStopPost=` | In a user's service, kills what modules have started with `sudo`, which would keep the node from restarting |",
    "| `Delegate=yes` | The node gives each module a cgroup. A user's service gets the controllers that systemd delegates to users, usually `memory`, `pids` and `cpu` |",
  ].join('\n'),
  'Other users can read a unit, so `install` refuses to run while `SKEIN_KEY` or `SKEIN_HTTP_TOKEN` is set. Use `SKEIN_KEY_FILE` or `SKEIN_HTTP_TOKEN_FILE` instead.',
  'Add your own settings, such as `MemoryMax=` or `Environment=`, with `systemctl --user edit skein`. They survive a reinstall. A unit that Skein did not write is never replaced.',
  '### What `--isolate` sets up',
  [
    '| `--isolate` | Details |',
    '|---|---|',
    "| Creates the module user | `skein-module`, with its own group and the home directory `/var/lib/skein-module`. `--module-user USER` chooses another. Root, the node's user and members of groups such as `docker` are refused |",
    '| Passes options to the node | `--module-user`, `--enforce-limits`, `--no-local-trust` and `--scratch-dir /var/lib/skein-scratch`. A configured `scratch-dir` is kept. If it is on the same mount as the data directory, outputs are copied once instead of twice |',
    "| Protects the node's files | Other users lose access to the data directory, the key, the HTTP token and the configuration file |",
    "| Grants capabilities to the node | `CAP_SETUID`, `CAP_SETGID`, `CAP_KILL`, `CAP_SYS_PTRACE`, `CAP_CHOWN`, `CAP_FOWNER` and `CAP_DAC_OVERRIDE`. Modules get none. **Anyone who controls the node's account can therefore become root** |",
    '| Sets `NotifyAccess=main` | systemd ignores notifications from modules, which could otherwise stop the node. The unit starts the node through Perl, which opens the notification socket for it |',
    '| Sets `NoNewPrivileges=yes` | `sudo` and other setuid programs do not work in modules, or in commands such as `--fence` |',
  ].join('\n'),
];
