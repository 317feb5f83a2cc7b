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
 */

/**
 * System call numbers by architecture. `machine` is the ELF header's code for that architecture.
 */
const systems: Partial<Record<NodeJS.Architecture, Readonly<Record<Call | 'machine', number>>>> = {
  x64: { machine: 62, prctl: 157, setsid: 112, openat: 257, dup3: 292, execve: 59 },
  arm64: { machine: 183, prctl: 167, setsid: 157, openat: 56, dup3: 24, execve: 221 },
};
type Call = 'prctl' | 'setsid' | 'openat' | 'dup3' | 'execve';

/**
 * The launcher's name in process lists. It is not `perl`, so that a user who kills all Perl
 * processes does not kill the launcher.
 */
export const LAUNCHER_NAME = 'skein-launcher';

/** A request is read in pieces of this size. Only `execve` limits its length. */
const READ_BYTES = 64 * 1024;

export interface LaunchRequest {
  /** The path of the program, followed by its arguments. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** Path of the named pipe for stdout and stderr. It must already be open for reading. */
  readonly output: string;
}

/**
 * Encodes a request as its length followed by NUL-terminated strings. Returns undefined if a
 * string contains a NUL byte.
 */
export function encodeRequest({ argv, env, cwd, output }: LaunchRequest): Buffer | undefined {
  const texts = [cwd, output, String(argv.length), ...argv];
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
  my ($cwd, $output, $count, @env) = unpack('x4 (Z*)*', $request);
  my @argv = splice(@env, 0, $count);
  my $pipe;
  # AT_FDCWD; O_WRONLY | O_CLOEXEC.
  chdir($cwd)
    && ($pipe = syscall(${system.openat}, -100, $output, 0x80001, 0)) >= 0
    && syscall(${system.dup3}, $pipe, 1, 0) >= 0
    && syscall(${system.dup3}, $pipe, 2, 0) >= 0
    && syscall(${system.execve}, $argv[0], pack('p*', @argv, undef), pack('p*', @env, undef));
  syswrite($supervisor, 'failed ' . ($! + 0) . "\n");
  exit 1;
}
`;
}
