/** The details that the generated reference gives on storage and retention. */

export const dataDirReference: readonly string[] = [
  'A local disk is faster and safer than a [shared home directory](docs/reference/cli/service.md#shared-home-directories).',
  [
    '| Path | Contents |',
    '|---|---|',
    '| `log/` | The Raft log and snapshots: all runs, results and tables. These are not text logs. |',
    "| `node.key` | The node's identity |",
    '| `keyring.json` | The current and earlier cluster keys |',
    "| `blobs/` | This node's share of the artifacts, module logs and caches |",
    '| `pending-audit.json` | [Audit entries](docs/reference/cli/audit.md#actions-outside-the-replicated-log) that the cluster has not committed yet |',
    '| `repositories/` | Mirrors of followed repositories, which need no backup |',
    '| `watches/` | Checksums of the files in [watched directories](src/features/triggers/DESIGN.md#seen-files-of-a-watched-directory) |',
    '| `work/` | Working directories of running modules, which need no backup |',
  ].join('\n'),
  '#### A full disk',
  'A node with a full disk still streams artifacts from the nodes that have them.',
  [
    '| Free space | What happens |',
    '|---|---|',
    '| Under 64 MiB or 1,000 inodes (5% on a small disk) | The node accepts no modules and deletes unneeded files. It resumes when twice that much is free. |',
    '| None | Modules that fail are requeued on another node without using an attempt. After the fourth time, this counts as a failure. |',
    '| None, and the 16 MiB reserved in `log/reserve` is used up | The module with the most data on the disk is requeued. The node neither votes nor leads until there is space. |',
  ].join('\n'),
  'If you delete files from the data directory of a running node:',
  [
    '| Deleted | What happens |',
    '|---|---|',
    '| `blobs`, or files in it | The directories are recreated. The node logs `blobs-missing`, and fetches copies from other nodes when it needs them. |',
    '| `work` | It is recreated, and the modules that were running are requeued. |',
    "| `log` (the cluster's state) | The node stops with `DISK_FAILED` at its next write. After a restart it gets a new copy from the other nodes. **A single node loses all its runs.** |",
  ].join('\n'),
];

export const blobQuotaReference: readonly string[] = [
  'When space runs out, the node evicts dependency caches first, then the least recently used blobs, and last the logs that should last as long as their runs. It never evicts a blob that is pinned, live or was used in the last ten minutes. If that is not enough, `blob put` and `blob get` fail with `BLOB_DISK_FULL` before any data is sent, and modules go to another node. The values and short logs of large runs count towards the quota until the runs expire or you delete them with `skein runs rm`. While new ones do not fit, they stay in memory and the leader logs a warning. See also [The disk is full](docs/troubleshooting.md#the-disk-is-full).',
];
