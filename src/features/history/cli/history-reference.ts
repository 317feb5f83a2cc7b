/** The details that the generated reference gives on `skein runs history`. */

export const historyReference: readonly string[] = [
  "The list has unfinished, retained and expired runs that match all filters, newest first. `--find` ignores case, and also matches the commit message and a prefix of the run's or the commit's ID. In scripts, read an expired run with `--run ID -o json`, because `skein runs view -o json` does not show its summary.",
  '### What a summary contains',
  [
    '| Kept | Limit |',
    '|---|---|',
    '| ID, pipeline, result, times, trigger, who started it | |',
    '| Branch, tag and commit, or the watched file | |',
    '| The cause of failure: module, error code and message | 200 characters |',
    '| Parameters; files by name | 32 parameters of 200 characters |',
    "| Each module's result and duration. A `foreach` module counts its items | 100 modules, failed ones first |",
  ].join('\n'),
  'A summary has no commands, environment variables, secrets, logs, output values or artifacts. To keep those, [retain the run](docs/cluster/disk-space.md#choose-how-long-runs-stay) for longer.',
  '### Gaps in the history',
  'Summaries are stored in blobs on every voter, and on at least two nodes if the cluster has two. They are repaired after the loss of a node, are never evicted, and are part of [backups](docs/cluster/backup.md). A summary takes about 1 KB for a run of five modules.',
  [
    '| Problem | What happens |',
    '|---|---|',
    '| No reachable node has some summaries | The answer lists the period in `gaps`. `skein runs history` says so and exits with 1 |',
    '| Summaries cannot be stored, for example on full disks | Runs stay beyond their retention, and the leader logs `history-not-stored` |',
    '| That lasts until finished runs reach twice their [limits](docs/reference/limits.md) | Runs expire without a summary. The leader logs `history-dropped`, and `gaps` lists the period |',
    '| The summaries reach 2 GiB | The oldest are dropped, and reported in the same way |',
    '| The cluster has not reached protocol level 6 | The history has only the retained runs |',
  ].join('\n'),
];
