/** Describes the node option `--package-overlays` in the generated reference. */
export const packageOverlaysReference: readonly string[] = [
  'An overlay needs Linux 5.15 or later, and Perl. Whatever an execution writes there, as with `gem install` or `make install`, only it sees.',
  [
    '| Value | Modules get an overlay |',
    '|---|---|',
    "| `auto`, the default | If the node may mount file systems, as root may outside a container, and its mounts are shared, as under systemd (`findmnt -o PROPAGATION /`). Modules and the host then still see each other's mounts |",
    "| `always` | Also on other nodes. A module's mounts are then private, and it sees the host's later mounts only if those are shared. A node that may not mount uses a user namespace. In it, `sudo` and other setuid programs fail, and other users' files appear to belong to `nobody`. If the host forbids that, the node requeues modules with packages |",
    '| `never` | Never |',
  ].join('\n'),
  'Without an overlay, other installers can change the environment. The modules that are running get a warning if a package or program is added or removed, and the node builds the environment again. It looks for added or removed packages before every module. It compares the sizes and times of all files after a restart, and in the background after modules end, so a module that starts before then can still see a file that was edited in place. The [sandbox](docs/reference/pipeline/environment.md#sandbox) and a module user make the environment read-only, and need no overlay.',
];
