/** The details that the generated reference gives on `skein bench`. */

export const benchReference: readonly string[] = [
  'It takes about ten seconds on three nodes. [Performance](docs/behaviour/performance.md) has figures for comparison.',
  [
    '| Section | What is measured |',
    '|---|---|',
    '| Empty modules, in a chain | The median time that each of 20 dependent `exit 0` commands adds to a run |',
    '| Empty modules, in parallel | The throughput of 100 independent ones, and for each node the median time from assignment to the recorded result |',
    '| Between this command and its node | The round trip of an HTTP request, and the upload and download of a random file, including hashing and the disk |',
    "| Between nodes | The round trip and bandwidth in each direction, on the nodes' own encrypted connection. No disk, cache, compression or `--blob-bandwidth` limit is involved |",
    '| Median per transport | The links, grouped by `tcp`, `websocket` and `relay`. Only transports in use appear |',
  ].join('\n'),
  "Bandwidth is payload, in decimal units. On a fast network, the nodes' processors are the limit. On links shaped with `tc` to 1, 5, 20 and 100 Mbit/s, the command reported 0.92, 4.7, 19 and 90 Mbit/s.",
  'Raise `--duration`, up to 10s, for slow or distant links. Lower `--max-bytes`, which ranges from 1MiB to 1GiB, on metered ones. Without `--node`, the links of the answering node, the leader and four others are measured.',
  'Links are measured one at a time, and paced so that heartbeats still get through. Each of the two runs is cancelled after 20 s.',
  'The command deletes its runs and files, also after Ctrl-C. The runs are named `skein-bench`. They count in metrics, appear in the audit log, and reach receivers that are notified of every run.',
  '## Missing figures',
  [
    '| Situation | Result |',
    '|---|---|',
    '| A node is busy | It is measured, with a note |',
    '| A node is drained | Its links are measured, and it runs no modules |',
    '| A node is offline | It is left out, with a note |',
    '| Two nodes cannot connect | Those links are listed with the reason |',
    '| No slot is free, the queue is paused, or there is no quorum | Modules are not measured |',
  ].join('\n'),
  '## JSON',
  [
    '| Field | Contents |',
    '|---|---|',
    '| `startedAt`, `cluster`, `node`, `version`, `limits` | When and how the figures were taken |',
    '| `modules` | `chainMs`, `perSecond` and `nodes`; null if not measured |',
    '| `local` | `roundTripMs`, `uploadBytesPerSecond`, `downloadBytesPerSecond` and `bytes` |',
    '| `links` | `from`, `to` and `status`. If it is `measured`, also `transport`, `roundTripMs`, `bytesPerSecond` and `bytes` |',
    '| `transports` | `transport`, `links`, `roundTripMs` and `bytesPerSecond` |',
    '| `notes` | The notes, as sentences |',
  ].join('\n'),
];
