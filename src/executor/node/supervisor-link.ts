/**
 * The node's connection to the supervisor. It starts the process on demand, exchanges messages with
 * it, retires it when it is idle, and reports its death.
 *
 * To retire it, the node sends `await-idle` with a new ID, and the supervisor answers `idle` with that
 * ID once its pools are empty. Any use of the supervisor in between voids the ID. Nothing is sent after
 * `retire`: the next execution starts a successor, without waiting for the old process to exit.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import module from 'node:module';
import { Socket } from 'node:net';
import { errorMessage } from '../../errors.ts';
import { removeTree } from '../../io/disk/remove-tree.ts';
import type { SecretValue } from '../../ports/executor.ts';
import type { Note } from '../../ports/observer.ts';
import { LINE_LENGTH_MAX } from '../shared/limits.ts';
import { LineReader, LineWriter } from '../shared/lines.ts';
import type { Line } from '../shared/lines.ts';
import type { InitHead, NoteHead } from '../shared/messages.ts';
import { credentialsIn } from '../shared/node-credentials.ts';
import { confineGit } from './git-boundary.ts';
import {
  baseEnvironment,
  environmentOfUser,
  supervisorEnvironment,
} from '../shared/environment.ts';
import { clearTaken } from './files.ts';
import { sweepCgroups } from '../process/cgroups/cgroups.ts';
import { openFilesAtStart } from '../process/open-files.ts';
import { ProcessKiller } from '../process/process-killer.ts';
import { keepSpareDescriptors } from '../process/spare-descriptors.ts';
import { clipText } from '../shared/tail.ts';
import { isStablePathName } from '../workdir/stable-paths.ts';
import {
  isSupervisorDirectoryName,
  npmDirectoryPath,
  supervisorDirectoryPath,
} from '../workdir/working-directory.ts';
import { sweepDrivers } from '../drivers/registry.ts';
import { messageOfError } from '../shared/node-condition.ts';

/**
 * After this many consecutive supervisors have died before becoming ready, the next start waits for
 * RETRY_MS.
 */
const FAILURES_MAX = 3;
const RETRY_MS = 2_000;
const STDERR_BYTES_MAX = 2_000;
/** The time that the supervisor gets to exit after `stop` before it is killed. */
const STOP_MS = 5_000;

export interface SupervisorLinkInit extends Pick<
  InitHead,
  'nice' | 'cgroups' | 'enforcesLimits' | 'user' | 'consent' | 'pooledWithFreeMemoryMax'
> {
  /** The path of the supervisor's script. */
  readonly program: string;
  readonly workDir: string;
  readonly pooledMax: number;
  readonly launchersMax: number;
  readonly graceMs: number;
  /** The time without use after which the supervisor is retired, if its pools are empty. */
  readonly idleMs: number;
  readonly now: () => number;
  readonly onLine: (line: Line) => void;
  /**
   * Called once for each supervisor that died unexpectedly, after its modules have been killed.
   */
  readonly onLost: (why: string, couldWork: boolean) => void;
  readonly notify: (note: Note) => void;
}

/**
 * What was true when the node started. An embedding program may change its environment later, and
 * the parent process that has the original limit on open files may exit.
 */
interface Origin {
  /** The hash of the supervisor's script, if it could be read. */
  readonly digest: string | undefined;
  readonly env: NodeJS.ProcessEnv;
  readonly openFiles: number;
}

type State = 'idle' | 'running' | 'clearing' | 'stopping' | 'stopped';

export class SupervisorLink {
  readonly #init: SupervisorLinkInit;
  readonly #killer = new ProcessKiller();
  #state: State = 'idle';
  #child: ChildProcess | undefined;
  #channel: Socket | undefined;
  #writer: LineWriter | undefined;
  /** The supervisors that were sent `retire` and have not exited yet. */
  readonly #retiring = new Set<ChildProcess>();
  #idleTimer: NodeJS.Timeout | undefined;
  #idleRequests = 0;
  /** The ID of the last `await-idle` message, unless the supervisor has been used since. */
  #idleRequest: number | undefined;
  #origin: Origin | undefined;
  #workDir = '';
  #scope = '';
  #boot = '';
  #stderr = '';
  #failures = 0;
  #failedAt = Number.NEGATIVE_INFINITY;
  #held = false;
  #ready = false;
  #onStopped: (() => void)[] = [];
  /** The reason the supervisor cannot be started at the moment. */
  problem = '';
  /** The credentials in the environment that the supervisor inherits, once one has been started. */
  credentials: readonly SecretValue[] | undefined;

  constructor(init: SupervisorLinkInit) {
    this.#init = init;
  }

  get pid(): number | undefined {
    return this.#state === 'running' ? this.#child?.pid : undefined;
  }

  /**
   * Whether a dead supervisor's modules are being killed. `ensure` fails until `onLost` is called.
   */
  get clearing(): boolean {
    return this.#state === 'clearing';
  }

  /** The running supervisor's directory, which holds the directories of its executions. */
  get folder(): string {
    return supervisorDirectoryPath(this.#workDir, this.#boot);
  }

  /**
   * Kills the processes left by an earlier node that used this `workDir`. Call it before the first
   * `ensure`.
   * @returns Whether that node also left directories, which a new supervisor deletes.
   */
  async killOrphans(): Promise<boolean> {
    const { workDir, notify } = this.#init;
    this.#readOrigin();
    keepSpareDescriptors();
    if (!existsSync(workDir)) return false;
    const scope = scopeOf(realpathSync(workDir));
    const query = {
      groups: new Set<number>(),
      owns: (mark: string) => mark.startsWith(`${scope}/`),
      known: new Map<number, string>(),
    };
    const killed = await this.#killer.kill(query);
    const removed = await sweepCgroups(this.#init.cgroups, `${scope}/`);
    const clean = (await sweepDrivers(`${scope}/`, workDir)) && killed && removed;
    if (query.known.size > 0)
      notify({
        level: 'warn',
        event: 'orphans-killed',
        message: `killed ${query.known.size} orphaned processes left by an earlier start of this node`,
      });
    clearTaken(workDir);
    // Unpacked packages are not synced, so a power cut may have damaged them.
    await removeTree(npmDirectoryPath(workDir));
    if (!clean)
      notify({
        level: 'error',
        event: 'orphans-alive',
        message: 'could not kill all orphaned processes left by an earlier start of this node',
      });
    return readdirSync(workDir).some(
      (name) => isSupervisorDirectoryName(name) || isStablePathName(name),
    );
  }

  /**
   * Starts the supervisor if there is none. Returns false, and sets `problem`, if it cannot be
   * started now.
   */
  ensure(): boolean {
    if (this.#state === 'running') return true;
    if (this.#state !== 'idle') {
      this.problem = 'the executor has stopped';
      return false;
    }
    if (this.#failures >= FAILURES_MAX && this.#init.now() - this.#failedAt < RETRY_MS)
      return false;
    try {
      this.#start();
      return true;
    } catch (error) {
      this.#failed();
      this.problem = `the supervisor could not be started: ${errorMessage(error)}`;
      this.#init.notify({ level: 'error', event: 'supervisor-not-started', message: this.problem });
      return false;
    }
  }

  send(kind: string, id: number, head?: string, body?: string): void {
    this.#writer?.send(kind, id, head, body);
  }

  /**
   * Sets whether the supervisor has executions. While it does, it is not retired and keeps this
   * process's event loop alive.
   */
  hold(held: boolean): void {
    if (held === this.#held) return;
    this.#held = held;
    this.#applyHold();
    this.postponeRetirement();
  }

  /** Restarts the idle time. */
  postponeRetirement(): void {
    this.#idleRequest = undefined;
    this.#idleTimer?.refresh();
  }

  /** Retires the supervisor once its pools are empty, unless it is used before that. */
  retireWhenIdle(): void {
    if (this.#state !== 'running' || this.#held) return;
    this.#idleRequest = ++this.#idleRequests;
    this.send('await-idle', this.#idleRequest);
  }

  /** Kills all modules and stops the supervisor. It is safe to call repeatedly. */
  stop(done: () => void): void {
    this.#onStopped.push(done);
    for (const child of this.#retiring) {
      child.ref();
      setTimeout(() => child.kill('SIGKILL'), STOP_MS).unref();
    }
    if (this.#state === 'idle' || this.#state === 'stopped') this.#stopped();
    if (this.#state !== 'running') return;
    this.#state = 'stopping';
    this.hold(true);
    this.#writer?.send('stop', 0);
    setTimeout(() => this.#child?.kill('SIGKILL'), STOP_MS).unref();
  }

  #readOrigin(): Origin {
    return (this.#origin ??= {
      digest: digestOf(this.#init.program),
      env: { ...process.env },
      openFiles: openFilesAtStart(),
    });
  }

  #start(): void {
    const { program } = this.#init;
    const { digest, env, openFiles } = this.#readOrigin();
    // The messages are not versioned, so the supervisor of another release could misread them.
    if (digest !== undefined && digest !== (digestOf(program) ?? digest))
      throw new Error('Skein was updated while this node was running; restart the node');
    mkdirSync(this.#init.workDir, { recursive: true, mode: 0o700 });
    const workDir = realpathSync(this.#init.workDir);
    const gitEnv = confineGit(workDir, env['GIT_CEILING_DIRECTORIES']);
    this.credentials = credentialsIn(env);
    this.#workDir = workDir;
    this.#scope = scopeOf(workDir);
    this.#boot = randomBytes(4).toString('hex');
    this.#stderr = '';
    this.#ready = false;
    keepSpareDescriptors();
    const child = spawn(process.execPath, [program], {
      cwd: workDir,
      env: { ...compileCacheVariable(), ...supervisorEnvironment(env) },
      // On Windows, a pending read blocks writes unless the pipe is overlapped. Elsewhere it is a
      // plain pipe.
      stdio: ['ignore', 'ignore', 'pipe', 'overlapped'],
      detached: true,
      windowsHide: true,
    });
    const channel = (child.stdio as readonly unknown[] | undefined)?.[3];
    child.once('error', (error) => this.#ended(child, messageOfError(error)));
    if (!(channel instanceof Socket)) throw new Error('out of file descriptors');
    // Node.js aborts if it lacks the threads or the memory to start.
    child.once('exit', (code, signal) =>
      this.#ended(
        child,
        signal ?? `exit code ${code ?? -1}`,
        signal !== null && signal !== 'SIGABRT',
      ),
    );
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr = clipText(this.#stderr + text, STDERR_BYTES_MAX);
    });
    const reader = new LineReader(
      LINE_LENGTH_MAX,
      (line) => this.#onLine(line),
      () => child.kill('SIGKILL'),
    );
    channel.setEncoding('utf8');
    channel.on('data', (text: string) => reader.push(text));
    channel.on('error', () => channel.destroy());
    this.#child = child;
    this.#channel = channel;
    this.#writer = new LineWriter(channel);
    this.#state = 'running';
    this.#idleTimer ??= setTimeout(() => this.retireWhenIdle(), this.#init.idleMs).unref();
    this.postponeRetirement();
    this.#applyHold();
    const head: InitHead = {
      scope: this.#scope,
      boot: this.#boot,
      workDir,
      env: { ...environmentOfUser(baseEnvironment(env), this.#init.user), ...gitEnv },
      pooledMax: this.#init.pooledMax,
      pooledWithFreeMemoryMax: this.#init.pooledWithFreeMemoryMax,
      launchersMax: this.#init.launchersMax,
      graceMs: this.#init.graceMs,
      openFiles,
      nice: this.#init.nice,
      cgroups: this.#init.cgroups,
      enforcesLimits: this.#init.enforcesLimits,
      user: this.#init.user,
      consent: this.#init.consent,
    };
    this.#writer.send('init', 0, JSON.stringify(head));
  }

  #onLine(line: Line): void {
    if (line.kind === 'ready') {
      this.#failures = 0;
      this.#ready = true;
    }
    if (line.kind === 'note') this.#init.notify(JSON.parse(line.head) as NoteHead);
    else if (line.kind !== 'idle') this.#init.onLine(line);
    else if (line.id === this.#idleRequest && this.#state === 'running') this.#retire(this.#child!);
  }

  #retire(child: ChildProcess): void {
    const [channel, own] = [this.#channel, this.#markPrefix];
    this.send('retire', 0);
    this.#child = this.#channel = this.#writer = this.#idleRequest = undefined;
    this.#state = 'idle';
    this.#retiring.add(child);
    const retired = (): void => {
      this.#retiring.delete(child);
      if (this.#state === 'stopped') this.#stopped();
    };
    child.once('exit', (code) => {
      channel?.destroy();
      // If it was killed, its final sweep may be incomplete.
      if (code === 0) retired();
      else void this.#sweep(own).then(retired);
    });
    this.#init.notify({
      level: 'debug',
      event: 'supervisor-retired',
      message: 'stopping the process supervisor, because it is idle',
      data: { pid: child.pid },
    });
  }

  /** The start of SKEIN_EXECUTION for all processes of the latest supervisor. */
  get #markPrefix(): string {
    return `${this.#scope}/${this.#boot}-`;
  }

  /** Ends the processes and containers of a dead supervisor. */
  async #sweep(markPrefix: string): Promise<void> {
    const owns = (mark: string): boolean => mark.startsWith(markPrefix);
    await this.#killer.kill({ groups: new Set(), owns, known: new Map() });
    await sweepCgroups(this.#init.cgroups, markPrefix);
    await sweepDrivers(markPrefix, this.#init.workDir);
  }

  #applyHold(): void {
    const [child, channel] = [this.#child, this.#channel];
    const stderr = child?.stderr as Socket | null | undefined;
    if (this.#held) {
      child?.ref();
      channel?.ref();
    } else {
      child?.unref();
      channel?.unref();
    }
    stderr?.unref?.();
  }

  /**
   * Handles the supervisor's exit.
   * @param isKilled Whether another process killed it. If not, it may have failed to start.
   */
  #ended(child: ChildProcess, how: string, isKilled = false): void {
    if (child !== this.#child) return;
    this.#child = undefined;
    this.#channel?.destroy();
    if (this.#state === 'stopping') {
      this.#stopped();
      return;
    }
    const why = `the supervisor exited unexpectedly (${how})${this.#stderr === '' ? '' : `: ${this.#stderr.trim()}`}`;
    this.problem = why;
    this.#failed();
    this.#init.notify({ level: 'error', event: 'supervisor-ended', message: why });
    this.#state = 'clearing';
    const couldWork = isKilled || this.#ready;
    void this.#sweep(this.#markPrefix).then(() => {
      this.#state = 'idle';
      if (this.#onStopped.length > 0) this.#stopped();
      else this.#init.onLost(why, couldWork);
    });
  }

  #failed(): void {
    this.#failures++;
    this.#failedAt = this.#init.now();
  }

  #stopped(): void {
    this.#state = 'stopped';
    clearTimeout(this.#idleTimer);
    if (this.#retiring.size > 0) return;
    const waiting = this.#onStopped;
    this.#onStopped = [];
    for (const done of waiting) done();
  }
}

function digestOf(file: string): string | undefined {
  try {
    return createHash('sha256').update(readFileSync(file)).digest('hex');
  } catch {
    // The single executable restores a missing file. Otherwise the supervisor fails to start.
    return undefined;
  }
}

/**
 * Lets the supervisor use this process's compile cache. Modules do not get the variable, because
 * their environment is `InitHead.env`.
 */
function compileCacheVariable(): Record<string, string> {
  const directory = module.getCompileCacheDir?.();
  // Node.js would recreate a deleted directory without making it private.
  return directory !== undefined && existsSync(directory) ? { NODE_COMPILE_CACHE: directory } : {};
}

/** Returns the prefix of SKEIN_EXECUTION that all processes started from this `workDir` share. */
export function scopeOf(workDir: string): string {
  return createHash('sha256').update(workDir).digest('hex').slice(0, 16);
}
