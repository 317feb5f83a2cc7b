/**
 * The program that a launcher runs. It is written in Perl, which nearly every Linux system has.
 * Perl forks in a tenth of the supervisor's time and, unlike a shell, can create a session,
 * distinguish a signal from an exit code, and pass on an environment unchanged. The program loads
 * no Perl modules, so it makes system calls by number.
 *
 *     launcher                                    supervisor (descriptor 3)
 *     forks; the child creates a session    ──▶   ready PID
 *     the child execs the shell             ◀──   a request
 *       or the exec fails                   ──▶   failed ERRNO
 *     the child has exited                  ──▶   ended STATUS ALONE
 *     waits for all leftover processes, then starts over
 *
 * For a request with `relay`, the child starts the program in a process of its own, copies that
 * process's standard output to a file, and exits with its code as a shell would.
 */

/**
 * System call numbers by architecture. `machine` is the ELF header's code for that architecture.
 */
const systems: Partial<Record<NodeJS.Architecture, Readonly<Record<Call | 'machine', number>>>> = {
  x64: { machine: 62, prctl: 157, setsid: 112, openat: 257, dup3: 292, execve: 59, prlimit: 302 },
  arm64: { machine: 183, prctl: 167, setsid: 157, openat: 56, dup3: 24, execve: 221, prlimit: 261 },
};
type Call = 'prctl' | 'setsid' | 'openat' | 'dup3' | 'execve' | 'prlimit';

/**
 * The launcher's name in process lists. It is not `perl`, so that a user who kills all Perl
 * processes does not kill the launcher.
 */
export const LAUNCHER_NAME = 'skein-launcher';

/** A request is read in pieces of this size. Only `execve` limits its length. */
const READ_BYTES = 64 * 1024;

/** The exit code if a program's streams cannot be redirected. `skein exec` uses it for its own failures. */
export const REDIRECT_FAILED = 125;

export interface LaunchRequest {
  /** The path of the program, followed by its arguments. With `relay`, a name is found on PATH. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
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
  };
}

/**
 * Encodes a request as its length followed by NUL-terminated strings. Returns undefined if a
 * string contains a NUL byte.
 */
export function encodeRequest({
  argv,
  env,
  cwd,
  output,
  relay,
}: LaunchRequest): Buffer | undefined {
  const relayed = relay ? [relay.shell, relay.stdin, relay.stdout, String(relay.openFiles)] : [];
  const texts = [cwd, output, String(relayed.length), String(argv.length), ...relayed, ...argv];
  for (const name in env) texts.push(`${name}=${env[name]}`);
  if (texts.some((text) => text.includes('\0'))) return undefined;
  const bytes = Buffer.from(`0000${texts.join('\0')}\0`);
  bytes.writeUInt32BE(bytes.byteLength);
  return bytes;
}

/**
 * Returns the launcher's Perl source, or undefined on a platform that has no entry in `systems`.
 */
export function launcherProgram(): string | undefined {
  const system = process.platform === 'linux' ? systems[process.arch] : undefined;
  if (system === undefined) return undefined;
  return String.raw`
# Exit if this Perl was built for another architecture, whose system call numbers differ.
open(my $self, '<', '/proc/self/exe') or exit 1;
sysread($self, my $header, 20);
unpack('x4 C', $header) == 2 && unpack('x18 v', $header) == ${system.machine} or exit 1;
close $self;
open(STDIN, '<', '/dev/null') or exit 1;
# Perl opens the socket with close-on-exec, so commands do not inherit it.
open(my $supervisor, '+<&=', 3) or exit 1;
# PR_SET_NAME. PR_SET_CHILD_SUBREAPER: orphaned descendants become children of this process.
syscall(${system.prctl}, 15, my $name = '${LAUNCHER_NAME}', 0, 0, 0);
syscall(${system.prctl}, 36, 1, 0, 0, 0) == 0 or exit 1;
# Perl ignores SIGFPE, which commands would inherit. Stop signals are ignored, as in the supervisor.
$SIG{FPE} = 'DEFAULT';
$SIG{INT} = $SIG{TERM} = $SIG{HUP} = 'IGNORE';

while (1) {
  my $pid = fork // exit 1;
  launch() if $pid == 0;
  my $gone;
  do { $gone = wait } until $gone == $pid || $gone < 0;
  my $status = $?;
  # WNOHANG: 0 means that a child is alive, -1 that there is none.
  do { $gone = waitpid(-1, 1) } while $gone > 0;
  syswrite($supervisor, "ended $status " . ($gone < 0 ? 1 : 0) . "\n");
  1 while $gone >= 0 && wait > 0;
  # A killed child may have left its request unread, and the next child must not run it.
  last if $status & 127;
}
# Let the supervisor close the socket first, or a failed write would look like a killed launcher.
1 while sysread($supervisor, my $unread, 4096);

sub launch {
  syscall(${system.setsid}) > 0 or kill('KILL', $$);
  $SIG{INT} = $SIG{TERM} = $SIG{HUP} = 'DEFAULT';
  syswrite($supervisor, "ready $$\n");
  my $request = '';
  until (length $request >= 4 && length $request == unpack('N', $request)) {
    sysread($supervisor, $request, ${READ_BYTES}, length $request) or kill('KILL', $$);
  }
  my ($cwd, $output, $relayed, $count, @env) = unpack('x4 (Z*)*', $request);
  my @relay = splice(@env, 0, $relayed);
  my @argv = splice(@env, 0, $count);
  my $pipe;
  # AT_FDCWD; O_WRONLY | O_CLOEXEC.
  chdir($cwd)
    && ($pipe = syscall(${system.openat}, -100, $output, 0x80001, 0)) >= 0
    && syscall(${system.dup3}, $pipe, 1, 0) >= 0
    && syscall(${system.dup3}, $pipe, 2, 0) >= 0
    && (@relay ? relay(\@argv, \@env, @relay) : execute($argv[0], \@argv, \@env));
  syswrite($supervisor, 'failed ' . ($! + 0) . "\n");
  exit 1;
}

sub execute {
  my ($file, $argv, $env) = @_;
  syscall(${system.execve}, $file, pack('p*', @$argv, undef), pack('p*', @$env, undef));
}

# Returns only if the program's process cannot be created.
sub relay {
  my ($argv, $env, $shell, $stdin, $stdout, $files) = @_;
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

sub give_up {
  syswrite(STDERR, "skein: cannot $_[0]: $!\n");
  exit ${REDIRECT_FAILED};
}
`;
}
