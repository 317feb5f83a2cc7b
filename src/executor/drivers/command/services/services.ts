/**
 * The services of one execution. They start in order before its command, and stop in reverse order
 * after it.
 */
import { join } from 'node:path';
import { SkeinError } from '../../../../errors.ts';
import type { ServiceSpec } from '../../../../upgrade/services/stored-services.ts';
import type { Variables } from '../../../hooks/hook.ts';
import { logSizes, OutputLog } from '../../../process/output-log.ts';
import type { JobHead } from '../../../shared/messages.ts';
import { clipText } from '../../../shared/tail.ts';
import type { ExecutionDirectory } from '../../../workdir/working-directory.ts';
import type { ContainersHead } from '../../container/request.ts';
import { ServiceContainer } from '../../container/service-container.ts';
import type { CommandTools } from '../command-process.ts';
import { reservePort, type ReservedPort } from './ports.ts';
import { Service, type ServiceFailure } from './service.ts';
import { mayUseServicesAsJobs, withServicesAsJobs } from './shell-jobs.ts';

/**
 * A service that dies while the command runs gets only this much of the module's log, so that it
 * cannot push the command's own error out of the last lines.
 */
const DEATH_LINES = 4;
const DEATH_LINE_BYTES_MAX = 200;

export interface ServicesInit {
  /** The ID of the job. */
  readonly id: number;
  readonly head: ContainersHead & Pick<JobHead, 'gpus'> & { readonly command: string };
  readonly specs: readonly ServiceSpec[];
  /** The time that each service has to exit after SIGTERM. */
  readonly graceMs: number;
  /** The module's log, which receives the last lines of a service that fails. */
  readonly log: OutputLog;
  readonly tools: CommandTools;
}

export class Services {
  readonly #init: ServicesInit;
  readonly #areJobs: boolean;
  /** The log of each service. The list is empty if they print to the module's log. */
  readonly #logs: readonly OutputLog[];
  readonly #started: Service[] = [];
  readonly #containers: ServiceContainer[] = [];
  readonly #ports: ReservedPort[] = [];
  /** The name of the service that is not ready yet, or ''. */
  #awaited = '';
  #stopping: Promise<void> | undefined;

  constructor(init: ServicesInit) {
    const { id, head, specs, tools } = init;
    this.#init = init;
    const sharesProcessIds =
      process.platform !== 'win32' &&
      tools.isSandboxed !== true &&
      (head.container ?? head.serviceContainers) === undefined;
    this.#areJobs = sharesProcessIds && mayUseServicesAsJobs(head.command);
    this.#logs = specs.map(
      ({ name }, at) =>
        new OutputLog(
          join(tools.folder, `l${id}-service${at}`),
          (live) => tools.onService(id, { name, live }),
          logSizes,
          init.log.mask,
        ),
    );
  }

  /** Returns the module's command, adapted to the services that have started. */
  command(): string {
    const { command } = this.#init.head;
    if (!this.#areJobs) return command;
    return withServicesAsJobs(
      command,
      this.#started.map(({ groups }) => groups[0]!),
    );
  }

  /** The process groups of the services and their readiness checks. */
  get groups(): readonly number[] {
    return this.#started.flatMap(({ groups }) => groups);
  }

  /** The `--add-host` options under which a container finds the services by name. */
  get hosts(): readonly string[] {
    return this.#containers.flatMap(({ hosts }) => hosts);
  }

  /** The errors of the containers that ended by themselves. They are known after `stop`. */
  get losses(): readonly SkeinError[] {
    return this.#containers.flatMap(({ container }) => container.loss ?? []);
  }

  /** The sum of the services' peak memory use, in bytes. */
  get memoryPeak(): number {
    return this.#started.reduce((sum, { memoryPeak }) => sum + memoryPeak, 0);
  }

  /**
   * Starts each service once the previous one is ready, and returns the variables that hold their
   * ports. It returns early if the services are stopped.
   * @throws SkeinError MODULE_SERVICE, or the error that prevented a process from starting
   */
  async start(folder: ExecutionDirectory, env: Variables): Promise<Variables> {
    const { id, specs, tools } = this.#init;
    const ports: Record<string, string> = {};
    for (const [at, spec] of specs.entries()) {
      const { name } = spec;
      const port = spec.port === '' ? undefined : await reservePort();
      if (this.#stopping !== undefined) {
        port?.release();
        break;
      }
      if (port !== undefined) {
        this.#ports.push(port);
        ports[spec.port] = String(port.number);
      }
      // The mark differs from the command's, so that killing the command spares its services.
      const mark = `${tools.init.scope}/${tools.init.boot}-${id}-service${at}`;
      const enclosed = this.#createContainer(at, mark, port?.number);
      const start = { spec, env: { ...env, ...ports } };
      const inside = enclosed && (await enclosed.open(folder, start.env));
      if (this.#stopping !== undefined) break;
      const service = new Service({
        ...(inside ?? start),
        enclosure: enclosed?.container,
        port: port?.number,
        folder: { ...folder, path: join(folder.path, `service${at}`) },
        mark,
        log: this.#logs[at] ?? this.#init.log,
        isJob: this.#areJobs,
        tools,
        onDied: (failure) => this.#onDied(name, failure),
      });
      this.#started.push(service);
      await this.#await(spec, service);
    }
    return ports;
  }

  #createContainer(at: number, mark: string, port?: number): ServiceContainer | undefined {
    const { head, specs, tools } = this.#init;
    const request = head.serviceContainers?.find(({ service }) => service === at);
    if (request === undefined) return undefined;
    const { hosts } = this;
    const spec = specs[at]!;
    const created = new ServiceContainer({
      request,
      spec,
      port,
      mark,
      hosts,
      gpus: head.gpus,
      tools,
    });
    this.#containers.push(created);
    return created;
  }

  async #await({ name, readyMs }: ServiceSpec, service: Service): Promise<void> {
    const { id, tools } = this.#init;
    const message = `waiting up to ${readyMs / 1000} s for service ${name} to be ready`;
    tools.onProgress(id, { fraction: null, message, awaitedService: name });
    this.#awaited = name;
    const failure = await service.start();
    this.#awaited = '';
    if (this.#stopping !== undefined) return;
    if (failure !== undefined) {
      if (this.#logs.length > 0) this.#print(failure.lastLines);
      throw new SkeinError('MODULE_SERVICE', failure.message);
    }
    tools.onProgress(id, { fraction: null, message: `service ${name} is ready` });
  }

  /** Reports the death of a service. The command continues, because it may have caused the death. */
  #onDied(name: string, { message, lastLines }: ServiceFailure): void {
    const { id, tools } = this.#init;
    const lines = lastLines.slice(-DEATH_LINES).map((line) => clipText(line, DEATH_LINE_BYTES_MAX));
    this.#print(this.#logs.length > 0 ? [...lines, message] : [message]);
    tools.onService(id, { name, remark: message });
  }

  #print(lines: readonly string[]): void {
    const { log } = this.#init;
    const newline = /[^\n]$/.test(log.tail.text()) ? '\n' : '';
    log.append(Buffer.from(newline + lines.map((line) => `${line}\n`).join('')));
  }

  /** Stops the services, and hands their logs to the node. Further calls return the same promise. */
  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<void> {
    const { id, specs, graceMs, tools } = this.#init;
    const name = this.#awaited;
    if (name !== '') tools.onService(id, { name, remark: `service ${name} was not ready yet` });
    for (const service of this.#started.toReversed()) await service.stop(graceMs);
    await Promise.all(this.#containers.map(({ container }) => container.close()));
    for (const port of this.#ports) port.release();
    for (const [at, log] of this.#logs.entries()) {
      const ended = (await log.finish()) ?? { text: log.tail.text() };
      tools.onService(id, { name: specs[at]!.name, ended, index: log.shortIndex });
    }
  }

  /** Kills all services at once, even while they are being stopped. */
  kill(): void {
    for (const service of this.#started) service.kill();
    for (const { container } of this.#containers) void container.close();
    void this.stop();
  }
}
