/**
 * The program that a launcher runs. It is written in Perl, which nearly every Linux system has.
 * Perl forks in a tenth of the supervisor's time and, unlike a shell, can create a session,
 * distinguish a signal from an exit code, and pass on an environment unchanged. The program loads
 * no Perl modules, so it makes system calls by number.
 *
 *     launcher                                    supervisor (descriptor 3)
 *     forks; the child creates a session    ──▶   ready PID CGROUP
 *     the child execs the shell             ◀──   a request
 *       or the exec fails                   ──▶   failed ERRNO STEP
 *     the child has exited                  ──▶   ended STATUS ALONE [PEAK CPU]
 *     waits for all leftover processes, then starts over
 *
 * For a request with `relay`, the child starts the program in a process of its own, copies that
 * process's standard output to a file, and exits with its code as a shell would.
 *
 * On a node with cgroups, the child is created in a group of its own, whose number is CGROUP, or 0 if
 * that failed. A new group costs a tenth of a trivial command, so the launcher may keep the group of
 * a small, successful command for the next. It then reports the group's counters as PEAK and CPU.
 */
import type { ModuleProgram } from '../../process/module-spawner.ts';
import {
  commonProgram,
  READ_BYTES,
  requestTexts,
  systemCalls,
  type StartRequest,
} from '../../process/start-program.ts';

/**
 * The launcher's name in process lists. It is not `perl`, so that a user who kills all Perl
 * processes does not kill the launcher.
 */
export const LAUNCHER_NAME = 'skein-launcher';

/** The launcher's environment variables that hold `ReservedCgroups.prefix` and `reusablePeak`. */
export const CGROUP_PREFIX_VARIABLE = 'SKEIN_CGROUP_PREFIX';
export const REUSABLE_PEAK_VARIABLE = 'SKEIN_REUSABLE_PEAK';

/** With `relay`, the name of the program is found on PATH. */
export interface LaunchRequest extends ModuleProgram, StartRequest {
  /** Path of the named pipe for stdout and stderr. It must already be open for reading. */
  readonly output: string;
  readonly relay?: {
    /** The shell that takes over if the program cannot be executed, as a script without `#!` cannot. */
    readonly shell: string;
    /** The file for standard input, or '' for none. */
    readonly stdin: string;
    /** The file for standard output, or '' for `output`. It is created with the first byte. */
    readonly stdout: string;
    /** The soft limit on open files, or 0 to leave it unchanged. */
    readonly openFiles: number;
    /** By default it is inherited. */
    readonly umask?: number | undefined;
  };
}

/** Returns the strings of a request, or undefined if one contains a NUL byte. */
export function launchTexts(request: LaunchRequest): string[] | undefined {
  const { output, relay } = request;
  const relayed = relay
    ? [relay.shell, relay.stdin, relay.stdout, String(relay.openFiles), String(relay.umask ?? '')]
    : [];
  return requestTexts(request, [output, ...relayed]);
}

/** Returns the launcher's Perl source, or undefined on a platform that it does not support. */
export function launcherProgram(): string | undefined {
  const system = systemCalls();
  if (system === undefined) return undefined;
  return String.raw`${commonProgram(system)}
open(STDIN, '<', '/dev/null') or exit 1;
# Perl opens the socket with close-on-exec, so commands do not inherit it.
open(my $supervisor, '+<&=', 3) or exit 1;
# PR_SET_NAME. PR_SET_CHILD_SUBREAPER: orphaned descendants become children of this process.
syscall(${system.prctl}, 15, my $name = '${LAUNCHER_NAME}', 0, 0, 0);
syscall(${system.prctl}, 36, 1, 0, 0, 0) == 0 or exit 1;
# Like the supervisor, the launcher survives SIGHUP, SIGINT, SIGUSR1, SIGUSR2 and SIGTERM. It blocks
# them (SIG_BLOCK), which a child undoes with one call. A child inherits no pending signal.
my $stop_signals = pack('Q', 1 << 0 | 1 << 1 | 1 << 9 | 1 << 11 | 1 << 14);
syscall(${system.sigprocmask}, 0, $stop_signals, 0, 8) == 0 or exit 1;

my $prefix = $ENV{${CGROUP_PREFIX_VARIABLE}};
my $reusable_peak = $ENV{${REUSABLE_PEAK_VARIABLE}};
my ($count, $group, $clone_arguments, $peak_file, $cpu_file) = 0;
while (1) {
  my $pid = $prefix ? fork_into_cgroup() : -1;
  $pid = fork // exit 1 if $pid < 0;
  launch($group ? $count : 0) if $pid == 0;
  my $gone;
  do { $gone = wait } until $gone == $pid || $gone < 0;
  my $status = $?;
  # WNOHANG: 0 means that a child is alive, -1 that there is none.
  do { $gone = waitpid(-1, 1) } while $gone > 0;
  my $counters = $group && $status == 0 && $gone < 0 ? counters_if_reusable() : '';
  undef $group unless $counters;
  syswrite($supervisor, "ended $status " . ($gone < 0 ? 1 : 0) . "$counters\n");
  1 while $gone >= 0 && wait > 0;
  # A killed child may have left its request unread, and the next child must not run it.
  last if $status & 127;
}
# Let the supervisor close the socket first, or a failed write would look like a killed launcher.
1 while sysread($supervisor, my $unread, 4096);

# Returns -1 if that is not possible.
sub fork_into_cgroup {
  unless ($group) {
    my $path = $prefix . ++$count;
    mkdir($path) && sysopen($group, $path, 0) or undef $group, return -1;
    sysopen($peak_file, "$path/memory.peak", 0);
    sysopen($cpu_file, "$path/cpu.stat", 0);
    # CLONE_INTO_CGROUP; SIGCHLD.
    $clone_arguments = pack('Q11', 1 << 33, 0, 0, 0, 17, 0, 0, 0, 0, 0, fileno $group);
  }
  my $pid = syscall(${system.clone3}, $clone_arguments, length $clone_arguments);
  undef $group, rmdir "$prefix$count" if $pid < 0;
  return $pid;
}

sub counters_if_reusable {
  my ($peak, $cpu) = (first_number($peak_file), first_number($cpu_file));
  return $peak < $reusable_peak ? " $peak $cpu" : '';
}

# Returns 0 if the file is missing.
sub first_number {
  my $text = "\0" x 64;
  syscall(${system.pread}, fileno($_[0]) // -1, $text, length $text, 0);
  $text =~ /(\d+)/ ? $1 : 0;
}

sub launch {
  (my $pid = syscall(${system.setsid})) > 0 or kill('KILL', $$);
  # SIG_UNBLOCK.
  syscall(${system.sigprocmask}, 1, $stop_signals, 0, 8);
  syswrite($supervisor, "ready $pid $_[0]\n");
  my ($confinement, $cwd, $argv, $env, $output, @relay) = read_request($supervisor);
  my ($pipe, $failed);
  # AT_FDCWD; O_WRONLY | O_CLOEXEC.
  ($pipe = syscall(${system.openat}, -100, $output, 0x80001, 0)) >= 0
    && syscall(${system.dup3}, $pipe, 1, 0) >= 0
    && syscall(${system.dup3}, $pipe, 2, 0) >= 0
    && !($failed = confine(@$confinement))
    && chdir($cwd)
    && (@relay ? relay($argv, $env, @relay) : execute($argv->[0], $argv, $env));
  syswrite($supervisor, 'failed ' . ($! + 0) . " $failed\n");
  exit 1;
}

# Returns only if the program's process cannot be created.
sub relay {
  my ($argv, $env, $shell, $stdin, $stdout, $files, $umask) = @_;
  my ($from, $to, $file);
  # The output passes through a pipe, because opening /dev/stdout would truncate a file.
  $stdout eq '' or pipe($from, $to) or return;
  my $pid = fork // return;
  if ($pid == 0) {
    $stdin eq '' or open($file, '<', $stdin) && syscall(${system.dup3}, fileno $file, 0, 0) >= 0
      or give_up('open standard input');
    $stdout eq '' or syscall(${system.dup3}, fileno $to, 1, 0) >= 0 or give_up('open standard output');
    # RLIMIT_NOFILE.
    my $limits = "\0" x 16;
    if ($files > 0 && syscall(${system.prlimit}, 0, 7, 0, $limits) == 0) {
      substr($limits, 0, 8) = pack('Q', $files);
      syscall(${system.prlimit}, 0, 7, $limits, 0);
    }
    umask($umask + 0) if length $umask;
    my $name = $argv->[0];
    my ($path) = map { /^PATH=(.*)/s } @$env;
    for my $each ($name =~ m{/} ? $name : map { (length $_ ? $_ : '.') . "/$name" } split(/:/, $path, -1)) {
      next unless -f $each && -x _;
      execute($each, $argv, $env);
      last;
    }
    execute($shell, [$shell, '-c', 'exec "$@"', $shell, @$argv], $env);
    give_up('start the shell');
  }
  close $supervisor;
  if ($stdout ne '') {
    close $to;
    while (my $length = sysread($from, my $bytes, ${READ_BYTES}) // give_up('read standard output')) {
      $file or open($file, '>', $stdout) or give_up('store standard output');
      for (my $at = 0; $at < $length;) {
        $at += syswrite($file, $bytes, $length - $at, $at) || give_up('store standard output');
      }
    }
    !$file or close $file or give_up('store standard output');
  }
  waitpid($pid, 0) == $pid or give_up('wait for the program');
  exit($? & 127 ? 128 + ($? & 127) : $? >> 8);
}
`;
}
