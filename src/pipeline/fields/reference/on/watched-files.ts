/** The details that the generated reference gives on `on.files`. */

export const watchedFilesReference: readonly string[] = [
  'Without `labels` or a share, the node that last received `skein trigger add` watches. For high availability, use a share, or mount the directory at the same path on several nodes and give them a label. Each file still starts one run.',
  'A node reads the directory as its own user or its module user, so a trigger can read any file that modules can. Drained nodes and those with `--slots 0` do not watch. The pause between scans is longer after a slow scan.',
  '#### Which files start a run',
  [
    '- **Files that exist when the trigger is added start runs too**, oldest first. Move away those that should not. Files that arrive while the nodes are off start their runs later.',
    '- A file is complete when its size, modification time and change time have stayed the same for `settled`. Set it above the longest pause of whatever writes the files, or write under a temporary name and rename.',
    '- A file that changes while it is read has to settle again. One that is deleted before it is read starts no run.',
    "- These are ignored: empty files, symlinks, names that start with `.` or `~$`, names that end in `.part`, `.partial`, `.filepart`, `.crdownload` or `.tmp`, and system files such as `Thumbs.db` and a [file server's snapshots](docs/reference/options.md#--share). The node's log names the [hidden files](docs/reference/expressions.md#hidden-files) that `glob` passes over.",
    '- Changing or renaming a file starts another run. Changing its permissions, restarting nodes or updating the trigger does not.',
  ].join('\n'),
  '#### Directories on a share',
  'With `path: share:media/in`, every node that has the [share](docs/reference/options.md#--share) watches at its own mount path, unless `labels` exclude it. The parameter refers to the file where it is, so leave it there until the modules that take it have finished.',
  "A node does not watch while its share is unmounted or hangs, and no seen file is forgotten meanwhile. A replacement with the same size and modification time starts a run if the parameter has `checksum: true`. Otherwise no file is read, and only the node's log names it.",
  '#### Waiting files',
  'Files wait in the directory while the trigger is paused, while it has 100 unfinished runs, or while the watching node has no leader. With `overlap: skip`, they wait until the previous run has finished.',
  '`overlap: replace`, and a `concurrency` group without `queue: max`, cancel runs in favour of newer ones. The files of cancelled runs count as seen. If `overlap: replace` cancels a run for another path, the cancellation is [reported](docs/reference/cli/notify.md#runs-that-did-not-happen). To process one file at a time, use `overlap: queue`.',
  'The cluster [remembers up to 100,000 files](src/features/triggers/DESIGN.md#seen-files-of-a-watched-directory) for each trigger. At that limit, new files wait.',
  '#### Problems of a watch',
  '`skein trigger view NAME` shows the watching nodes, the number of seen files, and these problems. A node with a problem also has the [condition](docs/cluster/monitor.md) `watch-failed`.',
  [
    '| Problem | What to do |',
    '|---|---|',
    '| no node watches | Start the node, or give one the labels and the share |',
    '| does not watch | Undrain the node, repair its share, or choose one with slots |',
    "| cannot read | Create or mount the directory, and let the node's user, or its module user, read it |",
    '| has not responded | Repair the mount. The node and its other triggers are not affected |',
    '| cannot start a run | Fix the reason that follows. The file is tried again after 30 s, and then less often, up to every 10 min. Other files continue |',
    '| limit of seen files | Move processed files out of the directory. If that does not help, also remove the trigger and add it again |',
  ].join('\n'),
];
