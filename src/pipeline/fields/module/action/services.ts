/** Reads `services`: programs that start before a module's command and stop after it. */
import {
  serviceVariablePrefix,
  templatesOfContainer,
  withContainerTemplates,
  type ContainerSpec,
  type ServiceContainerSpec,
} from '../../../../records/container.ts';
import type { Json } from '../../../../records/json.ts';
import { SERVICES_MAX } from '../../../../records/limits.ts';
import {
  encodeServices,
  type ServiceSpec,
  type StoredCommand,
} from '../../../../upgrade/services/stored-services.ts';
import { KEY_LENGTH_MAX } from '../../../limits.ts';
import type { InputEntry } from '../../../text/input.ts';
import { Fields, isReserved } from '../../../text/map-reader.ts';
import { quote, type Problems } from '../../../text/problems.ts';
import { valuesOf } from '../../references.ts';
import type { Key } from '../../value-types.ts';
import * as types from '../../value-types.ts';
import { envType, readEnv } from '../read-env.ts';
import { containerToJson, containerType, readContainer } from './read-container.ts';

/** A service as written: its `run`, `ready` and `container` may contain expressions. */
export interface Service extends ServiceSpec {
  readonly container?: ServiceContainer;
}

export interface ServiceContainer extends ContainerSpec {
  /** The value of `container-port`, or 0. */
  readonly port: number;
  readonly env: Readonly<Record<string, string>>;
}

const READY_MS = 60_000;
const READY_MS_MAX = 3_600_000;
const PORTS = { min: 1, max: 65_535 };

const serviceType = types.map({
  run: {
    type: types.nonEmptyText(),
    description: 'The shell command that runs the service. It is required without `container`.',
    expressions: true,
  },
  container: {
    type: containerType,
    description:
      "The image in which the service and its `ready` run. Without `run`, the image's entrypoint is started.",
    expressions: true,
  },
  'container-port': {
    type: types.integer(PORTS.min, PORTS.max),
    description:
      'The fixed port on which the service listens inside its container. `port` is forwarded to it.',
    default: 'without `run`, the only port that the image exposes',
  },
  env: {
    type: envType,
    description: 'The environment variables of a service with `container`.',
    expressions: true,
  },
  port: {
    type: types.matching(/^[A-Za-z_]\w*$/),
    description: 'The name of an environment variable that receives a free port for the service.',
  },
  ready: {
    type: types.text(),
    description: 'A readiness check: a command that is repeated until it succeeds.',
    default: 'wait until `port` accepts connections',
    expressions: true,
  },
  timeout: {
    type: types.duration,
    description: 'How long to wait for the service to become ready before the module fails.',
    default: '`60s`',
  },
});
const serviceKeys = types.keyNames(serviceType);

export const servicesKey: Key = {
  type: types.mapOf(types.matching(/^[\w.-]+$/), serviceType),
  description:
    'Background programs that the command needs, such as a database, by name. They start before the command on the same node and stop after it.',
};

export function servicesToJson(services: readonly Service[]): Json {
  return Object.fromEntries(
    services.map(({ name, run, port, ready, readyMs, container }) => [
      name,
      {
        ...(run === '' ? {} : { run }),
        ...(container && {
          container: containerToJson(container),
          ...(container.port === 0 ? {} : { 'container-port': container.port }),
          ...(Object.keys(container.env).length === 0 ? {} : { env: container.env }),
        }),
        ...(port === '' ? {} : { port }),
        ...(ready === '' ? {} : { ready }),
        timeout: `${readyMs}ms`,
      },
    ]),
  );
}

export function checkServices(fields: Fields, problems: Problems): readonly Service[] {
  const map = fields.map('services');
  if (map === undefined) return [];
  if ((fields.get('run') ?? fields.get('steps')) === undefined)
    problems.add(
      fields.keySpan('services'),
      `${fields.label('services')} can only be used with \`run\` or \`steps\``,
    );
  if (map.entries.length > SERVICES_MAX)
    problems.add(map.span, `${fields.label('services')} has ${map.entries.length} entries`, {
      allowed: `at most ${SERVICES_MAX}`,
    });
  return map.entries
    .slice(0, SERVICES_MAX)
    .flatMap((entry) => readService(entry, fields, problems) ?? []);
}

function readService(
  { key: name, keySpan, value }: InputEntry,
  fields: Fields,
  problems: Problems,
): Service | undefined {
  const where = `${fields.label('services')}: ${quote(name)}`;
  if (!/^[\w.-]+$/.test(name) || isReserved(name))
    problems.add(keySpan, `${where} is not a valid service name`, {
      allowed: 'letters, digits, _ . -',
    });
  if (value.kind !== 'map') {
    problems.add(value.span, `${where} must be a map`, { allowed: serviceKeys.join(', ') });
    return undefined;
  }
  const foreign = {
    image: 'use `container`',
    ports:
      'use `port: NAME`, which sets the environment variable NAME to a free port, and `container-port: NUMBER`',
    options: 'write `container: { image: IMAGE, options: OPTIONS }`',
  };
  const service = new Fields(value, where, { known: serviceKeys, foreign }, problems);
  const run = service.text('run');
  if (run === undefined ? service.get('container') === undefined : run.trim() === '') {
    problems.add(keySpan, `${where} has no command`, {
      allowed: 'run: COMMAND, or container: IMAGE',
    });
    return undefined;
  }
  const container = readServiceContainer(service, problems);
  const node = service.get('port');
  const isNumber = node?.kind === 'scalar' && typeof node.value === 'number';
  const port = isNumber ? node.source : service.text('port');
  if (port !== undefined && (!/^[A-Za-z_]\w*$/.test(port) || port.length > KEY_LENGTH_MAX))
    service.wrong(service.get('port')!, 'port', 'is not a valid environment variable name', {
      allowed: 'a name such as DB_PORT, which is set to a free port',
      hint: !isNumber
        ? undefined
        : container === undefined
          ? 'for a fixed port, use `ready` instead and give the module a `mutex`'
          : `for the port inside the container, write \`container-port: ${port}\``,
    });
  return {
    name,
    run: run ?? '',
    ...(container && { container }),
    port: port ?? '',
    ready: service.text('ready') ?? '',
    readyMs: service.duration('timeout', { min: 1000, max: READY_MS_MAX }) ?? READY_MS,
  };
}

function readServiceContainer(service: Fields, problems: Problems): ServiceContainer | undefined {
  if (service.get('container') === undefined) {
    for (const key of service.keys.filter((each) => each === 'env' || each === 'container-port'))
      problems.add(
        service.keySpan(key),
        `${service.label(key)} can only be used with \`container\``,
        { hint: key === 'env' ? 'this service gets the `env` of its module' : undefined },
      );
    return undefined;
  }
  const container = readContainer(service, service.get('run') !== undefined, problems);
  const port = service.integer('container-port', PORTS) ?? 0;
  const env = valuesOf(readEnv(service, problems));
  return container && { ...container, port, env };
}

/** Returns the texts of a service that may contain expressions. */
export function templatesOfService({ run, ready, container }: Service): string[] {
  if (container === undefined) return [run, ready];
  return [run, ready, ...templatesOfContainer(container), ...Object.values(container.env)];
}

export function withServiceTemplates(service: Service, change: (text: string) => string): Service {
  const { run, ready, container } = service;
  const changed = { ...service, run: change(run), ready: change(ready) };
  if (container === undefined) return changed;
  const env = Object.fromEntries(
    Object.entries(container.env).map(([name, value]) => [name, change(value)]),
  );
  return { ...changed, container: { ...withContainerTemplates(container, change), env } };
}

/** Returns the stored form of the services' containers, and the variables that hold their `env`. */
export function compileServiceContainers(services: readonly Service[]): {
  readonly containers: readonly ServiceContainerSpec[];
  readonly env: Readonly<Record<string, string>>;
} {
  const containers: ServiceContainerSpec[] = [];
  const env: Record<string, string> = {};
  for (const [service, { container }] of services.entries()) {
    if (container === undefined) continue;
    const { env: own, ...spec } = container;
    containers.push({ service, ...spec });
    for (const [name, value] of Object.entries(own))
      env[serviceVariablePrefix(service) + name] = value;
  }
  return { containers, env };
}

/**
 * Returns the stored form of the services, whose text is prepended to the command's first line.
 * @param asShellText Replaces expressions with environment variables.
 */
export function servicesPrefix(
  services: readonly Service[],
  asShellText: (template: string) => string,
): StoredCommand {
  return encodeServices(
    services.map((each) => ({
      ...each,
      run: asShellText(each.run),
      ready: asShellText(each.ready),
    })),
  );
}
