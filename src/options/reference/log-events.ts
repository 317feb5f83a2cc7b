/** The details that the generated reference gives on the events in a node's log. */

export const logFormatReference: readonly string[] = [
  'Each JSON line has `time`, `level`, `event` and `msg`. Keys and tokens are never logged. Match on `event`, because the wording of `msg` can change. These are the events to watch:',
  [
    '| `event` | Meaning |',
    '|---|---|',
    '| `module-started`, `module-ended` | A module started or ended on this node. The end has `result` and `durationMs`. |',
    '| `modules-summarised` | More than 20 modules started in one second. The rest are counted, in one line every 10 s. |',
    '| `leader-elected` | This node became the leader. Frequent elections suggest an overloaded node or an unreliable network. |',
    '| `leader-small` | This node has no slots, and [passes the leadership](docs/reference/options.md#a-small-third-voter) to a voter with more memory. |',
    '| `cell-succeeded` | This node lost the quorum and [took over](docs/behaviour/partitions.md). |',
    '| `merge-blocked` | A merge [cannot proceed](docs/troubleshooting.md#a-node-is-cut-off-or-a-merge-is-blocked). |',
    '| `key-mismatch` | A peer probably has a different cluster key. It is not logged for a peer that was connected within the last minute, or that responds slowly. |',
    '| `invitation-needed` | This node is alone, and has found a cluster with another key at `address`. |',
    '| `cluster-joining`, `cluster-joined` | The node restarts because it was given an invitation, and has then joined that cluster. |',
    '| `key-rotated` | The node has switched to a new cluster key. |',
    '| `probe-failed` | A tool, container engine or GPU is installed but does not work. `skein node view` shows its error. |',
    '| `cut-off` | The node is on the smaller side of a [partition](docs/behaviour/partitions.md), and waits for the others. |',
    '| `log-damaged` | The Raft log is [damaged](docs/cluster/backup.md#recover-a-damaged-raft-log). |',
    '| `blob-damaged`, `blobs-missing` | Stored files are corrupt or were deleted. |',
    '| `vouched-node-alive` | A node that was confirmed to be off is running. Check whether an exclusive module ran twice. |',
  ].join('\n'),
];

export const logLevelReference: readonly string[] = [
  'At debug level, these events show the steps of a leader election:',
  [
    '| `event` | Meaning |',
    '|---|---|',
    '| `member-disconnected` | The connection to a voter or standby closed. |',
    '| `member-redialled` | The `outcome` of dialling it again. After `refused` or `rebooted`, the election starts without waiting for a timeout. |',
    "| `pre-vote-requested`, `vote-requested` | Another node requests this node's pre-vote or vote. |",
    '| `pre-vote-received`, `vote-received` | Another node has replied. `granted` has its answer. |',
    "| `role-changed` | This node's role, term or leader changed. |",
    '| `dial-failed` | A dial failed. The same failure at the same address is logged once a minute. |',
  ].join('\n'),
];
