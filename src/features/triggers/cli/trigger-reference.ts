/** The details that the generated reference gives on `skein trigger`. */

export const triggerReference: readonly string[] = [
  'A `viewer` can read triggers. A `runner` can change them, unless a [secret is limited](docs/reference/cli/secret.md#skein-secret-limit) to them.',
  '## The trigger in a module',
  [
    '| Expression | Environment variable | Value |',
    '|---|---|---|',
    '| `trigger.name` | `SKEIN_TRIGGER` | The name of the trigger |',
    '| `trigger.kind` | | `schedule`, `webhook`, `files`, or `manual` for `trigger run`. A commit of a followed repository counts as `webhook`, even if it was polled |',
    '| `trigger.time` | `SKEIN_SCHEDULED_TIME` | The scheduled time in UTC, such as `2026-03-01T02:00:00Z`. For other kinds, the time when the trigger fired. |',
  ].join('\n'),
  'With `skein run`, all three expressions are empty. A rerun and `skein run --resume` keep the values and the environment variables.',
  'The expressions are available in commands, `env`, `with`, `if` and cache keys. They are not available in keys that are evaluated at submission, such as `foreach` and `concurrency`. A [cached](docs/guides/caching.md) module that names the trigger runs again for each time.',
  '## Triggers during a partition',
  [
    '| Event | Result |',
    '|---|---|',
    '| The leader fails at the scheduled time | The next leader fires the time, unless the run was already stored |',
    '| A partition | The side with the quorum fires. With [two nodes](docs/behaviour/failures.md#two-node-clusters), both sides start the same run: its [effectful](docs/reference/pipeline/failures.md#effectful) modules run on one side only, and the merge leaves one run. |',
    '| No side has a quorum | Nothing fires until the partition ends. Then `catch-up` applies. |',
    '| A [backfill](docs/reference/cli/trigger.md#skein-trigger-backfill) is in progress | It continues wherever schedules fire, and the merge leaves one run for each time. A cancel on either side holds. |',
    '| Both sides update a trigger | One update wins. `trigger view` and `skein status` report a conflict until you add the pipeline again. |',
    '| Both sides add the same name | Both triggers remain, but of two equal ones only one fires. Commands refuse the name and show both IDs. Remove one with `skein trigger rm ID`, or update one with `--id`. |',
    '| One side removes a trigger | It stays removed after the merge, which cancels the unfinished runs that the other side has fired since. Manual runs continue. |',
    '| One side pauses a trigger or changes its schedule | The merge cancels unfinished runs for times that were paused or are no longer scheduled. If the trigger is still paused, the runs of deliveries and files from the pause are paused until you resume them. |',
  ].join('\n'),
  'If several sides of a [partition](docs/behaviour/partitions.md) see a new file in a watched directory, each may start a run, even one without a quorum. Their effectful modules wait for the merge, after which only one run continues.',
];

export const addReference: readonly string[] = [
  'Adding the same name again updates the trigger, and keeps its history and its pause. The command says if the update replaces another file, changes the schedule or a parameter, or is blocked by an unfinished run. Only `skein trigger run` starts a pipeline without `on`.',
  [
    '- The files of a trigger never expire, and are kept on [two nodes](docs/reference/cli/blob.md#replication).',
    '- `add` warns if every module would be skipped, and names the modules that no node can run. [`--skip-unplaceable`](docs/reference/cli/run.md#--skip-unplaceable) skips those.',
    '- `add` refuses a pipeline that names a missing [secret](docs/guides/secrets-and-approvals.md).',
    '- A TypeScript pipeline is evaluated once, by `add`. `trigger run -p` therefore needs YAML or JSON.',
    '- `add` replaces whatever version is stored. To refuse a stale update, send `expectedVersion` to `POST /api/v1/triggers`, as the web UI does.',
  ].join('\n'),
  '### Shares and remote sources',
  "A trigger lists its files on a [share](docs/guides/nas.md), reads its tables there and fetches a [remote `source`](docs/reference/pipeline/top-level.md#remote-repositories) each time it fires. A backfilled run gets today's files, and a queued run keeps those that it was created with.",
  [
    '- The pipeline must be YAML or JSON.',
    '- `add` needs the share, and checks its single files and tables. It only warns of a directory or pattern without files.',
    '- If a scheduled run cannot be compiled, because the share is down, nothing matches or a table is invalid, the leader retries for five minutes or until the next time. The time is then listed as failed and [notified](docs/reference/cli/notify.md#runs-that-did-not-happen), and a backfill can make it up.',
    '- A webhook delivery waits five minutes for a share that is down. A backfill and a watched file keep waiting, and `trigger run` fails at once.',
  ].join('\n'),
];

export const backfillReference: readonly string[] = [
  'Both ends of the period are included. It ends now at the latest, and has up to 10,000 times of the current schedule. A trigger has one backfill at a time.',
  [
    '- `--only-failed` repairs failed times, whether their runs are retained or have expired. It skips a time if one of its runs or reruns is unfinished, or has succeeded with the same parameters. The new run starts from the beginning; `skein runs rerun --failed` keeps the results of a retained one.',
    "- A failed run does not stop the backfill, and a successful one does not count as the trigger's last success. If the cluster refuses a run, for example over a missing secret, the backfill waits and shows why.",
    '- The schedule continues beside it. `overlap` and a pause do not apply to backfilled runs, and they neither replace runs in a concurrency group nor are replaced. Use a [`mutex`](docs/reference/pipeline/scheduling.md#mutex) if they must not run beside a scheduled one.',
    "- Each run uses the trigger's version at that moment. Removing the trigger or its schedule ends the backfill, and so does a restore.",
  ].join('\n'),
  'A trigger remembers 256 series of evenly spaced times. That is decades of a daily or hourly schedule without gaps, and about five years of a weekday one. Its successes and failures have 256 series each. It knows nothing of a removed trigger with the same name.',
  'Skein does not guess whether a time has run or failed. If that may have been forgotten, or lost in a restore, `--dry-run` marks the time, and the backfill is refused until you pass `--include-unknown`. A backfill without that option also stops at a time that a merge has made unknown.',
];
