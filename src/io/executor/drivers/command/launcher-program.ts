/**
 * What a launcher executes. It is Perl, which nearly every Linux has: a process of it is forked in a tenth of the time that
 * the supervisor takes, and unlike a shell it can make a session, tell a signal from an exit code, and hand on an environment
 * untouched. It loads no module, so it calls the system by numbers.
 *
 *     launcher                                    supervisor (descriptor 3)
 *     forks; the child makes its session    ──▶   ready PID
 *     the child turns into the shell        ◀──   a request
 *       or cannot                           ──▶   failed ERRNO
 *     the child has ended                   ──▶   ended STATUS ALONE
 *     waits until all that it left is gone, and begins again
 */

/** `machine` is what the header of a program says of the processor that it is made for. */
const systems: Partial<Record<NodeJS.Architecture, Readonly<Record<Call | 'machine', number>>>> = {
  x64: { machine: 62, prctl: 157, setsid: 112, openat: 257, dup3: 292, execve: 59 },
  arm64: { machine: 183, prctl: 167, setsid: 157, openat: 56, dup3: 24, execve: 221 },
};
type Call = 'prctl' | 'setsid' | 'openat' | 'dup3' | 'execve';

/** In lists of processes. Who ends all that is called `perl` does not meet it. */
export const LAUNCHER_NAME = 'skein-launcher';

/** Linux takes so much of arguments and environment whatever the limits are, pointers included; `spawn` judges what is more. */
const REQUEST_BYTES_MAX = 64 * 1024;

export interface LaunchRequest {
  /** Path of the program, then its arguments. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  /** Named pipe for stdout and stderr, which somebody has open for reading. */
  readonly output: string;
}

/** Its length, then texts with a zero byte behind each. @returns undefined when it is too long, or a text holds such a byte. */
export function encodeRequest({ argv, env, cwd, output }: LaunchRequest): Buffer | undefined {
  const texts = [cwd, output, String(argv.length), ...argv];
  for (const name in env) texts.push(`${name}=${env[name]}`);
  if (texts.some((text) => text.includes('\0'))) return undefined;
  const bytes = Buffer.from(`0000${texts.join('\0')}\0`);
  bytes.writeUInt32BE(bytes.byteLength);
  return bytes.byteLength > REQUEST_BYTES_MAX ? undefined : bytes;
}

/** @returns undefined on a system whose numbers are not known. */
export function launcherProgram(): string | undefined {
  const system = process.platform === 'linux' ? systems[process.arch] : undefined;
  if (system === undefined) return undefined;
  return String.raw`
# A Perl that is made for another processor has other numbers.
open(my $self, '<', '/proc/self/exe') or exit 1;
sysread($self, my $header, 20);
unpack('x4 C', $header) == 2 && unpack('x18 v', $header) == ${system.machine} or exit 1;
close $self;
open(STDIN, '<', '/dev/null') or exit 1;
# Perl closes it when another program is executed.
open(my $supervisor, '+<&=', 3) or exit 1;
# PR_SET_NAME. PR_SET_CHILD_SUBREAPER: whatever loses its parent becomes a child of this process.
syscall(${system.prctl}, 15, my $name = '${LAUNCHER_NAME}', 0, 0, 0);
syscall(${system.prctl}, 36, 1, 0, 0, 0) == 0 or exit 1;
# Perl ignores the first, which commands would inherit. The others are not heeded, as in the supervisor.
$SIG{FPE} = 'DEFAULT';
$SIG{INT} = $SIG{TERM} = $SIG{HUP} = 'IGNORE';

while (1) {
  my $pid = fork // exit 1;
  launch() if $pid == 0;
  my $gone;
  do { $gone = wait } until $gone == $pid || $gone < 0;
  my $status = $?;
  # WNOHANG: 0 says that a child lives, -1 that there is none.
  do { $gone = waitpid(-1, 1) } while $gone > 0;
  syswrite($supervisor, "ended $status " . ($gone < 0 ? 1 : 0) . "\n");
  1 while $gone >= 0 && wait > 0;
  # A child that was killed may have left its request unread, which no other child must find.
  last if $status & 127;
}
# The supervisor hangs up first: it would take a request that it cannot write for a launcher that was killed.
1 while sysread($supervisor, my $unread, 4096);

sub launch {
  syscall(${system.setsid}) > 0 or kill('KILL', $$);
  $SIG{INT} = $SIG{TERM} = $SIG{HUP} = 'DEFAULT';
  syswrite($supervisor, "ready $$\n");
  my $request = '';
  until (length $request >= 4 && length $request == unpack('N', $request)) {
    sysread($supervisor, $request, ${REQUEST_BYTES_MAX}, length $request) or kill('KILL', $$);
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
