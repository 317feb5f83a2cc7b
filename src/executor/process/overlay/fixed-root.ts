/**
 * A mount namespace in which an execution's directory also appears at the fixed path. An ordinary
 * user cannot create that path on the host, so the namespace gets a root of its own: a read-only
 * tmpfs into which the host's top-level entries are bound. The host's later mounts arrive there if
 * they are shared, and none of the namespace's own reaches the host.
 */
import { readdirSync, type Dirent } from 'node:fs';
import { basename } from 'node:path';
import type { OverlayKind } from '../../../ports/packages.ts';
import type { ModuleUser } from '../../shared/confinement.ts';
import { FIXED_PATH } from '../../shared/fixed-path.ts';
import { asUser } from '../module-spawner.ts';
import type { SystemCalls } from '../start-program.ts';
import { holdNamespaces, type HeldOverlay } from './held-overlay.ts';
import { CLONE_NEWNS } from './mount-namespace.ts';
import { overlayCode, throughPerl, type OverlayPlan } from './program.ts';

export interface FixedRootPlan {
  readonly kind: OverlayKind;
  /** The execution's directory, which has the subdirectory `work`. */
  readonly directory: string;
  readonly user?: ModuleUser | undefined;
  /** The overlay of the module's packages. */
  readonly packages?: Omit<OverlayPlan, 'kind'> | undefined;
  /**
   * The directories that appear under `work`, which receives all changes to them. The module user
   * needs no access to the directories above `parent`.
   */
  readonly layers?: { readonly parent: string; readonly names: readonly string[] } | undefined;
}

const MS_RDONLY = 0x1;
const MS_REMOUNT = 0x20;
const MS_BIND = 0x1000;
const MS_REC = 0x4000;
const MS_SLAVE = 0x8_0000;
const MNT_DETACH = 0x2;
/** ENOENT, EIO, EACCES, ENOTCONN and ESTALE: the module could not use such an entry anyway. */
const UNUSABLE_ERRORS = '2|5|13|107|116';

/** Creates the namespace, which lasts until it is released and its last process has ended. */
export function holdFixedRoot(plan: FixedRootPlan): Promise<HeldOverlay> {
  const { kind, directory, user, packages, layers } = plan;
  const lower = layers?.names.join(':') ?? '';
  // The listing has the types, so no entry is examined, which could hang on a network mount.
  const entries = readdirSync('/', { withFileTypes: true })
    .filter(({ name }) => name !== basename(FIXED_PATH))
    .map((entry) => typeOf(entry) + entry.name);
  const args = [kind, directory, packages?.shared ?? '', packages?.directory ?? ''];
  return holdNamespaces(kind, (first) => {
    const start = throughPerl(first, fixedRootCode, [...args, lower, entries.join('/')]);
    const [program = '', ...rest] = start.argv;
    const argv = asUser(kind === 'privileged' ? undefined : user, [program, ...rest]);
    return { ...start, argv, ...(layers && lower !== '' && { cwd: layers.parent }) };
  });
}

function typeOf(entry: Dirent): string {
  if (entry.isSymbolicLink()) return 'l';
  return entry.isDirectory() ? 'd' : 'f';
}

function fixedRootCode(system: SystemCalls): string {
  return String.raw`${overlayCode(system)}
sub bind_tree {
  my ($from, $to) = @_;
  syscall(${system.mount}, $from, $to, 0, ${MS_BIND | MS_REC}, 0) == 0;
}

sub copy_entry {
  my ($type, $from, $to) = @_;
  return symlink(readlink($from), $to) if $type eq 'l';
  ($type eq 'd' ? mkdir($to) : open(my $file, '>', $to)) && bind_tree($from, $to);
}

my ($kind, $directory, $packages, $changes, $lower, $entries) = splice(@ARGV, 0, 6);
my ($root, $tmpfs, $work) = ('/', 'tmpfs', "$directory/work");
if ($kind eq 'unprivileged') {
  enter_user_namespace();
} else {
  syscall(${system.unshare}, ${CLONE_NEWNS}) == 0 or give_up('create a mount namespace');
}
syscall(${system.mount}, 0, $root, 0, ${MS_SLAVE | MS_REC}, 0) == 0 or give_up('separate the mounts');
cover_directory($kind, $packages, $changes) if $packages ne '';
my $scratch = "$directory/overlay-work";
if ($lower ne '') {
  mkdir($scratch) or give_up("create $scratch");
  # With these options, the upper layer has all of each file that was written, linked or moved.
  my $options = 'redirect_dir=nofollow,metacopy=off,index=off';
  mount_overlay($kind, $scratch, $work, $scratch, $options, split(/:/, $lower));
}
# Even under an overlay, this mount tells the source pool which processes have the directory.
bind_tree($work, $work) or give_up("mount $work");
$lower eq '' or bind_tree($scratch, $work) && syscall(${system.unmount}, $scratch, 0) == 0
  or give_up("move the overlay to $work");

# The new root covers the execution's directory only until it becomes the root.
my $host = '${FIXED_PATH}';
syscall(${system.mount}, $tmpfs, $directory, $tmpfs, 0, my $mode = 'mode=755') == 0
  && mkdir("$directory$host")
  && syscall(${system.pivotRoot}, $directory, "$directory$host") == 0
  && chdir($root)
  or give_up('create a root directory');
for (split(m{/}, $entries)) {
  my ($type, $path) = (substr($_, 0, 1), '/' . substr($_, 1));
  copy_entry($type, "$host$path", $path) or ($! + 0) =~ /^(?:${UNUSABLE_ERRORS})$/
    or give_up("mount $path");
}
syscall(${system.unmount}, $host, ${MNT_DETACH}) == 0
  && bind_tree($directory, $host)
  && syscall(${system.mount}, 0, $root, 0, ${MS_REMOUNT | MS_BIND | MS_RDONLY}, 0) == 0
  or give_up('mount ${FIXED_PATH}');`;
}
