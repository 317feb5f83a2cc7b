/** The process of one `run:` module: a shell that leads a session and group of its own, and the pipe that it prints to. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import type { Progress } from '../../../../ports/executor.ts';
import { treeOf, type JobTools } from '../job.ts';
import type { LaunchRequest } from './launcher-program.ts';
import type { CommandEnd } from './launcher.ts';
import type { Launchers } from './launchers.ts';
import { handOver } from './long-values.ts';
import type { MemoryUse, MemoryWatch } from '../../process/memory-watch.ts';
import { MARKER_VARIABLE } from '../../shared/messages.ts';
import type { OutputLog } from '../../process/output-log.ts';
import { OutputPipe } from '../../process/output-pipe.ts';
import { killQuietly } from '../../process/process-killer.ts';
import { groupLives, noteTree } from '../../process/process-table.ts';
import type { TreeQuery } from '../../process/process-table.ts';
import { ProgressFile } from '../../workdir/progress-file.ts';
import { shellArguments, type Shell } from './shell.ts';
import type { WorkFolder } from '../../workdir/working-directory.ts';

/** How a shell says that its last command was ended by SIGKILL. */
const KILLED_CODE = 128 + constants.signals.SIGKILL;

export interface CommandTools extends JobTools {
  /** Is undefined if the node has neither bash nor sh. */
  readonly shell: Shell | undefined;
  readonly launchers: Launchers;
}

export interface CommandInit {
  readonly command: string;
  readonly folder: WorkFolder;
  /** Variables of the module, besides those of the node and of the folder. */
  readonly env: Readonly<Record<string, string>>;
  /** What all processes of the module carry in their environment. */
  readonly mark: string;
  readonly log: OutputLog;
  readonly tools: Pick<
    CommandTools,
    'init' | 'shell' | 'pipes' | 'launchers' | 'killer' | 'memory'
  >;
  /** There is no process, as is known a moment after `startCommand`. */
  readonly onStartFailed: (error: Error) => void;
  readonly onExit: () => void;
  /** Nobody is left who could print. */
  readonly onOutputEnd: () => void;
}

/** @returns undefined when there is no process; `onStartFailed` says why. Throws file-system errors, and what `spawn` throws. */
export function startCommand(init: CommandInit): CommandProcess | undefined {
  const { log, tools } = init;
  const start = startOf(init);
  const pipe: OutputPipe = new OutputPipe(
    tools.pipes,
    (bytes) => {
      // What the disk does not take at once stays in the pipe, and the command waits.
      if (log.append(bytes)) return;
      pipe.pause();
      log.whenDrained(() => pipe.resume());
    },
    init.onOutputEnd,
  );
  const onEnd = (end: CommandEnd): void => {
    process?.ended(end);
    init.onExit();
  };
  const pid = launched(start, pipe, tools.launchers, onEnd) ?? spawned(start, pipe, init, onEnd);
  const process = pid === undefined ? undefined : new CommandProcess(pid, pipe, init);
  return process;
}

type Start = Omit<LaunchRequest, 'output'>;

/** What is executed, whoever starts it. Throws file-system errors. */
function startOf({ command, folder, env, mark, tools }: CommandInit): Start {
  const { shell } = tools;
  if (shell === undefined) throw new Error('neither bash nor sh was found on PATH');
  const { openFiles, env: nodeEnv } = tools.init;
  const whole = { ...nodeEnv, ...env, ...folder.env, [MARKER_VARIABLE]: mark };
  const { env: short, read } = handOver(whole, Object.keys(env), folder.path, shell.name);
  const limit = openFiles === 0 ? '' : `ulimit -S -n ${openFiles};`;
  const argv = [shell.path, ...shellArguments(shell, command, folder.path, `${limit}${read}`)];
  return { argv, env: short, cwd: folder.work };
}

/** By a launcher. @returns its process id; undefined when none can take it. */
function launched(
  start: Start,
  pipe: OutputPipe,
  launchers: Launchers,
  onEnd: (end: CommandEnd) => void,
): number | undefined {
  if (pipe.path === undefined) return undefined;
  const pid = launchers.launch({ ...start, output: pipe.path }, (end) => {
    pipe.release();
    onEnd(end);
  });
  if (pid !== undefined) pipe.lend();
  return pid;
}

/** By this process. @returns its process id; undefined when there is no process. */
function spawned(
  { argv: [program = '', ...args], env, cwd }: Start,
  pipe: OutputPipe,
  { onStartFailed }: CommandInit,
  onEnd: (end: CommandEnd) => void,
): number | undefined {
  let child: ChildProcess;
  try {
    child = spawn(program, args, {
      cwd,
      env,
      stdio: ['ignore', pipe.target, pipe.target],
      // Own session and process group: signals reach all of it, and none of ours reach it.
      detached: true,
      windowsHide: true,
    });
  } catch (error) {
    pipe.attach(undefined);
    pipe.close();
    throw error;
  }
  pipe.attach(child);
  if (child.pid === undefined)
    child.once('error', (error) => {
      pipe.close();
      onStartFailed(error);
    });
  else child.once('exit', (code, signal) => onEnd({ code, signal, isAlone: false }));
  return child.pid;
}

export class CommandProcess {
  /** Process id of the shell, and of its group. */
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
    this.#tree = treeOf(pid, init.mark);
    this.#killer = init.tools.killer;
    this.#watch = init.tools.memory;
    this.#memory = this.#watch.begin(pid);
  }

  /** Whether the shell has not ended yet. */
  get running(): boolean {
    return this.#end === undefined;
  }

  /** How the shell ended. */
  get exit(): CommandEnd {
    return this.#end ?? { code: null, signal: null, isAlone: false };
  }

  /** What it took of the memory, and whether there was enough: known for good once the shell has ended. */
  get memory(): Readonly<MemoryUse> {
    return this.#memory;
  }

  /** Whether all that was printed has been read. */
  get outputEnded(): boolean {
    return this.#pipe.ended;
  }

  /** Whether the shell, or what it started and has not left its group, lives. */
  get groupLives(): boolean {
    return groupLives(this.pid);
  }

  /** The shell has ended: nobody looks at its memory any more. */
  ended(end: CommandEnd): void {
    this.#end = end;
    this.#watch.end(this.#memory, end.signal === 'SIGKILL' || end.code === KILLED_CODE);
  }

  /** SIGTERM for the group. */
  terminate(): void {
    noteTree(this.#tree);
    killQuietly(-this.pid, 'SIGTERM');
  }

  /** SIGKILL for the group: what a command left in the background when it ended. */
  killGroup(): void {
    if (!this.exit.isAlone) killQuietly(-this.pid);
  }

  /** SIGKILL for the whole tree, until nothing of it is left that can be ended. */
  async killTree(): Promise<void> {
    await this.#killer.kill(this.#tree);
  }

  /** @returns undefined when the command has said nothing new of how far it is. */
  readProgress(): Promise<Progress | undefined> {
    return this.#progress.read();
  }

  /** Reads no more of what is printed. */
  close(): void {
    this.#pipe.close();
  }
}
