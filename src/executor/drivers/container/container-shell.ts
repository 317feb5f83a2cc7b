/**
 * One shell inside a container: a command, a step, a service or a readiness check. An `exec` of the
 * engine starts a watching shell (`scripts.ts`), which runs the command and reports its exit. The
 * `exec` stays open while background processes can still write to its output.
 */
import { randomUUID } from 'node:crypto';
import { backoffMs } from '../../../core/lib/backoff.ts';
import type { Progress } from '../../../ports/executor.ts';
import type { MaskedStream } from '../../shared/secret-mask.ts';
import { ProgressFile } from '../../workdir/progress-file.ts';
import type { CommandInit, CommandProcess } from '../command/command-process.ts';
import type { CommandEnd } from '../command/launcher.ts';
import type { Client } from './client.ts';
import { ReportFilter } from './report-filter.ts';
import { LOOK_AGAIN, watcherScript } from './scripts.ts';

/** Background processes are looked for at this interval, which doubles up to the maximum. */
const LOOK_MS = 50;
const LOOK_MAX_MS = 5_000;
/** After SIGTERM, the job waits for them, so the interval stays short. */
const LOOK_STOPPING_MAX_MS = 200;
/** The time that the client has to exit once its shell is gone. */
const EXIT_MS = 2_000;

/** What a shell needs from its container. */
export interface ShellHost {
  /** Starts `sh` in the container. Throws the errors of `spawn`. */
  exec(onData: (bytes: Buffer) => void): Client;
  signal(name: 'TERM' | 'KILL', group: number): void;
  /** Returns the error for a shell that has vanished without a report. */
  explainLoss(client: Client): Promise<Error>;
}

export class ContainerShell implements CommandProcess {
  /** The processes belong to the engine, so their memory is not sampled. */
  readonly memory = { peak: 0, oomKilled: false };
  readonly #init: CommandInit;
  readonly #host: ShellHost;
  readonly #script: string;
  readonly #client: Client;
  readonly #filter: ReportFilter;
  readonly #masked: MaskedStream | undefined;
  readonly #progress: ProgressFile;
  readonly #gone: Promise<void>;
  /** The process group inside the container, while it may have members. */
  #group: number | undefined;
  #end: CommandEnd | undefined;
  #signal: 'SIGTERM' | 'SIGKILL' | undefined;
  #outputEnded = false;
  #isPaused = false;
  #lookMs = LOOK_MS;
  #lookTimer: NodeJS.Timeout | undefined;

  /** @param script The result of `commandScript`. */
  constructor(script: string, init: CommandInit, host: ShellHost) {
    this.#init = init;
    this.#host = host;
    this.#script = script;
    this.#masked = init.log.mask?.stream();
    this.#progress = new ProgressFile(init.folder.env['SKEIN_PROGRESS'] ?? '');
    const token = randomUUID();
    this.#filter = new ReportFilter(
      token,
      (bytes) => this.#append(this.#masked?.write(bytes) ?? bytes),
      (words) => this.#onReport(words),
    );
    this.#client = host.exec((bytes) => this.#filter.write(bytes));
    this.#client.write(watcherScript(token));
    this.#gone = this.#client.closed.then(() => this.#onClientClosed());
  }

  get running(): boolean {
    return this.#end === undefined;
  }

  get exit(): CommandEnd {
    return this.#end ?? { code: null, signal: null, isAlone: false };
  }

  get outputEnded(): boolean {
    return this.#outputEnded;
  }

  get groupLives(): boolean {
    return this.#group !== undefined;
  }

  terminate(): void {
    this.#signal ??= 'SIGTERM';
    if (this.#group === undefined) return;
    this.#host.signal('TERM', this.#group);
    if (!this.running) this.#lookLater();
  }

  killGroup(): void {
    this.#signal = 'SIGKILL';
    if (this.#group !== undefined) this.#host.signal('KILL', this.#group);
  }

  /** Kills the process group. Processes that have left it end with the container. */
  async killTree(): Promise<void> {
    this.killGroup();
    if (!this.running && !this.groupLives) return;
    await this.#client.end(EXIT_MS);
    await this.#gone;
  }

  readProgress(): Promise<Progress | undefined> {
    return this.#progress.read();
  }

  close(): void {
    this.#endOutput();
  }

  #append(bytes: Uint8Array): void {
    const { log } = this.#init;
    if (this.#outputEnded || log.append(bytes) || this.#isPaused) return;
    // If the disk falls behind, stop reading, so that the command blocks.
    this.#isPaused = true;
    this.#client.output.pause();
    log.whenDrained(() => {
      this.#isPaused = false;
      this.#client.output.resume();
    });
  }

  #onReport([kind, value, code]: readonly string[]): void {
    if (kind === 'start') {
      // The command is sent only now, so that it never runs in a group that cannot be signalled.
      if (this.#signal !== undefined) return void this.#client.end(EXIT_MS);
      this.#group = Number(value);
      return this.#client.write(this.#script);
    }
    if (value !== 'group') this.#group = undefined;
    if (value === 'nothing') this.#endOutput();
    else this.#lookLater();
    if (kind === 'exit')
      this.#exited({ code: Number(code), signal: null, isAlone: value === 'nothing' });
  }

  #lookLater(): void {
    if (this.#outputEnded) return;
    const maxMs = this.#signal === undefined ? LOOK_MAX_MS : LOOK_STOPPING_MAX_MS;
    this.#lookMs = backoffMs(this.#lookMs, maxMs, 1);
    clearTimeout(this.#lookTimer);
    this.#lookTimer = setTimeout(() => this.#client.write(LOOK_AGAIN), this.#lookMs);
  }

  async #onClientClosed(): Promise<void> {
    // If only the client has died, the processes are still there.
    if (this.running && this.#group !== undefined) this.#host.signal('KILL', this.#group);
    this.#group = undefined;
    this.#filter.end();
    this.#endOutput();
    if (!this.running) return;
    const end = { code: null, signal: this.#signal ?? null, isAlone: false };
    if (end.signal !== null) this.#exited(end);
    else this.#exited({ ...end, error: await this.#host.explainLoss(this.#client) });
  }

  #endOutput(): void {
    if (this.#outputEnded) return;
    if (this.#masked !== undefined) this.#append(this.#masked.end());
    this.#outputEnded = true;
    clearTimeout(this.#lookTimer);
    void this.#client.end(EXIT_MS);
    this.#init.onOutputEnd();
  }

  #exited(end: CommandEnd): void {
    this.#end = end;
    this.#init.onExit();
  }
}
