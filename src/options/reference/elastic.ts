/** The details that the generated reference gives on the options for elastic capacity. */

export const onBacklogReference: readonly string[] = [
  'The backlog consists of the modules that would start at once if a suitable node had capacity. It excludes modules that wait for a dependency, limit, pause, approval or retry, modules for HTTP workers, and those that a node being woken will take.',
  'You can give the command to several nodes, which take turns. During a partition, each side may run it.',
  [
    '| Environment variable | Value |',
    '|---|---|',
    '| `SKEIN_BACKLOG_MODULES` | The number of waiting modules |',
    '| `SKEIN_BACKLOG_CPU` | The CPU slots that they need together, rounded up |',
    '| `SKEIN_BACKLOG_SECONDS` | How long the backlog has lasted |',
  ].join('\n'),
  'Standard input has the requirements, for the 100 largest groups. Memory is in bytes.',
  [
    '```json',
    '{"modules":12,"cpu":24,"waitedSeconds":30,"demands":[',
    '  {"modules":12,"cpu":2,"memory":0,"gpus":0,"gpuMemory":0,"labels":["big"],"os":[],"arch":[],"tools":{}}]}',
    '```',
  ].join('\n'),
];

export const onIdleReference: readonly string[] = [
  'The command can also power off, or have a cloud provider delete the machine. It receives `SKEIN_IDLE_NODE`, `SKEIN_IDLE_ID` and `SKEIN_IDLE_SECONDS`, and the same as JSON on standard input.',
  "The leader lets one node go at a time. It stops giving the node work, moves its vote to another node, and waits until the node holds no file's only copy. A node stays awake, with the condition `kept-awake`, if:",
  [
    '- it is the last awake node that can vote',
    '- the cluster is partitioned, or a voter is unreachable',
    '- a waiting module fits it',
    '- no other node takes its files or its vote within 5 minutes',
  ].join('\n'),
  'The voters shrink with the awake nodes, down to one. To keep [high availability](docs/behaviour/failures.md), run three nodes without `--on-idle`. Leave it off nodes that watch directories or serve clients, too, and do not let Prometheus scrape nodes that sleep.',
  'A sleeping node is listed as `asleep`, raises no `offline` notification, and works again when it wakes or restarts. Remove a deleted one with `skein node remove`. If the node is still awake a minute after its command has succeeded, it takes work again, and runs the command only after its next module.',
];

export const wakeOnLanReference: readonly string[] = [
  "The node records the interface's MAC address and IPv4 subnet, and its own capabilities, in the cluster.",
  'When modules have waited 5 s for capacity, the leader wakes as many offline nodes as they can fill, whether these are asleep or were shut down. A node in the same subnet broadcasts the packet to UDP port 9. After five attempts, 30 s apart, the leader reports `wake-ignored`, and tries other nodes and then `--on-backlog`. `skein module explain` shows the attempts.',
  'A node is not woken if it is drained, outside its `--hours`, or was last on battery with `--not-on-battery`. Only tools that it had detected count, so name the ones that matter with `--tool`.',
];
