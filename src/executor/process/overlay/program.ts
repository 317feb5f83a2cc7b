/**
 * The Perl programs that give a module a private, writable view of a shared directory: an overlay at
 * the directory's own path, in a new mount namespace. Each then becomes the module's program.
 */
import type { OverlayKind } from '../../../ports/packages.ts';
import {
  commonProgram,
  findPerl,
  systemCalls,
  type StartRequest,
  type SystemCalls,
} from '../start-program.ts';
import { CLONE_NEWNS, isolateDirectoryCode } from './mount-namespace.ts';

type Start = Pick<StartRequest, 'argv' | 'env' | 'cwd'>;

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
export function inOverlay(start: Start, namespaces: string): Start {
  return throughPerl(start, joinCode, [namespaces]);
}

function mountCode(system: SystemCalls): string {
  return String.raw`${isolateDirectoryCode(system)}
my ($kind, $shared, $directory) = splice(@ARGV, 0, 3);
my ($upper, $work) = ("$directory/${CHANGES_NAME}", "$directory/work");
mkdir($_) or give_up("create $_") for ($directory, $upper, $work);
if ($kind eq 'unprivileged') {
  my ($uid, $gid) = ($> + 0, $) + 0);
  # The kernel lets no mount of a user namespace reach the host.
  syscall(${system.unshare}, ${CLONE_NEWUSER | CLONE_NEWNS}) == 0
    && write_file('/proc/self/setgroups', 'deny')
    && write_file('/proc/self/uid_map', "$uid $uid 1")
    && write_file('/proc/self/gid_map', "$gid $gid 1")
    or give_up('create a user namespace');
} else {
  isolate_directory($shared);
}
my @paths = map { s/([\\,:])/\\$1/gr } ($shared, $upper, $work);
# Without "volatile", unmounting would sync the whole file system.
my $options = sprintf('lowerdir=%s,upperdir=%s,workdir=%s,volatile', @paths);
$options .= $kind eq 'unprivileged' ? ',userxattr' : ',redirect_dir=on';
my $type = 'overlay';
syscall(${system.mount}, $type, $shared, $type, 0, $options) == 0
  or give_up("mount an overlay on $shared");`;
}

function joinCode(system: SystemCalls): string {
  return String.raw`
# All are opened first, because a user namespace has no access to the process that holds them.
my @namespaces = map { open(my $file, '<', $_) or give_up("open $_"); $file } split(/:/, shift);
syscall(${system.setns}, fileno($_), 0) == 0 or give_up('join the overlay') for @namespaces;`;
}

const EXECUTE = String.raw`
my $cwd = shift;
chdir($cwd) or give_up("enter $cwd");
delete $ENV{PERL_BADLANG};
for my $name (keys %ENV) {
  $ENV{$1} = delete $ENV{$name} if $name =~ /^${HIDDEN}(PERL.*)/s;
}
exec { $ARGV[0] } @ARGV or give_up("execute $ARGV[0]");`;

function throughPerl(
  { argv, env, cwd }: Start,
  codeFor: (system: SystemCalls) => string,
  args: readonly string[],
): Start {
  const system = systemCalls();
  const perl = findPerl(process.env['PATH'] ?? '');
  if (system === undefined || perl === undefined)
    throw new Error('an overlay needs Perl, and Linux on x64 or arm64');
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
