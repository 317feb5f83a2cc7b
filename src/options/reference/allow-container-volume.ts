/** Describes the node option `--allow-container-volume` in the generated reference. */
export const allowContainerVolumeReference: readonly string[] = [
  [
    '| `--allow-container-volume` | Allows |',
    '|---|---|',
    '| `/srv/data` | That path and those below it. Symlinks and `..` are resolved first, so name the real path |',
    '| `/srv/data:ro` | The same, for volumes with `:ro` |',
    '| `NAME`, `NAME:ro` | That named volume |',
    "| `/` | Every path without any check, including the data directory and the engine's socket |",
  ].join('\n'),
  'A path is refused if a module could replace one of its components with a symlink before the engine mounts it. No directory above it may belong to the module user, or be writable by a group or by others, unless it is sticky like `/tmp`. For the same reason, `./PATH` needs `/`. A temporary volume, which has no source, is always allowed.',
];
