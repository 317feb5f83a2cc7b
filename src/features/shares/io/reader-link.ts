/** Runs the reader process of one share, and tracks the share's health by its answers. */
import { spawn, type ChildProcess } from 'node:child_process';
import { errorMessage, SkeinError } from '../../../errors.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import { supervisorEnvironment } from '../../../executor/shared/environment.ts';
import { programPath } from '../../../programs.ts';
import { SHARE_SILENT_CHECKS_MAX, SHARE_STUCK_READERS_MAX } from './limits.ts';
import type {
  FromReader,
  ReaderRequest,
  ReaderResults,
  ShareHealth,
  ToReader,
} from './messages.ts';
import { currentMounts } from './mounts.ts';
import { isWithin } from '../../../pipeline/files/links.ts';

interface ReaderLinkInit {
  readonly name: string;
  readonly directory: string;
  readonly user: ModuleUser | undefined;
  readonly checkMs: number;
  readonly changed: () => void;
}

export function unavailable(name: string, problem: string): SkeinError {
  return new SkeinError('SHARE_UNAVAILABLE', `share ${name} is unavailable: ${problem}`);
}

export class ReaderLink {
  /** It is undefined until the first check has ended. */
  health: ShareHealth | undefined;
  readonly #init: ReaderLinkInit;
  readonly #timer: NodeJS.Timeout;
  readonly #pending = new Map<number, (reply: Omit<FromReader, 'id'>) => void>();
  /** The processes that were killed but have not exited, each with the mount that holds it. */
  readonly #stuck = new Map<ChildProcess, string>();
  /** The items that the process keeps open. */
  readonly #held = new Set<string>();
  #child: ChildProcess | undefined;
  /** Why the last process was given up, until a new one answers. Requests fail at once meanwhile. */
  #lost: string | undefined;
  #mountPoint = '';
  /** The mount that the process is on if it hangs. */
  #mountId = '';
  /** Checks are counted instead of time, so that a suspended host does not look like a hang. */
  #silentChecks = 0;
  #lastId = 0;

  constructor(init: ReaderLinkInit) {
    this.#init = init;
    this.#timer = setInterval(() => this.#check(), init.checkMs).unref();
    this.#check();
  }

  /** @throws SkeinError SHARE_UNAVAILABLE */
  request<Request extends ReaderRequest>(
    request: Request,
    signal?: AbortSignal,
  ): Promise<ReaderResults[Request['type']]> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#lost !== undefined) throw unavailable(this.#init.name, this.#lost);
      if (request.type === 'hold') this.#held.add(request.hold.id);
      if (request.type === 'release') this.#held.delete(request.id);
      const id = ++this.#lastId;
      const cancel = (): void => {
        this.#send({ id, request: 'cancel' });
        this.#pending.get(id)?.({ health: { problem: 'the request was cancelled' } });
      };
      signal?.addEventListener('abort', cancel);
      this.#pending.set(id, ({ health, result }) => {
        this.#pending.delete(id);
        signal?.removeEventListener('abort', cancel);
        if ('problem' in health) reject(unavailable(this.#init.name, health.problem));
        else resolve(result as ReaderResults[Request['type']]);
      });
      this.#send({ id, request });
    });
  }

  stop(): void {
    clearInterval(this.#timer);
    // The process may have the only copy of an original. It ends once that is safe.
    if (this.#held.size > 0 && this.#child?.connected === true) {
      this.#child.disconnect();
      this.#child.unref();
      this.#child = undefined;
    }
    this.#giveUp('the node is stopping');
  }

  #check(): void {
    if (this.#silentChecks >= SHARE_SILENT_CHECKS_MAX)
      return this.#giveUp(`${this.#init.directory} does not respond; check its mount and server`);
    if (this.#silentChecks === 0) this.#mountId = this.#currentMountId();
    try {
      // Another process would get stuck as well, unless the share has been mounted again.
      const stuck = [...this.#stuck.values()];
      if (stuck.length < SHARE_STUCK_READERS_MAX && !stuck.includes(this.#mountId))
        this.#child ??= this.#start();
    } catch (error) {
      this.#giveUp(`its reader process cannot start (${errorMessage(error)})`);
    }
    if (this.#child !== undefined && this.#silentChecks++ === 0)
      this.#send({ id: ++this.#lastId, request: { type: 'check' } });
  }

  #currentMountId(): string {
    const { directory } = this.#init;
    const isRelated = (point: string): boolean =>
      point === this.#mountPoint || isWithin(point, directory) || isWithin(directory, point);
    return [...currentMounts()].filter(([point]) => isRelated(point)).join();
  }

  #start(): ChildProcess {
    const { directory, user } = this.#init;
    const args = [directory, this.#mountPoint, ...(user ? [JSON.stringify(user)] : [])];
    const child = spawn(process.execPath, [programPath('share-reader'), ...args], {
      env: supervisorEnvironment(process.env),
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      // Ctrl-C in the node's terminal must not end the process before the node does.
      detached: true,
      windowsHide: true,
    });
    const ended = (why: string): void => {
      if (child === this.#child) this.#giveUp(`its reader process has ended (${why})`);
      this.#stuck.delete(child);
    };
    child.on('error', (error) => {
      if (child.pid === undefined) ended(error.message);
    });
    child.on('exit', (code, signal) => ended(signal ?? `exit code ${code ?? -1}`));
    child.on('message', (reply: FromReader) => {
      if (child !== this.#child) return;
      this.#silentChecks = 0;
      this.#lost = undefined;
      this.#setHealth(reply.health);
      this.#pending.get(reply.id)?.(reply);
    });
    return child;
  }

  #send(message: ToReader): void {
    if (this.#child?.connected === true) this.#child.send(message);
  }

  #giveUp(problem: string): void {
    const child = this.#child;
    this.#child = undefined;
    this.#lost = problem;
    this.#silentChecks = 0;
    if (child?.pid !== undefined) {
      this.#stuck.set(child, this.#mountId);
      child.kill('SIGKILL');
      // A process that outlives the signal must not keep the node alive.
      child.unref();
      child.channel?.unref();
    }
    this.#setHealth({ problem });
    for (const answer of this.#pending.values()) answer({ health: { problem } });
  }

  #setHealth(health: ShareHealth): void {
    if (JSON.stringify(health) === JSON.stringify(this.health)) return;
    this.health = health;
    if ('root' in health) this.#mountPoint = health.mountPoint;
    this.#init.changed();
  }
}
