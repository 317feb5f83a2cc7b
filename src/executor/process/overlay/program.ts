/**
 * The Perl programs that give a module a private, writable view of a shared directory: an overlay at
 * the directory's own path, in a new mount namespace. Each then becomes the module's program.
 */
import type { OverlayKind } from '../../../ports/packages.ts';
import type { ModuleUser } from '../../shared/confinement.ts';
import {
  commonProgram,
  findPerl,
  idsOf,
  systemCalls,
  type StartRequest,
  type SystemCalls,
} from '../start-program.ts';
import { CLONE_NEWNS, isolateDirectoryCode } from './mount-namespace.ts';

export type Start = Pick<StartRequest, 'argv' | 'env' | 'cwd'>;

export interface OverlayPlan {
  readonly kind: OverlayKind;
  /** The absolute path of the directory that the overlay covers. */
  readonly shared: string;
  /** The absolute path of a directory that does not exist yet. It receives the changes. */
  readonly directory: string;
}

/** The subdirectory of `OverlayPlan.directory` that has the added, changed and deleted files. */
export const CHANGES_NAME = 'upper';

/** A module's settings for its own Perl pass through these programs under this prefix. */
const HIDDEN = 'SKEIN_HIDDEN_';

const CLONE_NEWUSER = 0x1000_0000;

/** Makes a program start in a new overlay, which lasts as long as its processes. */
export function inNewOverlay(start: Start, { kind, shared, directory }: OverlayPlan): Start {
  return throughPerl(start, mountCode, [kind, shared, directory]);
}

/** Makes a program start in an existing overlay, given the paths of its namespaces. */
export function inOverlay(start: Start, namespaces: string, user?: ModuleUser): Start {
  return throughPerl(start, joinCode, [user === undefined ? '' : idsOf(user), namespaces]);
}

/** Defines `enter_user_namespace`, `mount_overlay`, and `cover_directory` for an `OverlayPlan`. */
export function overlayCode(system: SystemCalls): string {
  return String.raw`
# The kernel lets no mount of a user namespace reach the host.
sub enter_user_namespace {
  my ($uid, $gid) = ($> + 0, $) + 0);
  syscall(${system.unshare}, ${CLONE_NEWUSER | CLONE_NEWNS}) == 0
    && write_file('/proc/self/setgroups', 'deny')
    && write_file('/proc/self/uid_map', "$uid $uid 1")
    && write_file('/proc/self/gid_map', "$gid $gid 1")
    or give_up('create a user namespace');
}

sub mount_overlay {
  my ($kind, $target, $upper, $work, $privileged_options, @lower) = @_;
  s/([\\,:])/\\$1/g for ($upper, $work, @lower);
  # Without "volatile", unmounting would sync the whole file system.
  my $options = 'lowerdir=' . join(':', @lower) . ",upperdir=$upper,workdir=$work,volatile,"
    . ($kind eq 'unprivileged' ? 'userxattr' : $privileged_options);
  my $type = 'overlay';
  syscall(${system.mount}, $type, $target, $type, 0, $options) == 0
    or give_up("mount an overlay on $target");
}

sub cover_directory {
  my ($kind, $shared, $directory) = @_;
  my ($upper, $work) = ("$directory/${CHANGES_NAME}", "$directory/work");
  mkdir($_) or give_up("create $_") for ($directory, $upper, $work);
  mount_overlay($kind, $shared, $upper, $work, 'redirect_dir=on', $shared);
}`;
}

function mountCode(system: SystemCalls): string {
  return String.raw`${isolateDirectoryCode(system)}${overlayCode(system)}
my ($kind, $shared, $directory) = splice(@ARGV, 0, 3);
$kind eq 'unprivileged' ? enter_user_namespace() : isolate_directory($shared);
cover_directory($kind, $shared, $directory);`;
}

function joinCode(): string {
  return String.raw`
my $failed = confine('', '', shift, '', shift);
give_up($failed) if $failed;`;
}

const EXECUTE = String.raw`
my $cwd = shift;
chdir($cwd) or give_up("enter $cwd");
delete $ENV{PERL_BADLANG};
for my $name (keys %ENV) {
  $ENV{$1} = delete $ENV{$name} if $name =~ /^${HIDDEN}(PERL.*)/s;
}
exec { $ARGV[0] } @ARGV or give_up("execute $ARGV[0]");`;

/** Makes a program start after some Perl code, which takes `args` from `@ARGV`. */
export function throughPerl(
  { argv, env, cwd }: Start,
  codeFor: (system: SystemCalls) => string,
  args: readonly string[],
): Start {
  const system = systemCalls();
  const perl = findPerl(process.env['PATH'] ?? '');
  if (system === undefined || perl === undefined)
    throw new Error('a mount namespace needs Perl, and Linux on x64 or arm64');
  const program = commonProgram(system) + codeFor(system) + EXECUTE;
  const variables = Object.entries(env).map(
    ([name, value]) => [name.startsWith('PERL') ? HIDDEN + name : name, value] as const,
  );
  return {
    argv: [perl, '-e', program, '--', ...args, cwd, ...argv],
    // Perl would warn about a locale that is not installed.
    env: { ...Object.fromEntries(variables), PERL_BADLANG: '0' },
    cwd,
  };
}
