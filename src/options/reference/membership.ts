/** The details that the generated reference gives on the options for nodes that leave or lose their cluster. */

export const roamingReference: readonly string[] = [
  [
    '| | Default | Roaming |',
    '|---|---|---|',
    '| Voting and leading | Like any node | Only if every available node is roaming. No other node hands it the vote, even to shut down. |',
    '| Away from a two-node cluster | It takes over runs and schedules, so ordinary modules run on both nodes. After the merge, the vote returns to the earlier leader. | It takes over nothing |',
    '| `skein status` and the web UI on the other nodes | Offline, in red | Away. `skein status --check` passes. |',
    '| Notifications | `offline` and `stalled` | None |',
    '| Metrics and [alert rules](docs/cluster/monitor.md) | Counted as offline | Counted as neither online nor offline. A failed scrape raises no alert for 15 days. |',
  ].join('\n'),
  'A roaming node does not count towards [fault tolerance](docs/behaviour/failures.md#how-many-nodes-can-fail). With one server and a roaming laptop, schedules wait while the server is down, and the laptop does not report that. To let the laptop replace a server that is off, run `skein cluster recover --vouch` on it.',
  'While it is away, you can read, cancel and delete earlier runs on it, and the other nodes apply that at the merge. `skein status --check` then fails on the node itself. On the others, files that only a roaming node has do not fail the check.',
];

export const exitWhenIdleReference: readonly string[] = [
  [
    '- It never votes, stores the Raft log or starts a cluster, so it cannot affect the quorum.',
    '- It is idle while it is connected to the leader and has no module. Time without a leader does not count.',
    '- When the idle time is up, it stops taking work. A module that is assigned to it at that moment is requeued, without using up an attempt.',
    '- It stays for up to 15 minutes, until other nodes have the artifacts and logs that only it holds. Copies go to permanent nodes first, and temporary nodes leave one at a time. Its dependency caches are not handed over.',
    '- It is never listed as offline and raises no offline alert, even if it is killed. Its running modules are then requeued, as for any lost node.',
  ].join('\n'),
  [
    '| Exit code | Meaning |',
    '|---|---|',
    '| 0 | The node was idle and left in good order, or was stopped by a signal |',
    '| 3 | It could not join, or lost the leader, for the idle time and at least a minute |',
    '| 6 | It left with artifacts that no other node could copy in time |',
  ].join('\n'),
  'After 3 or 6, start the node again with the same data directory to hand over what it still holds. A signal [stops the node](docs/cluster/nodes.md#stop-and-restart-nodes) within the usual, shorter time limits.',
];

export const takeoverReference: readonly string[] = [
  'After `--quorum-timeout`, a minority that may not take over is *cut off*. It answers reads, and its first write makes it form its own cell, which runs only new runs. With `never`, it accepts no writes. `skein status`, the web UI and a followed run show the countdown.',
  'A node without a quorum still serves its last known state. `skein status`, the lists and the web UI show how old it is. Reads that must be current, such as `skein runs view RUN --strong`, fail until the node is cut off. From then on, they return the state of its own side.',
];
