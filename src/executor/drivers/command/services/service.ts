/** One service of an execution: its process, its log and its readiness check. */
import { join } from 'node:path';
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { backoffMs } from '../../../../core/lib/backoff.ts';
import { tryOr } from '../../../../errors.ts';
import type { ServiceSpec } from '../../../../upgrade/services/stored-services.ts';
import type { OutputLog } from '../../../process/output-log.ts';
import { Tail } from '../../../shared/tail.ts';
import type { Enclosure } from '../enclosure.ts';
import type { CommandEnd } from '../launcher.ts';
import { withOptionsFirst } from '../script-file.ts';
import { EnclosedProcess } from './enclosed-process.ts';
import { acceptsConnections } from './ports.ts';
import { ServiceProcess, type ServiceProcessInit } from './service-process.ts';
import { STATUS_FILE } from './shell-jobs.ts';
import { writeModuleFile } from '../../../workdir/isolation/hand-over.ts';

/** The readiness check is repeated after this delay, which doubles up to the maximum. */
const CHECK_MS = 10;
const CHECK_MAX_MS = 200;
/** A check inside an enclosure costs far more processor time, so it starts with this delay. */
const ENCLOSED_CHECK_MS = 100;
const ENCLOSED_CHECK_MAX_MS = 800;
/** The number of lines from the end of a service's log that are shown when it fails. */
const LAST_LINES = 10;

export interface ServiceInit extends Pick<ServiceProcessInit, 'folder' | 'env' | 'mark' | 'tools'> {
  readonly spec: ServiceSpec;
  readonly port: number | undefined;
  readonly log: OutputLog;
  /** Whether the module's command may signal the service's process and wait for it. */
  readonly isJob: boolean;
  /** The opened enclosure of the service and its readiness checks. */
  readonly enclosure: Enclosure | undefined;
  /** Called if the service fails after it was ready and before it is stopped. */
  readonly onDied: (failure: ServiceFailure) => void;
}

export interface ServiceFailure {
  /** One line that names the service and says what happened. */
  readonly message: string;
  /** The end of the service's output, as lines for the module's log. */
  readonly lastLines: readonly string[];
}

export class Service {
  readonly #init: ServiceInit;
  readonly #process: ServiceProcess | EnclosedProcess;
  /** Aborted once the service is no longer awaited. */
  readonly #waiting = new AbortController();
  /** The latest readiness check, and its output. */
  #check: ServiceProcess | EnclosedProcess | undefined;
  #checkOutput = new Tail();
  #end: CommandEnd | undefined;
  #isStopping = false;
  /** Resolves once the death of the service has been reported with its last output. */
  #reporting: Promise<void> | undefined;

  constructor(init: ServiceInit) {
    this.#init = init;
    this.#process = this.#createProcess({
      ...init,
      command: init.spec.run,
      isInline: init.isJob,
      adoptsDaemons: true,
    });
  }

  #createProcess(init: ServiceProcessInit): ServiceProcess | EnclosedProcess {
    const { enclosure } = this.#init;
    return enclosure ? new EnclosedProcess({ ...init, enclosure }) : new ServiceProcess(init);
  }

  get groups(): readonly number[] {
    return [this.#process.group, this.#check?.group].filter((group) => group !== undefined);
  }

  get memoryPeak(): number {
    return this.#process.memoryPeak;
  }

  /**
   * Starts the service and waits until it is ready or is stopped. Returns the reason if it fails
   * first, and throws if a process cannot be started. Exit code 0 is not a failure, because the
   * command may have started a daemon.
   */
  async start(): Promise<ServiceFailure | undefined> {
    const { readyMs } = this.#init.spec;
    const { signal } = this.#waiting;
    await this.#process.start();
    const died = this.#died();
    const late = pause(readyMs, 'late' as const, { signal }).catch(() => 'stopped' as const);
    const result = await Promise.race([this.#ready(signal), died, late]).finally(() =>
      this.#waiting.abort(),
    );
    await this.#check?.kill();
    if (result === 'late') {
      const exited = this.#end?.code === 0 ? ' exited with code 0 and' : '';
      return this.#failure(`${exited} was not ready within ${readyMs / 1000} s`, true);
    }
    if (typeof result === 'object') {
      if (result.error !== undefined) throw result.error;
      await this.#process.drain();
      return this.#failure(` ${endText(result)} before it was ready`);
    }
    void died.then((end) => this.#report(end));
    return undefined;
  }

  /** Resolves if the shell fails. It never resolves after exit code 0. */
  #died(): Promise<CommandEnd> {
    return new Promise((resolve) => {
      void this.#process.exited.then((end) => {
        this.#end = end;
        if (this.#init.isJob && !this.#isStopping) this.#writeStatus(end);
        if (end.code !== 0) resolve(end);
      });
    });
  }

  /** If the file cannot be written, the command's `wait` fails with 127. */
  #writeStatus({ code, signal }: CommandEnd): void {
    const number = Object.entries(constants.signals).find(([name]) => name === signal)?.[1] ?? 0;
    const file = join(this.#init.folder.path, STATUS_FILE);
    tryOr(() => writeModuleFile(file, `${code ?? 128 + number}\n`, { mode: 0o644 }), undefined);
  }

  #report(end: CommandEnd): void {
    if (this.#isStopping) return;
    this.#reporting = this.#process
      .drain()
      .then(() => this.#init.onDied(this.#failure(` ${endText(end)} while it was in use`)));
  }

  async #ready(signal: AbortSignal): Promise<'ready' | 'stopped'> {
    const [firstMs, maxMs] = this.#init.enclosure
      ? [ENCLOSED_CHECK_MS, ENCLOSED_CHECK_MAX_MS]
      : [CHECK_MS, CHECK_MAX_MS];
    for (let checks = 0; !signal.aborted; checks++) {
      if (await this.#isReady()) return 'ready';
      await pause(backoffMs(firstMs, maxMs, checks));
    }
    return 'stopped';
  }

  async #isReady(): Promise<boolean> {
    const { spec, port, folder, mark, tools, enclosure } = this.#init;
    if (spec.ready === '') return port === undefined || (await acceptsConnections(port));
    const output = new Tail();
    // As in an `if`, only the last command of the check decides.
    const lenient =
      (enclosure?.inside?.shell ?? tools.shell)?.arguments.includes('pipefail') === true
        ? ' +e +o pipefail'
        : ' +e';
    const check = this.#createProcess({
      ...this.#init,
      command: withOptionsFirst(spec.ready, lenient),
      folder: { ...folder, path: join(folder.path, 'ready') },
      mark: `${mark}-ready`,
      adoptsDaemons: false,
      log: {
        append: (bytes) => {
          output.append(bytes);
          this.#checkOutput = output;
          return true;
        },
        whenDrained: (callback) => callback(),
        mask: this.#init.log.mask,
      },
    });
    this.#check = check;
    await check.start();
    const { code } = await check.exited;
    await check.kill();
    this.#check = undefined;
    return code === 0;
  }

  #failure(what: string, withCheck = false): ServiceFailure {
    const { spec, log } = this.#init;
    const check = withCheck ? lastLinesOf(this.#checkOutput, `${spec.name}: ready`) : [];
    return {
      message: `service ${spec.name}${what}`,
      lastLines: [...lastLinesOf(log.tail, spec.name), ...check],
    };
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. Resolves when all processes are gone. */
  async stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#waiting.abort();
    await Promise.all([this.#check?.kill(), this.#process.stop(graceMs), this.#reporting]);
  }

  /** Sends SIGKILL at once, also during `stop`. */
  kill(): void {
    this.#isStopping = true;
    this.#waiting.abort();
    void this.#check?.kill();
    void this.#process.kill();
  }
}

function endText({ code, signal, error }: CommandEnd): string {
  if (error !== undefined) return 'lost its container';
  if (signal !== null) return `was ended by ${signal}`;
  // A shell reports a signal that ended its command as 128 plus the signal's number.
  const name = Object.entries(constants.signals).find(([, each]) => each + 128 === code)?.[0];
  return `exited with code ${code}${name === undefined ? '' : ` (${name})`}`;
}

function lastLinesOf(tail: Tail, label: string): string[] {
  const text = tail.text().trimEnd();
  if (text === '') return [];
  const lines = text.split('\n').slice(-LAST_LINES);
  return lines.map((line) => `[${label}] ${line}`);
}
