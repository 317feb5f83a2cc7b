/** Describes the node option `--allow-container-option` in the generated reference. */
export const allowContainerOptionReference: readonly string[] = [
  'On a node with [`--module-user`](docs/cluster/isolation.md), every container runs as that user, without capabilities and with `no-new-privileges`. That includes a service without `run`, so its image must work for an arbitrary user.',
  [
    "- Rootless engines and Docker's `userns-remap` map users differently, so the node takes no modules with containers on them.",
    "- The node's user needs access to the engine, and the module user must have none, because that access amounts to root. A command therefore cannot run `docker build`. Build images in a separate cluster, or with a builder that needs no daemon.",
    "- A pipeline can still use any image that the engine has, or can pull with the node's credentials.",
  ].join('\n'),
  'A node with `--module-user` accepts these options:',
  [
    '| Subject | Options |',
    '|---|---|',
    '| Resources | `--cpus`, `--cpu-shares`, `--cpuset-cpus`, `--memory`, `--memory-swap`, `--pids-limit`, `--shm-size`, `--ulimit` for `nofile` and `stack` |',
    '| Network | `--network` with `host`, `bridge` or `none`, `--add-host`, `--dns`, `--dns-option`, `--dns-search`, `--expose`, `--hostname` |',
    '| Restrictions | `--cap-drop`, `--read-only`, `--ipc` with `private` or `none`, `--security-opt no-new-privileges` |',
    '| Health checks | `--health-cmd`, `--health-interval`, `--health-retries`, `--health-start-period`, `--health-timeout`, `--no-healthcheck` |',
    '| Others | `--env NAME=VALUE`, `--platform`, `--quiet`, `--stop-signal`, `--stop-timeout`, `--tmpfs` |',
  ].join('\n'),
  "Any other option needs `--allow-container-option NAME`, which allows every value, or `--allow-container-option NAME=VALUE`. Consent applies to every pipeline. Options such as `privileged`, `user=root`, `volume`, `mount` and `env-file` can give a pipeline the cluster key. A container that is allowed `--user root` keeps the engine's default capabilities.",
  'On a node with [`--enforce-limits`](docs/reference/options.md#--enforce-limits), a container gets the memory limit, CPU share and process limit of its module, and no swap. Each service container gets its own limits of the same size.',
  [
    '- If the kernel kills a process in any of them, the module fails with `MODULE_MEMORY`, whatever its exit code.',
    "- A module without services reports its container's CPU time and peak memory, which includes the file cache.",
    '- `--memory` and `--pids-limit` in `options` can lower a limit. Options that would raise one are refused.',
    '- The engine needs cgroup v2 with the controllers `memory`, `cpu` and `pids`. Otherwise the node takes no modules with containers, and `skein module explain` says why. Each container also reads its limits back before it runs anything, and fails with `MODULE_SPAWN` if the engine has dropped one.',
  ].join('\n'),
  [
    '| Options | On a node with `--enforce-limits` |',
    '|---|---|',
    "| `--memory`, `--memory-swap`, `--pids-limit` | Refused above the module's limit |",
    '| `--cpu-shares`, `--cgroup-conf`, `--cgroup-parent`, `--cgroupns`, `--cgroups`, `--oom-kill-disable`, `--oom-score-adj` | Refused |',
    '| `--privileged`, `--annotation`, `--runtime`, `--systemd`, `--cap-add` of `ALL` or `SYS_ADMIN`, and a `--security-opt` that unmasks paths or makes cgroups writable | Need `--allow-container-option` |',
  ].join('\n'),
];
