/**
 * Creates the processes of modules. Before any user code runs, a process joins its cgroup, becomes
 * a preferred victim of the OOM killer, lowers its CPU priority, and switches to the module user
 * (`start-program.ts`).
 */
import type { ChildProcess, IOType } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tryOr } from '../../errors.ts';
import { textOf } from '../../io/process-limits.ts';
import { runProgramSync } from '../../process/run-program.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { MARKER_VARIABLE } from '../shared/messages.ts';
import { lowerAutogroup, lowerDescendantSessions } from './autogroups.ts';
import type { Cgroup } from './cgroups/cgroup.ts';
import { oomScoreOf } from './cgroups/limits.ts';
import {
  lateLowPriorityStart,
  lowerProcess,
  lowPriorityStart,
  niceValueOf,
  type LowPriorityStart,
} from './priority.ts';
import type { ProcessKiller } from './process-killer.ts';
import type { ProcessTable } from './process-table.ts';
import {
  commonProgram,
  encodeRequest,
  findPerl,
  idsOf,
  REQUEST_FD,
  requestTexts,
  starterProgram,
  systemCalls,
  type StartRequest,
} from './start-program.ts';

const STARTER_NAME = 'skein-starter';

export interface ModuleProgram extends Pick<StartRequest, 'argv' | 'env' | 'cwd' | 'namespaces'> {
  readonly cgroup?: Cgroup | undefined;
}

export interface SpawnRequest extends ModuleProgram {
  /** The descriptors from 0 up to at most 3. */
  readonly stdio: readonly (IOType | number)[];
  /** See `ProcessKiller.spawnRoot`. */
  readonly ps?: string | undefined;
  /** Whether the process serves only one command, so that its start must be cheap. */
  readonly isCommand?: boolean;
}

export class ModuleSpawner {
  readonly #killer: ProcessKiller;
  readonly #path: string;
  readonly #user: ModuleUser | undefined;
  readonly #nice: number;
  /** The running roots whose first children may still have the node's priority. */
  readonly #lateRoots = new Set<number>();
  readonly #ownScore = Number(textOf('/proc/self/oom_score_adj'));

  /**
   * @param path The node's PATH.
   * @param nice The value of `--module-nice`.
   */
  constructor(killer: ProcessKiller, path: string, user?: ModuleUser, nice = 0) {
    this.#killer = killer;
    this.#path = path;
    this.#user = user;
    this.#nice = nice;
  }

  /** Adds what every process of a module must do before it executes its program. */
  confine<Program extends ModuleProgram>(program: Program): Program & StartRequest {
    const oomScore = oomScoreOf(program.cgroup?.limits, this.#ownScore);
    return { ...program, oomScore, niceValue: niceValueOf(this.#nice), user: this.#user };
  }

  /** Starts a program without a launcher, as the root of a process tree. Throws like `spawn`. */
  spawn(program: SpawnRequest): ChildProcess {
    const request = this.confine(program);
    if ((request.cgroup ?? request.user ?? request.namespaces) !== undefined)
      return this.#start(request);
    const { argv, env, cwd, stdio, ps, oomScore } = request;
    const prepare = request.isCommand === true ? lateLowPriorityStart : lowPriorityStart;
    const start = prepare([argv[0] ?? '', ...argv.slice(1)], this.#nice, env['PATH']);
    const [file, ...args] = start.argv;
    // The child inherits the score. Setting it afterwards would miss the child's first children.
    setOomScore(oomScore);
    try {
      const child = this.#killer.spawnRoot(file, args, { cwd, env, stdio: [...stdio] }, ps);
      this.#lower(child, start);
      return child;
    } finally {
      setOomScore(this.#ownScore);
    }
  }

  /** Lowers the priority of the processes and sessions that were not lowered when they started. */
  lowerRemaining(table: ProcessTable): void {
    if (this.#lateRoots.size > 0)
      for (const { pid } of table.findTree({ groups: this.#lateRoots, known: new Map() }))
        lowerProcess(pid, this.#nice);
    this.#lateRoots.clear();
    lowerDescendantSessions(table, this.#nice);
  }

  #lower(child: ChildProcess, { onSpawn, isLate }: LowPriorityStart): void {
    const { pid } = child;
    if (pid === undefined) return;
    onSpawn(pid);
    if (!isLate) return;
    this.#lateRoots.add(pid);
    child.once('exit', () => this.#lateRoots.delete(pid));
  }

  #start(request: SpawnRequest & StartRequest): ChildProcess {
    const starter = findStarter(this.#path);
    if (typeof starter === 'string') throw new Error(starter);
    const texts = requestTexts(request);
    if (texts === undefined)
      throw new Error('an argument or an environment variable contains a NUL byte');
    const bytes = encodeRequest(texts, request.cgroup?.enter() ?? '');
    const inherited = Array.from({ length: REQUEST_FD }, (_, fd) => request.stdio[fd] ?? 'ignore');
    const child = this.#killer.spawnRoot(starter.perl, ['-e', starter.program], {
      argv0: STARTER_NAME,
      cwd: '/',
      env: { [MARKER_VARIABLE]: request.env[MARKER_VARIABLE] },
      stdio: [...inherited, 'pipe'],
    });
    const channel = (child.stdio as readonly unknown[] | undefined)?.[REQUEST_FD];
    if (channel instanceof Socket)
      channel
        .on('error', () => channel.destroy())
        .resume()
        .end(bytes);
    if (child.pid !== undefined) lowerAutogroup(child.pid, this.#nice);
    return child;
  }
}

/** Sets a process's `oom_score_adj`, if the system allows it. */
export function setOomScore(score: number, pid: number | 'self' = 'self'): void {
  if (process.platform === 'linux')
    tryOr(() => writeFileSync(`/proc/${pid}/oom_score_adj`, `${score}`), null);
}

/** Returns the starter, or the reason why this system cannot run it. */
export function findStarter(
  path: string,
): { readonly perl: string; readonly program: string } | string {
  const system = systemCalls();
  if (system === undefined) return 'this system is not Linux on x64 or arm64';
  const perl = findPerl(path);
  return perl === undefined ? 'Perl is not installed' : { perl, program: starterProgram(system) };
}

/**
 * Returns a command line that runs a helper program, found on PATH, as the module user. Its first
 * program has the node's rights, so no module may control its environment or working directory.
 */
export function asUser(
  user: ModuleUser | undefined,
  argv: readonly [string, ...string[]],
): readonly [string, ...string[]] {
  if (user === undefined) return argv;
  const starter = findStarter(process.env['PATH'] ?? '');
  if (typeof starter === 'string') throw new Error(starter);
  const program = `${commonProgram(systemCalls()!)}
my $failed = confine('', ${oomScoreOf(undefined, 0)}, '${idsOf(user)}');
give_up($failed) if $failed;
exec { $ARGV[0] } @ARGV or give_up("execute $ARGV[0]");`;
  return [starter.perl, '-e', program, '--', ...argv];
}

/** The capabilities with which the node manages another user's processes and files, by bit. */
const CAPABILITIES = {
  CAP_SETUID: 7n,
  CAP_SETGID: 6n,
  CAP_KILL: 5n,
  CAP_SYS_PTRACE: 19n,
  CAP_CHOWN: 0n,
  CAP_FOWNER: 3n,
  CAP_DAC_OVERRIDE: 1n,
};

/** Tries the switch to the module user in a new process. Returns why it cannot work, or ''. */
export function moduleUserProblem(user: ModuleUser): string {
  if (user.uid === 0) return 'the module user is root';
  const starter = findStarter(process.env['PATH'] ?? '');
  if (typeof starter === 'string') return starter;
  // A child reports its own capabilities, because the supervisor gets only inherited ones too.
  const program = `${commonProgram(systemCalls()!)}
open(my $status, '<', '/proc/self/status') or give_up('read /proc');
syswrite(STDOUT, join('', <$status>));
my $failed = confine('', 0, '${idsOf(user)}');
give_up($failed) if $failed;`;
  const { ok, stdout, stderr } = runProgramSync(starter.perl, '-e', program);
  const effective = /^CapEff:\s*(\w+)$/m.exec(stdout)?.[1];
  if (effective === undefined) return `${starter.perl} does not work on this system`;
  const missing = Object.entries(CAPABILITIES)
    .filter(([, bit]) => ((BigInt(`0x${effective}`) >> bit) & 1n) === 0n)
    .map(([name]) => name);
  if (missing.length > 0) return `the node lacks the capabilities ${missing.join(', ')}`;
  return ok ? '' : `the node ${stderr.trim().replace(/^.*skein: /s, '')}`;
}
