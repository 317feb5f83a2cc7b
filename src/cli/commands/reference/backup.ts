/** The details that the generated reference gives on `skein backup` and `skein restore`. */

export const backupReference: readonly string[] = [
  [
    '| In the backup | Not in the backup |',
    '|---|---|',
    '| The state at one instant: all retained runs, results and replicated tables | The [cluster key](docs/reference/cli/key.md), the [HTTP token](docs/cluster/team.md#connect-from-another-machine) and the configuration file. Save `~/.config/skein/` separately |',
    '| The artifacts, logs, checkpoints, sources and file parameters of those runs | Files that have [expired](docs/cluster/disk-space.md), or that only unreachable nodes have |',
    '| The sources, file parameters and bundles of triggers | Dependency caches, and uploaded or pinned files that no run or trigger refers to |',
    '| The [history](docs/guides/earlier-results.md) of expired runs | The output and working directories of modules that are still running |',
    '| | Files on [shares](docs/reference/options.md#--share), and package environments |',
    '| | The identities of the nodes |',
  ].join('\n'),
  'The file is neither compressed nor encrypted, and only you can read it. It gets its name only once it is complete and verified.',
  'The command reports how many files are missing. It saves the backup but exits with 1 if unreachable nodes may have missing files that have not expired, or if the node has no quorum.',
  '## Copy a data directory',
  'Instead of making a backup, you can copy the [data directory](docs/reference/options.md#--data-dir) of every node.',
  'Stop the node first, because a copy of a running node may be inconsistent. `skein log check DIR` verifies a copy.',
  'To restore, put every directory back and start the nodes with the same cluster key. They keep their identities, so [never run the original and the copy together](docs/cluster/nodes.md#replace-or-clone-a-machine). Unfinished runs continue, including effectful modules that ran after the copy. To prevent that, run `skein queue pause` before you copy.',
];

export const restoreReference: readonly string[] = [
  'A truncated or corrupt file is refused, and leaves the directory as it was. `--check` names each trigger whose files are missing; add those again after the restore. The restored node has a new identity.',
  [
    '- Runs keep their IDs. Unfinished runs continue, and the modules that were running start again.',
    '- A run with an unfinished effectful module is paused, because that module may have run after the backup. Check it, then continue with `skein runs resume RUN`. It still counts for `overlap`, and cancelling or replacing it runs its [clean-up](docs/reference/pipeline/control-flow.md#if).',
    '- If the restored node meets the original cluster, with the same key and name, the two [merge](docs/behaviour/partitions.md#after-a-partition). Runs from after the backup are kept, and runs that were deleted since may return.',
    '- Until they meet, both clusters run the unfinished runs, and limits and mutexes do not apply between them.',
    "- Secrets need the cluster key of the backup's time, which a [rotation keeps](docs/reference/cli/secret.md#key-rotation-and-backups).",
  ].join('\n'),
  '## Triggers after a restore',
  'The original cluster may have fired after the backup. A run with an effectful module is therefore *held* if its time or file is from before the restore: it starts paused, with that reason. `skein restore` names the triggers concerned.',
  'Cancel a held run if the original cluster has done its work, in which case no cleanup runs. Otherwise resume it.',
  [
    '| Occasion | Its effectful run |',
    '|---|---|',
    '| A missed time from before the restore, within `catch-up` | Is held |',
    '| A file that was in the directory before the restore, and that the backup has not seen | Is held |',
    '| A file that arrives within a week, with a modification time from before the restore | Is held, because it may have been restored too |',
    '| A commit of a [followed repository](docs/guides/ci.md) that was queued in the backup, or that the first poll finds | Is held, and sends no commit status unless you resume it |',
    '| A later time or file | Starts as usual. Held runs do not count for `overlap` or in concurrency groups |',
    '| A webhook delivery or a manual run | Starts as usual, even if the original cluster received it after the backup |',
  ].join('\n'),
  "If you restore a watched directory too, preserve the modification times (`cp -p`, `rsync -t`), or every file counts as new. At 1,000 held runs, a trigger's files wait until you cancel or resume some. A trigger that was added after the backup is lost, and adding it again runs every file in its directory.",
  'A file trigger without `labels` is watched by the node on which it was added. Run `skein trigger add` again on the node that should watch now; the trigger keeps its seen files.',
  'A webhook delivery or request that the original cluster received after the backup looks new if it is sent again, and repeats its effects. `skein restore` and `skein log recover` name the webhooks concerned.',
  '## Rehearsals',
  '`--rehearse` requires `--data-dir`. If the configuration file sets ports that a real node on this host uses, override them, as in `--http-port 0 --p2p-port 0`. Use the real cluster key, so that the secrets are tested too. The directory stays a rehearsal after a restart, and `skein status` shows the condition `rehearsal`. Delete it afterwards.',
  [
    '- Schedules, watched directories and webhooks start nothing.',
    '- Unfinished runs are paused. Those with [conditions](docs/reference/pipeline/control-flow.md#if) are cancelled instead, so that their clean-up cannot run.',
    '- The node sends no notifications, traces or Wake-on-LAN packets, and ignores `--fence` and the options for [elastic capacity](docs/cluster/elastic.md).',
    '- It cannot connect to any other node, and refuses `skein key rotate`.',
    '- A run that you submit, resume or start with `skein trigger run` does run, with its effects.',
  ].join('\n'),
];
