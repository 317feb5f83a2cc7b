/**
 * The Perl code for a mount namespace in which only one directory is private. Everywhere else, mounts
 * propagate to and from the host, as far as the host's own are shared (see mount_namespaces(7)).
 *
 * A new mount appears in all peers of its parent. The parent therefore leaves its peer group while the
 * directory becomes a mount point, and then joins it again, which needs Linux 5.15.
 */
import type { SystemCalls } from '../start-program.ts';

export const CLONE_NEWNS = 0x2_0000;
const MS_BIND = 0x1000;
const MS_PRIVATE = 0x4_0000;
const AT_FDCWD = -100;
const MOVE_MOUNT_F_EMPTY_PATH = 0x4;
const MOVE_MOUNT_SET_GROUP = 0x100;
const TRIES_MAX = 100;

/** Defines `isolate_directory(PATH)`, which moves the process into such a namespace. */
export function isolateDirectoryCode(system: SystemCalls): string {
  return String.raw`
sub open_path {
  open(my $file, '<', $_[0]) or give_up("open $_[0]");
  $file;
}

sub text_of {
  my ($file) = @_;
  seek($file, 0, 0);
  join('', <$file>);
}

# Returns the path of the mount that contains a directory, and whether that mount is shared.
sub mount_of {
  my ($path, $table) = @_;
  my $directory = open_path($path);
  my ($id) = text_of(open_path('/proc/self/fdinfo/' . fileno($directory))) =~ /^mnt_id:\s*(\d+)/m;
  my ($point, $tags) = text_of($table) =~ /^$id \S+ \S+ \S+ ([^ ]+) (.*?) - /m
    or give_up("find the mount of $path");
  ($point =~ s/\\([0-7]{3})/chr(oct($1))/ger, scalar($tags =~ / shared:/));
}

sub has_changed {
  vec(my $watched = '', fileno($_[0]), 1) = 1;
  select(undef, undef, $watched, 0) != 0;
}

sub isolate_directory {
  my ($path) = @_;
  my $host = open_path('/proc/self/ns/mnt');
  my $table = open_path('/proc/self/mountinfo');
  my ($parent, $is_shared) = mount_of($path, $table);
  my $peer = open_path($parent);
  for (1 .. ${TRIES_MAX}) {
    syscall(${system.unshare}, ${CLONE_NEWNS}) == 0 or give_up('create a mount namespace');
    return unless $is_shared;
    # Asking resets the table's flag. The changes so far have arrived here.
    has_changed($table);
    syscall(${system.mount}, 0, $parent, 0, ${MS_PRIVATE}, 0) == 0
      && syscall(${system.mount}, $path, $path, 0, ${MS_BIND}, 0) == 0
      && syscall(${system.moveMount}, fileno($peer), my $empty = '', ${AT_FDCWD}, $parent,
        ${MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_SET_GROUP}) == 0
      or give_up("make $path a private mount");
    return unless has_changed($table);
    # What the host has mounted meanwhile would be missing here.
    syscall(${system.setns}, fileno($host), 0) == 0 or give_up('leave the mount namespace');
  }
  give_up("copy the host's mounts, which keep changing");
}`;
}
