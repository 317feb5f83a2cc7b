/**
 * The process of one `run:` module: a shell in its own session and process group, and the pipe for
 * its output.
 */
import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import type { ErrorCode } from '../../../errors.ts';
import type { Progress } from '../../../ports/executor.ts';
import { shellScriptOf } from '../../../core/cell/spec/shell/shell-script.ts';
import { treeOf, type JobTools } from '../job.ts';
import type { LaunchRequest } from './launcher-program.ts';
import type { CommandEnd } from './launcher.ts';
import type { Launchers } from './launchers.ts';
import { spillLongValues } from './long-values.ts';
import type { Cgroup } from '../../process/cgroups/cgroup.ts';
import type { MemoryUse, MemoryWatch } from '../../process/memory-watch.ts';
import { mergeEnvironments } from '../../shared/environment.ts';
import { withGpus } from '../../shared/gpus.ts';
import { MARKER_VARIABLE, type ProgramHead } from '../../shared/messages.ts';
import type { OutputLog } from '../../process/output-log.ts';
import { OutputPipe } from '../../process/output-pipe.ts';
import { killQuietly } from '../../process/process-killer.ts';
import { fatalSignalOf, groupLives, recordTree } from '../../process/process-table.ts';
import type { TreeQuery } from '../../process/process-table.ts';
import { ProgressFile } from '../../workdir/progress-file.ts';
import { directStart, shellCommand } from './program-start.ts';
import { sandboxArguments, sandboxEnvironment } from './sandbox.ts';
import { readsOwnName, writeScriptFile } from './script-file.ts';
import { shellArguments, shellPaths, type Shell } from './shell.ts';
import type { SummaryFile } from './summary.ts';
import { withTemporaryHome } from './temporary-home.ts';
import { executionPaths, type ExecutionDirectory } from '../../workdir/working-directory.ts';
import { OVERLAY_VARIABLE } from '../../hooks/shared-environment.ts';
import { asModuleSees, FIXED_PATH, variablesAsModuleSees } from '../../shared/fixed-path.ts';

/** The exit code of a shell whose last command was killed by SIGKILL. */
const KILLED_CODE = 128 + constants.signals.SIGKILL;
const FIRST_REAL_TIME_SIGNAL = 32;

const NO_SHELL = `neither bash nor sh was found on PATH${process.platform === 'win32' ? '; install Git for Windows, which includes bash, and restart the node' : ''}`;

export interface CommandTools extends JobTools {
  /** The shell for commands, or undefined if the node has neither bash nor sh. */
  readonly shell: Shell | undefined;
  readonly launchers: Launchers;
  /** The cgroup of the job that has these tools. */
  readonly cgroup?: Cgroup;
  /** The shares that the job's sandbox or containers must see. */
  readonly shareRoots?: readonly string[] | undefined;
  /** Whether the job that has these tools runs its shells in a sandbox. */
  readonly isSandboxed?: boolean;
  /** Whether those shells get a throwaway home directory. A sandbox always has one. */
  readonly hasTemporaryHome?: boolean;
}

export interface CommandInit {
  readonly command: string;
  /** The program to run instead of `command`. */
  readonly program?: ProgramHead | undefined;
  /**
   * Whether the shell gets the command with `-c`, so that its last program takes over the process.
   * The command then appears in the process list. A script that reads its own name is exempt.
   */
  readonly isInline?: boolean;
  readonly folder: ExecutionDirectory;
  /**
   * The module's environment variables. The process also gets the node's variables and
   * `folder.env`.
   */
  readonly env: Readonly<Record<string, string>>;
  /**
   * The value of SKEIN_EXECUTION. Every process of the module inherits it, so it identifies the
   * processes to kill.
   */
  readonly mark: string;
  /** Whether other shells have the same mark, so that killing this one must not follow the mark. */
  readonly sharesMark?: boolean;
  readonly log: Pick<OutputLog, 'append' | 'whenDrained' | 'mask'>;
  readonly tools: Pick<
    CommandTools,
    | 'init'
    | 'shell'
    | 'pipes'
    | 'killer'
    | 'spawner'
    | 'cgroup'
    | 'memory'
    | 'gpus'
    | 'isSandboxed'
    | 'shareRoots'
    | 'hasTemporaryHome'
  > & {
    readonly launchers: Pick<Launchers, 'launch'>;
  };
  /** Called shortly after `startCommand` if the process could not be created. */
  readonly onStartFailed: (error: Error) => void;
  readonly onExit: () => void;
  /** Called when every process has closed the output pipe. */
  readonly onOutputEnd: () => void;
}

/**
 * Starts the shell. Returns undefined if that fails, and calls `onStartFailed` with the reason.
 * Throws file-system errors and the errors of `spawn`.
 */
export function startCommand(init: CommandInit): ShellProcess | undefined {
  const { log, tools } = init;
  const direct = directStartOf(init);
  const start = direct ?? startOnNode(init);
  const pipe: OutputPipe = new OutputPipe(
    tools.pipes,
    (bytes) => {
      // If the disk falls behind, stop reading, so that the pipe fills up and the command blocks.
      if (log.append(bytes)) return;
      pipe.pause();
      log.whenDrained(() => pipe.resume());
    },
    init.onOutputEnd,
    log.mask,
  );
  const onEnd = (end: CommandEnd): void => {
    process?.ended(end);
    init.onExit();
  };
  let pid: number | undefined;
  try {
    pid =
      launched(start, pipe, tools, onEnd) ??
      spawned(direct === undefined ? start : startOnNode(init), pipe, init, onEnd);
  } catch (error) {
    pipe.attach(undefined);
    pipe.close();
    throw error;
  }
  const process = pid === undefined ? undefined : new ShellProcess(pid, pipe, init);
  return process;
}

/** The part of `CommandInit` that decides how a shell starts. */
interface StartInit extends Pick<
  CommandInit,
  'command' | 'program' | 'isInline' | 'folder' | 'env' | 'mark'
> {
  readonly log: Pick<OutputLog, 'mask'>;
  readonly tools: Pick<CommandTools, 'shell' | 'gpus'> & {
    readonly init: Pick<CommandTools['init'], 'env' | 'openFiles'>;
  };
}

type Start = Pick<LaunchRequest, 'argv' | 'env' | 'cwd' | 'relay' | 'namespaces'>;

/** Returns the request with which a launcher starts a program without a shell, if that is possible. */
function directStartOf(init: CommandInit): Start | undefined {
  const { program, folder, tools } = init;
  const { shell, isSandboxed, hasTemporaryHome } = tools;
  if (program === undefined || shell === undefined) return undefined;
  if (isSandboxed === true || hasTemporaryHome === true) return undefined;
  if (OVERLAY_VARIABLE in init.env) return undefined;
  const env = environmentOf(init);
  const { openFiles } = tools.init;
  return directStart(program, folder, env, { shell, openFiles });
}

function environmentOf({ folder, env, mark, tools }: StartInit): CommandInit['env'] {
  const paths = shellPaths(folder.env);
  const summary = paths['SKEIN_SUMMARY'];
  const merged = mergeEnvironments([
    tools.init.env,
    // A pipeline that sets this variable itself expects the text in its own file.
    summary === undefined ? {} : { GITHUB_STEP_SUMMARY: summary },
    env,
    paths,
    { [MARKER_VARIABLE]: mark },
  ]);
  delete merged[OVERLAY_VARIABLE];
  return variablesAsModuleSees(withGpus(merged, tools.gpus), folder.fixedRoot);
}

function startOnNode(init: CommandInit): Start {
  const start = startWithHome(init);
  const namespaces = init.env[OVERLAY_VARIABLE];
  return namespaces === undefined ? start : { ...start, namespaces };
}

/** Builds a start with the node's home directory, a temporary one, or that of a sandbox. */
function startWithHome(init: CommandInit): Start {
  const { folder, tools } = init;
  const startWith = (env: CommandInit['env']): Start =>
    startOf({ ...init, tools: { ...tools, init: { ...tools.init, env } } });
  // Programs name their locks and sockets after the working directory, which is no longer unique.
  const nodeEnv =
    folder.fixedRoot === undefined
      ? tools.init.env
      : { ...tools.init.env, TMPDIR: executionPaths(FIXED_PATH).temp };
  if (tools.hasTemporaryHome === true) return startWith(withTemporaryHome(nodeEnv, folder));
  if (tools.isSandboxed !== true)
    return nodeEnv === tools.init.env ? startOf(init) : startWith(nodeEnv);
  const start = startWith(sandboxEnvironment(tools.init.env, folder));
  return { ...start, argv: sandboxArguments(start.argv, folder, tools.init, tools.shareRoots) };
}

/**
 * Builds the arguments, environment and working directory of the shell. Throws file-system errors.
 */
export function startOf(init: StartInit): Start {
  const { program, isInline, folder, env, log, tools } = init;
  const { shell } = tools;
  if (shell === undefined) throw new Error(NO_SHELL);
  const command = program === undefined ? init.command : shellCommand(program, folder, shell);
  const { openFiles } = tools.init;
  const whole = environmentOf(init);
  // A value that contains a secret stays in the environment, because it must not reach the disk.
  const movable = Object.keys(env).filter(
    (name) =>
      whole[name] === asModuleSees(env[name]!, folder.fixedRoot) &&
      log.mask?.nameIn(env[name]!) === undefined,
  );
  const short = spillLongValues(command, whole, movable, folder.path, shell.name);
  const limit = openFiles === 0 ? '' : `ulimit -S -n ${openFiles};`;
  const script = shellScriptOf(short.command);
  let args: string[];
  if (script !== undefined && (isInline !== true || readsOwnName(script))) {
    const start = writeScriptFile(script, shell, folder, short.read);
    args = shellArguments(shell, start, folder.path, limit);
  } else if (isInline === true)
    args = [...shell.arguments, '-c', limit + short.read + short.command];
  else args = shellArguments(shell, short.command, folder.path, limit + short.read);
  const seen = (text: string): string => asModuleSees(text, folder.fixedRoot);
  return {
    argv: [shell.path, ...args.map(seen)],
    env: variablesAsModuleSees(short.env, folder.fixedRoot),
    cwd: seen(folder.work),
  };
}

/**
 * Starts the shell through a launcher, a helper process that forks faster than the supervisor.
 * Returns the shell's process ID, or undefined if no launcher is available.
 */
function launched(
  start: Start,
  pipe: OutputPipe,
  { launchers, spawner, cgroup }: CommandInit['tools'],
  onEnd: (end: CommandEnd) => void,
): number | undefined {
  if (pipe.path === undefined) return undefined;
  const pid = launchers.launch(spawner.confine({ ...start, cgroup, output: pipe.path }), (end) => {
    pipe.release();
    onEnd(end);
  });
  if (pid !== undefined) pipe.lend();
  return pid;
}

/** Spawns the shell directly. Returns its process ID, or undefined if spawning failed. */
function spawned(
  start: Start,
  pipe: OutputPipe,
  { onStartFailed, tools }: CommandInit,
  onEnd: (end: CommandEnd) => void,
): number | undefined {
  const child = tools.spawner.spawn({
    ...start,
    cgroup: tools.cgroup,
    stdio: ['ignore', pipe.target, pipe.target],
    ps: tools.shell?.ps,
    isCommand: true,
  });
  pipe.attach(child);
  if (child.pid === undefined)
    child.once('error', (error) => {
      pipe.close();
      onStartFailed(error);
    });
  else watchExit(child, pipe, onEnd);
  return child.pid;
}

/**
 * Node.js reports a death by a real-time signal as exit code 0. It reads pending output, or its
 * end, before it waits for the child, so the signal can still be found at that moment. It is
 * reported as a launcher reports it. process/DESIGN.md lists the cases that this misses.
 */
function watchExit(child: ChildProcess, pipe: OutputPipe, onEnd: (end: CommandEnd) => void): void {
  let fatal = 0;
  // The end of the output may be read only after the exit, so every chunk needs a check.
  if (process.platform === 'linux') pipe.onRead(() => (fatal = fatalSignalOf(child.pid!)));
  child.once('exit', (code, signal) => {
    const isRealTime = code === 0 && fatal >= FIRST_REAL_TIME_SIGNAL;
    onEnd({ code: isRealTime ? 128 + fatal : code, signal, isAlone: false });
  });
}

/** The step that decides the result of a failed module. */
export interface StepFailure {
  /** The step's name, or '' if the error belongs to no step. */
  readonly name: string;
  /** The end of the step's output. */
  readonly tail: string;
  /** The error, unless it follows from the step's exit status. */
  readonly error: { readonly code: ErrorCode; readonly message: string } | undefined;
  /** Whether the module had been cancelled or had timed out before the step ended. */
  readonly wasCancelled: boolean;
}

/** What a job runs: one shell, or a sequence of steps that behaves like one. */
export interface CommandProcess extends Omit<ShellProcess, 'pid' | 'memory' | 'ended'> {
  readonly memory: Pick<MemoryUse, 'peak' | 'oomKilled'>;
  /** The process group of a single shell. */
  readonly pid?: number;
  /** The process groups of the steps that may still have processes. */
  readonly groups?: readonly number[];
  /** Like `terminate`, for processes that have already received a stop signal. */
  interrupt?(): void;
  readonly failedStep?: StepFailure | undefined;
  /** The summary files of the steps that have started. */
  readonly summaries?: readonly SummaryFile[];
}

export class ShellProcess {
  /** The ID of the shell's process and of its process group. */
  readonly pid: number;
  readonly #pipe: OutputPipe;
  readonly #progress: ProgressFile;
  readonly #tree: TreeQuery;
  readonly #killer: CommandInit['tools']['killer'];
  readonly #watch: MemoryWatch;
  readonly #memory: MemoryUse;
  #end: CommandEnd | undefined;

  constructor(pid: number, pipe: OutputPipe, init: CommandInit) {
    this.pid = pid;
    this.#pipe = pipe;
    this.#progress = new ProgressFile(init.folder.env['SKEIN_PROGRESS'] ?? '');
    const tree = treeOf(pid, init.mark);
    this.#tree = init.sharesMark === true ? { ...tree, owns: () => false } : tree;
    this.#killer = init.tools.killer;
    this.#watch = init.tools.memory;
    this.#memory = this.#watch.begin(pid, true, init.tools.cgroup);
  }

  /** Whether the shell is still running. */
  get running(): boolean {
    return this.#end === undefined;
  }

  /** The shell's exit status. The code and signal are null while it is running. */
  get exit(): CommandEnd {
    return this.#end ?? { code: null, signal: null, isAlone: false };
  }

  /**
   * The command's peak memory use, and whether the OOM killer hit it. Both are final once the shell
   * has exited.
   */
  get memory(): Readonly<MemoryUse> {
    return this.#memory;
  }

  /** Whether all of the command's output has been read. */
  get outputEnded(): boolean {
    return this.#pipe.ended;
  }

  /** Whether any process in the shell's group is still alive. */
  get groupLives(): boolean {
    return groupLives(this.pid);
  }

  /** Records the shell's exit and stops sampling its memory. */
  ended(end: CommandEnd): void {
    this.#end = end;
    this.#watch.end(this.#memory, end.signal === 'SIGKILL' || end.code === KILLED_CODE);
  }

  /** Sends SIGTERM to the process group. */
  terminate(): void {
    recordTree(this.#tree);
    killQuietly(-this.pid, 'SIGTERM');
  }

  /**
   * Sends SIGKILL to the background processes that remain in the group after the shell has exited.
   */
  killGroup(): void {
    if (!this.exit.isAlone && process.platform !== 'win32') killQuietly(-this.pid);
  }

  /** Sends SIGKILL to the whole process tree, until no killable process is left. */
  async killTree(): Promise<void> {
    await this.#killer.kill(this.#tree);
  }

  /** Returns the command's progress, or undefined if it has not changed since the last call. */
  readProgress(): Promise<Progress | undefined> {
    return this.#progress.read();
  }

  /** Stops reading the command's output. */
  close(): void {
    this.#pipe.close();
  }
}
