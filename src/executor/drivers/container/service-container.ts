/**
 * The container of a service. One that listens on a fixed port gets a network of its own, so that
 * several can run on one node. The node forwards a free port to it, and other containers of the
 * module find it by name.
 */
import { optionValue } from '../../../core/lib/container-arguments.ts';
import { singleQuote } from '../../../core/text/shell-quote.ts';
import { SkeinError } from '../../../errors.ts';
import type { ServiceSpec } from '../../../upgrade/services/stored-services.ts';
import { callEngine, type Engine } from '../../capabilities/container-engine.ts';
import type { Variables } from '../../hooks/hook.ts';
import { isInstallVariable } from '../../hooks/installs.ts';
import type { ExecutionDirectory } from '../../workdir/working-directory.ts';
import { Container, hostNetwork, type ContainerInit } from './container.ts';
import { engineFor, startFailure } from './failures.ts';
import { containerName } from './leftovers.ts';
import type { ServiceContainerRequest } from './request.ts';
import { listeningScript } from './scripts.ts';

export interface ServiceContainerInit extends Pick<ContainerInit, 'mark' | 'gpus' | 'tools'> {
  readonly request: ServiceContainerRequest;
  readonly spec: ServiceSpec;
  /** The free port on the node, if the service has `port`. */
  readonly port: number | undefined;
  /** The `--add-host` options for the services that started earlier. */
  readonly hosts: readonly string[];
}

/** What to run in the opened container. */
export interface ServiceStart {
  readonly spec: ServiceSpec;
  readonly env: Variables;
}

interface ImageConfig {
  readonly Entrypoint?: readonly string[] | null;
  readonly Cmd?: readonly string[] | null;
  readonly ExposedPorts?: Readonly<Record<string, unknown>> | null;
}

export class ServiceContainer {
  readonly container: Container;
  /** The `--add-host` option that gives the service its name, if it has an address of its own. */
  hosts: readonly string[] = [];
  readonly #init: ServiceContainerInit;
  #network: readonly string[] = [];

  constructor(init: ServiceContainerInit) {
    this.#init = init;
    this.container = new Container({
      ...init,
      sharesFiles: init.spec.run !== '',
      network: () => this.#network,
      isEffectful: false,
    });
  }

  /** @param moduleEnv The variables that a service without a container would get. */
  async open(folder: ExecutionDirectory, moduleEnv: Variables): Promise<ServiceStart> {
    const { request, spec, port, hosts } = this.#init;
    const engine = await engineFor(request);
    const config = spec.run === '' ? await this.#readImage(engine) : {};
    const run = spec.run || this.#entrypointOf(config);
    const network = optionValue(request.options, '--network');
    const isIsolated = network !== 'host' && (spec.run === '' || request.port !== 0);
    const ports = isIsolated ? this.#portsOf(config) : [];
    if (network === 'host' && request.port !== 0)
      throw this.#error('cannot have both `container-port` and `--network host`');
    const published = port === undefined ? [] : [`--publish=127.0.0.1:${port}:${ports[0]}`];
    this.#network = isIsolated
      ? [...published, ...(network === undefined ? hosts : [])]
      : hostNetwork(request, hosts);
    await this.container.open(folder);
    if (isIsolated) this.hosts = await this.#hostsOf(engine);
    // An image's entrypoint would take variables such as PGHOST for its own settings.
    const isUsed = ([name, value]: [string, string]): boolean =>
      (spec.run !== '' && !isInstallVariable(value, folder)) ||
      (name.startsWith('SKEIN_') && spec.ready.includes(name));
    return {
      // The engine accepts connections to a forwarded port at once, so the check looks inside.
      spec: { ...spec, run, ready: spec.ready || (ports.length > 0 ? listeningScript(ports) : '') },
      env: {
        ...Object.fromEntries(Object.entries(moduleEnv).filter(isUsed)),
        ...(port !== undefined && { [spec.port]: String(ports[0] ?? port) }),
        ...request.env,
      },
    };
  }

  async #readImage(engine: Engine): Promise<ImageConfig> {
    const { request } = this.#init;
    const args = ['image', 'inspect', '--format={{json .Config}}', request.reference];
    const { ok, stdout, stderr } = await callEngine(engine, args);
    if (!ok) throw await startFailure(engine, request, stderr.trim());
    return (JSON.parse(stdout) as ImageConfig | null) ?? {};
  }

  #entrypointOf({ Entrypoint, Cmd }: ImageConfig): string {
    const argv = [...(Entrypoint ?? []), ...(Cmd ?? [])];
    if (argv.length > 0) return `exec ${argv.map(singleQuote).join(' ')}`;
    throw this.#error(`needs \`run\`, because ${this.#init.request.image} has no entrypoint`);
  }

  /** Returns the ports on which the service may listen. There is exactly one if it has `port`. */
  #portsOf({ ExposedPorts }: ImageConfig): number[] {
    const { request, port } = this.#init;
    if (request.port !== 0) return [request.port];
    const exposed = Object.keys(ExposedPorts ?? {})
      .filter((name) => /^\d+(?:\/tcp)?$/.test(name))
      .map((name) => Number.parseInt(name, 10));
    if (port === undefined || exposed.length === 1) return exposed;
    const found = exposed.length === 0 ? 'no port' : `the ports ${exposed.join(', ')}`;
    throw this.#error(`needs \`container-port\`, because ${request.image} exposes ${found}`);
  }

  async #hostsOf(engine: Engine): Promise<string[]> {
    const { mark, spec } = this.#init;
    const format = '--format={{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}';
    const { stdout } = await callEngine(engine, ['inspect', format, containerName(mark)]);
    const address = /\d+(?:\.\d+){3}/.exec(stdout)?.[0];
    return address === undefined ? [] : [`--add-host=${spec.name}:${address}`];
  }

  #error(what: string): SkeinError {
    return new SkeinError('MODULE_SERVICE', `service ${this.#init.spec.name} ${what}`);
  }
}
