/** The details that the generated reference gives on storage and retention. */

export const blobReference: readonly string[] = [
  [
    '- `put` and `get` resume after a broken connection, through any node. An upload from standard input has to be repeated.',
    '- `list`, `verify`, `pin`, `gc` and `rm` apply only to the node that you are connected to. `list` and `gc` have `--all-nodes`.',
    '- A blob can be up to 400 GiB. Each chunk is verified on arrival, and a damaged one is fetched from another node.',
    '- With `get --out`, the file appears only when it is complete.',
  ].join('\n'),
  '## Replication',
  'Every file of a retained run or a [trigger](docs/guides/schedules.md) is kept on two nodes: artifacts, logs, checkpoints of finished modules, source files, file parameters and bundles. The leader counts the copies whenever a node joins, returns or is lost, after a merge or an election, when a node evicts or deletes a file, and once an hour. It restores missing copies in the background. New files appear in the count within a few seconds.',
  [
    '- Repair starts 10 s after a node is lost, so a quick restart copies nothing.',
    '- Repair uses at most 32 MiB/s across the cluster, and yields to transfers that a module or user is waiting for.',
    '- Repair never evicts anything, and leaves 5% of the quota (at most 1 GiB) unused. It does not extend retention or copy expired files.',
    '- [Dependency caches](docs/reference/pipeline/files.md#dependency-caches) and blobs that no run refers to are not replicated. A directory artifact is copied only if one node has all of it.',
  ].join('\n'),
];

export const listReference: readonly string[] = [
  'Each node collects its own blobs whenever it needs space, and within ten minutes of one passing its retention. The state says when a blob may go:',
  [
    '| State | Meaning | Deleted |',
    '|---|---|---|',
    '| `pinned` | Pinned with `skein blob pin` | Never automatically |',
    '| `live` | An unfinished run or a trigger needs it | Not before the run ends, or the trigger is updated or removed |',
    '| `live` | It belongs to a [kept run](docs/guides/earlier-results.md#keep-a-result) | Not before that run is released |',
    '| `live` | It holds the values or short logs of a large run | Not before that run is removed |',
    '| `kept` | It is a log that [lasts as long as its run](docs/reference/cli/retention.md#logs-and-artifacts) | When that run is removed or no longer protects it, or if evicting all other blobs does not free enough space |',
    '| `kept` | Any other blob | `--blob-retention` after its last use and the end of the last run that refers to it, or earlier if space is short |',
    '| `expired` | Past its retention, or its run was removed and it has not been used for ten minutes | By the next collection, or `skein blob gc`. Removing a run does not start a collection |',
  ].join('\n'),
  'While the cluster has no leader, blobs are deleted only by `skein blob rm`.',
  'After a takeover, the unreachable nodes may still need the files of earlier runs. Even if such a run is deleted, its files therefore do not expire until the nodes have merged again or are confirmed to be off.',
];

export const gcReference: readonly string[] = [
  [
    '- A node collects by itself only when space is short, or when one of its blobs has been unused for `--blob-retention`.',
    '- With `--all-nodes`, the exit code is 1 if a node was offline, too old or without a leader. The other nodes still free their space.',
    '- Sizes include the copies on all nodes. A file that several runs share counts for the one that holds it longest. Each node names about 200 runs, and adds up the smaller ones.',
    "- The cluster's log and the space reserved for it, Git mirrors, the container engine's storage and the working directories of running modules are not counted.",
    '- The source files and inputs of a deleted run stay for `--blob-retention`, like any upload. So may its other files, if the leader restarts before they are deleted.',
  ].join('\n'),
];

export const retentionReference: readonly string[] = [
  'A retained run has its states, output values and errors. Time in which the cluster is off does not count towards its age.',
  [
    '| Setting | Default | Meaning |',
    '|---|---|---|',
    '| `age` | `7d` | How long a run is retained after it has finished, from `10m` to `1000d` |',
    "| `keep-last` | `25` | How many of the newest runs are retained, however old they are; at most 1,000. The cluster's value applies only to triggers |",
    '| `max-runs` | `0`, no limit | How many runs are retained at most. It overrides the other settings, but a run always stays for ten minutes |',
    "| `cache-age` | At most `7d` | How long a cached result is retained after its last use, from `10m` to `1000d`. If it is set, the result's artifacts and the run that used it last stay as long, whatever `age` and `--blob-retention` are |",
  ].join('\n'),
  [
    "- The counts apply to the runs of each trigger, including reruns, and to the other runs of each pipeline name. A trigger's backfills are counted separately.",
    "- A change to the cluster's settings applies to existing runs at once. A pipeline's settings belong to the run, so a change applies only to new runs.",
    '- The last runs of a removed trigger stay for one more `age`. If you add a trigger with that name in the meantime, they become its runs.',
    '- If both sides of a partition change the settings, the values that retain most apply after the merge.',
  ].join('\n'),
  '## Logs and artifacts',
  [
    '| Run | Logs | Artifacts, sources and checkpoints |',
    '|---|---|---|',
    '| Kept | As long as the run. Never evicted | As long as the run. Never evicted |',
    "| Among the last `keep-last`, or with an `age` above 7 days | As long as the run. Evicted only after all other files, with the warning `retained-logs-evicted` in the node's log | `--blob-retention` |",
    '| Any other | `--blob-retention` | `--blob-retention` |',
  ].join('\n'),
  'These files have [two copies](docs/reference/cli/blob.md#replication), are repaired after the loss of a node, and are in [backups](docs/cluster/backup.md).',
  '## Limits',
  'The cluster holds at most 10,000 finished runs, with 300,000 modules and 128 MiB of output values and log tails. At a limit, it removes the oldest run of the trigger or pipeline that holds most, so a frequent trigger cannot push out a rare one.',
  [
    '- The last runs of triggers are removed only when no other runs are left, and kept runs never.',
    '- A large run stays for ten minutes, so that its client can read the results, even if that exceeds a limit.',
    '- If a limit overrides `keep-last`, `cache-age` or an `age` above 7 days, the leader logs `retention-overridden`, and `skein retention view` names the trigger or pipeline for 30 days.',
  ].join('\n'),
];

export const keepReference: readonly string[] = [
  [
    '- Only a finished run can be kept. The command warns if some of its files have already expired.',
    '- `skein runs rm` fails with `RUN_KEPT` until the run is released. A released run that is past its retention is removed at once.',
    '- At most 1,000 runs with 120,000 modules can be kept. They count towards neither `keep-last` nor `max-runs`.',
    '- If one side of a partition keeps a run, it is kept after the merge, even if the other side has expired, deleted or released it.',
    '- Releasing a run that was deleted in this way deletes it. Until then, `skein runs kept` and `skein runs view` say so, and the leader logs `deleted-run-kept`.',
    '- Keeping a run does not guarantee that it can be rerun, because the cluster stores only the newest 64 MiB of compiled pipelines.',
  ].join('\n'),
];
