/** Starts the scanner process, and sends it requests. It runs only while a directory is open. */
import { spawn, type ChildProcess } from 'node:child_process';
import { programPath } from '../../../../programs.ts';
import { FILE_TRIGGERS_MAX, type FilesTrigger } from '../../../../records/automation/files.ts';
import type { ModuleUser } from '../../../../executor/shared/confinement.ts';
import { supervisorEnvironment } from '../../../../executor/shared/environment.ts';
import type { FromScanner, ScannerRequest, ScannerResults, ToScanner } from './messages.ts';

/** Each directory needs one thread. The others replace threads that a hanging mount has kept. */
const THREADS = 2 * FILE_TRIGGERS_MAX;

/** A directory that is open in the scanner process. */
export interface OpenDirectory {
  /** False once the directory is closed or its process has ended. All requests then fail. */
  readonly isOpen: boolean;
  request<Request extends ScannerRequest>(
    request: Request,
  ): Promise<ScannerResults[Request['type']]>;
  close(): void;
}

export class ScannerLink {
  readonly #user: ModuleUser | undefined;
  #process: ScannerProcess | undefined;

  /** @param user The module user. A trigger then reads only the files that a module could read. */
  constructor(user?: ModuleUser) {
    this.#user = user;
  }

  /** The ID of the scanner process, if there is one. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** @param node The ID of this node. */
  open(settings: FilesTrigger, node: string): OpenDirectory {
    if (this.#process?.hasEnded !== false) this.#process = new ScannerProcess(this.#user);
    return this.#process.open(settings, node);
  }
}

class ScannerProcess {
  readonly #child: ChildProcess;
  readonly #open = new Set<number>();
  readonly #pending = new Map<number, (reply: FromScanner) => void>();
  #lastId = 0;
  hasEnded = false;

  constructor(user: ModuleUser | undefined) {
    const args = [programPath('scanner'), ...(user === undefined ? [] : [JSON.stringify(user)])];
    this.#child = spawn(process.execPath, args, {
      env: { ...supervisorEnvironment(process.env), UV_THREADPOOL_SIZE: String(THREADS) },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      // Ctrl-C in the node's terminal must not end the process before the node does.
      detached: true,
      windowsHide: true,
    });
    this.#child.on('message', (reply: FromScanner) => this.#pending.get(reply.id)?.(reply));
    this.#child.on('error', (error) => this.#end(error.message));
    this.#child.on('exit', (code, signal) => this.#end(signal ?? `exit code ${code ?? -1}`));
  }

  get pid(): number | undefined {
    return this.hasEnded ? undefined : this.#child.pid;
  }

  open(settings: FilesTrigger, node: string): OpenDirectory {
    const directory = ++this.#lastId;
    const open = this.#open.add(directory);
    const notify = (request: ScannerRequest): void =>
      void this.#request(directory, request).catch(() => undefined);
    notify({ type: 'open', settings, node });
    return {
      get isOpen() {
        return open.has(directory);
      },
      request: (request) => this.#request(directory, request),
      close: () => {
        notify({ type: 'close' });
        open.delete(directory);
        if (open.size === 0) this.#end('no directory is watched');
      },
    };
  }

  #request<Result>(directory: number, request: ScannerRequest): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (!this.#open.has(directory)) throw new Error('the scanner process has ended');
      const id = ++this.#lastId;
      this.#pending.set(id, (reply) => {
        this.#pending.delete(id);
        if ('error' in reply) reject(new Error(reply.error));
        else resolve(reply.result as Result);
      });
      this.#child.send({ id, directory, request } satisfies ToScanner);
    });
  }

  #end(why: string): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    this.#open.clear();
    this.#child.kill('SIGKILL');
    // A process that is blocked on a mount may outlive the signal, and must not keep the node alive.
    this.#child.unref();
    this.#child.channel?.unref();
    for (const [id, answer] of this.#pending)
      answer({ id, error: `the scanner process has ended (${why})` });
  }
}
