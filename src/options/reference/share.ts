/** Describes the node option `--share` in the generated reference. */
export const shareReference: readonly string[] = [
  "Give the directory the same name on every node, as in `--share media=/mnt/nas`. The path is absolute, and may differ between nodes. Skein does not check that they have mounted the same directory. In the configuration file, write `share: [media=/mnt/nas, lab=/srv/lab]`; in `SKEIN_SHARE`, which also applies to `--local`, separate them with commas; and for `createNode`, write `shares: { media: '/mnt/nas' }`.",
  'Anyone with the role `runner` can list and read all files of a share. With [isolation](docs/cluster/isolation.md), the node reads the share as the module user, who needs permission to do so.',
  'A share is unavailable while it is missing, unreadable or empty, or after one file system call has taken about 16 s. On Linux, it also is if a mount has gone since the node started, or if `/etc/fstab` or a mount unit lists one that is absent. To use a new, empty share, create a file such as `.skein-share` on it. If you unmounted it on purpose, restart the node.',
  'The node checks every 2 s. It gets no modules that need an unavailable share, and those that are running are requeued, which can take a minute if the mount hangs. A submission fails with `SHARE_UNAVAILABLE` if no node can list the share.',
  '[Patterns](docs/reference/expressions.md#file-patterns) work as for a local `files` parameter, with these differences:',
  [
    '- A symlink that leads out of the share is an error, and so is a directory that cannot be read.',
    '- Names that start with `.skein-` are never listed.',
    '- `.snapshot`, `.snapshots`, `.zfs`, `lost+found`, `#recycle`, `#snapshot`, `@Recycle` and `@Recently-Snapshot` also count as system files. So do the `.nfs…` names of deleted files that are still open.',
    '- System files are listed only if the pattern names them. `SKEIN_SYSTEM_FILES=skip` turns off the warning about the others, and `send` makes it an error. A module that gets a whole directory still sees them.',
  ].join('\n'),
];
