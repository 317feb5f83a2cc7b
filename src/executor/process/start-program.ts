/**
 * The Perl code that turns a new process into a module's process, and the request that it reads. A
 * launcher's child runs it, and so does the starter, which serves one request without a launcher.
 *
 * Until it has switched to the module user, the process has the node's rights. Perl therefore starts
 * in `/` without the module's environment, and the request is only data. The process enters the
 * module's directory and executes its program afterwards.
 */
import { accessSync, constants } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { tryOr } from '../../errors.ts';
import type { ModuleUser } from '../shared/confinement.ts';

/** System call numbers on x64 and arm64. `machine` is the ELF header's code for the architecture. */
const numbers = {
  machine: [62, 183],
  prctl: [157, 167],
  setsid: [112, 157],
  openat: [257, 56],
  pread: [17, 67],
  write: [1, 64],
  close: [3, 57],
  sigprocmask: [14, 135],
  dup3: [292, 24],
  execve: [59, 221],
  prlimit: [302, 261],
  setpriority: [141, 140],
  clone3: [435, 435],
  setgroups: [116, 159],
  setresgid: [119, 149],
  setresuid: [117, 147],
  capset: [126, 91],
  closeRange: [436, 436],
  unshare: [272, 97],
  setns: [308, 268],
  mount: [165, 40],
  moveMount: [429, 429],
  unmount: [166, 39],
  pivotRoot: [155, 41],
} as const;

export type SystemCalls = Readonly<Record<keyof typeof numbers, number>>;

/** Requests and relayed output are read in pieces of this size. */
export const READ_BYTES = 64 * 1024;

/** The exit code of a process that could not start its program, as with `env` and `nice`. */
export const START_FAILED = 125;

/** The descriptor from which the starter reads its request. Lower ones go to the program. */
export const REQUEST_FD = 4;

export interface StartRequest {
  /** The path of the program, followed by its arguments. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** The value for `oom_score_adj`. */
  readonly oomScore: number;
  /** The process's nice value. By default it is inherited. */
  readonly niceValue?: number | undefined;
  readonly user: ModuleUser | undefined;
  /** See `HeldOverlay.namespaces`. */
  readonly namespaces?: string | undefined;
}

/**
 * Returns the strings of a request, or undefined if one contains a NUL byte.
 * @param extra Further strings for a launcher.
 */
export function requestTexts(
  { argv, env, cwd, oomScore, niceValue, user, namespaces = '' }: StartRequest,
  extra: readonly string[] = [],
): string[] | undefined {
  const ids = user === undefined ? '' : idsOf(user);
  const confinement = [`${oomScore}`, ids, `${niceValue ?? ''}`, namespaces];
  const texts = [...confinement, cwd, `${extra.length}`, `${argv.length}`, ...extra, ...argv];
  for (const name in env) texts.push(`${name}=${env[name]}`);
  return texts.some((text) => text.includes('\0')) ? undefined : texts;
}

/** Returns a user in the form that `confine` takes. */
export function idsOf({ uid, gid, groups }: ModuleUser): string {
  return [uid, gid, ...groups].join(' ');
}

/**
 * Encodes a request as its length followed by NUL-terminated strings.
 * @param cgroup The directory of the cgroup to join, or '' to stay.
 */
export function encodeRequest(texts: readonly string[], cgroup: string): Buffer {
  const bytes = Buffer.from(`0000${cgroup}\0${texts.join('\0')}\0`);
  bytes.writeUInt32BE(bytes.byteLength);
  return bytes;
}

/** Returns undefined on anything but Linux on x64 or arm64. */
export function systemCalls(): SystemCalls | undefined {
  const column = process.platform === 'linux' ? ['x64', 'arm64'].indexOf(process.arch) : -1;
  if (column < 0) return undefined;
  const entries = Object.entries(numbers).map(([name, row]) => [name, row[column]]);
  return Object.fromEntries(entries) as SystemCalls;
}

/**
 * Finds Perl. The system's copy is preferred, because one on PATH may be a wrapper that needs the
 * user's environment.
 */
export function findPerl(path: string): string | undefined {
  return ['/usr/bin', ...path.split(delimiter).filter((folder) => isAbsolute(folder))]
    .map((folder) => join(folder, 'perl'))
    .find((file) => tryOr(() => accessSync(file, constants.X_OK) === undefined, false));
}

/** Returns the code that both programs begin with. It loads no Perl modules. */
export function commonProgram(system: SystemCalls): string {
  return String.raw`
# Exit if this Perl was built for another architecture, whose system call numbers differ.
open(my $self, '<', '/proc/self/exe') or exit 1;
sysread($self, my $header, 20);
unpack('x4 C', $header) == 2 && unpack('x18 v', $header) == ${system.machine} or exit 1;
close $self;
# Perl ignores SIGFPE, which programs would inherit.
$SIG{FPE} = 'DEFAULT';

sub read_request {
  my ($from) = @_;
  my $request = '';
  until (length $request >= 4 && length $request == unpack('N', $request)) {
    sysread($from, $request, ${READ_BYTES}, length $request) or kill('KILL', $$);
  }
  my ($cgroup, $score, $ids, $nice, $spaces, $cwd, $extras, $count, @env) =
    unpack('x4 (Z*)*', $request);
  my @extra = splice(@env, 0, $extras);
  my @argv = splice(@env, 0, $count);
  return ([$cgroup, $score, $ids, $nice, $spaces], $cwd, \@argv, \@env, @extra);
}

# A Perl file handle would cost a forked child many page faults. The quotes make syscall pass
# a pointer even for a number.
sub write_file {
  # AT_FDCWD; O_WRONLY.
  (my $fd = syscall(${system.openat}, -100, "$_[0]", 1, 0)) >= 0 or return 0;
  my $written = syscall(${system.write}, $fd, "$_[1]", length $_[1]);
  syscall(${system.close}, $fd);
  $written > 0;
}

# Returns what could not be done, or ''.
sub confine {
  my ($cgroup, $score, $ids, $nice, $spaces) = @_;
  $cgroup eq '' or write_file("$cgroup/cgroup.procs", '0') or return 'join the cgroup';
  # Some containers forbid this, and it is only a preference.
  write_file('/proc/self/oom_score_adj', $score);
  # PRIO_PROCESS. This is only a preference too.
  syscall(${system.setpriority}, 0, 0, $nice + 0) if length $nice;
  return $ids eq '' ? '' : switch_user($ids) unless $spaces;
  # O_CLOEXEC. All are opened first, because afterwards their holder is out of reach.
  my @spaces = map { syscall(${system.openat}, -100, "$_", 0x80000, 0) } split(/:/, $spaces);
  # A user namespace belongs to the module user. A mount namespace alone needs the node's rights.
  @spaces == 1
    ? join_namespaces(@spaces) || switch_user($ids)
    : switch_user($ids) || join_namespaces(@spaces);
}

sub join_namespaces {
  syscall(${system.setns}, $_, 0) == 0 or return 'join the mount namespace' for @_;
  '';
}

sub switch_user {
  return '' if $_[0] eq '';
  my ($uid, $gid, @groups) = map { $_ + 0 } split(/ /, $_[0]);
  # CLOSE_RANGE_CLOEXEC: the program gets no descriptor that the node itself has inherited.
  syscall(${system.closeRange}, ${REQUEST_FD}, -1, 4);
  # Only root loses its capabilities with its ID, so capset (version 3) empties the effective,
  # permitted and inheritable sets, and thereby the ambient set. 38 is PR_SET_NO_NEW_PRIVS.
  syscall(${system.setgroups}, scalar @groups, my $list = pack('L*', @groups, 0)) == 0
    && syscall(${system.setresgid}, $gid, $gid, $gid) == 0
    && syscall(${system.setresuid}, $uid, $uid, $uid) == 0
    && syscall(${system.capset}, my $version = pack('L2', 0x20080522, 0), my $none = "\0" x 24) == 0
    && syscall(${system.prctl}, 38, 1, 0, 0, 0) == 0
    ? '' : 'switch to the module user';
}

sub execute {
  my ($file, $argv, $env) = @_;
  syscall(${system.execve}, $file, pack('p*', @$argv, undef), pack('p*', @$env, undef));
}

sub give_up {
  syswrite(STDERR, "skein: cannot $_[0]: $!\n");
  exit ${START_FAILED};
}
`;
}

/** Returns the source of the starter, which becomes the program of one request. */
export function starterProgram(system: SystemCalls): string {
  return String.raw`${commonProgram(system)}
open(my $supervisor, '<&=', ${REQUEST_FD}) or give_up('read the request');
my ($confinement, $cwd, $argv, $env) = read_request($supervisor);
close $supervisor;
my $failed = confine(@$confinement);
give_up($failed) if $failed;
chdir($cwd) or give_up("enter $cwd");
execute($argv->[0], $argv, $env);
give_up("execute $argv->[0]");
`;
}
