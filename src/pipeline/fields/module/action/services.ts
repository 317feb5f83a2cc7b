/** Reads `services`: programs that start before a module's command and stop after it. */
import type { Json } from '../../../../records/json.ts';
import { SERVICES_MAX } from '../../../../records/limits.ts';
import {
  encodeServices,
  type ServiceSpec,
  type StoredCommand,
} from '../../../../records/stored-services.ts';
import { KEY_LENGTH_MAX } from '../../../limits.ts';
import type { InputEntry } from '../../../text/input.ts';
import { Fields, isReserved } from '../../../text/map-reader.ts';
import { quote, type Problems } from '../../../text/problems.ts';
import type { Key } from '../../value-types.ts';
import * as types from '../../value-types.ts';

/** A service as written: its `run` and `ready` may contain expressions. */
export type Service = ServiceSpec;

const READY_MS = 60_000;
const READY_MS_MAX = 3_600_000;

const serviceType = types.map({
  run: {
    type: types.nonEmptyText(),
    description: 'The shell command that runs the service.',
    required: true,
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
    services.map(({ name, run, port, ready, readyMs }) => [
      name,
      {
        run,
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
    image: 'start the container with `run: docker run --rm …`',
    ports: 'use `port: NAME`, which sets the environment variable NAME to a free port',
    options: 'add the options to the command in `run`',
  };
  const service = new Fields(value, where, { known: serviceKeys, foreign }, problems);
  const run = service.text('run');
  if (run === undefined || run.trim() === '') {
    problems.add(keySpan, `${where} has no command`, { allowed: 'run: COMMAND' });
    return undefined;
  }
  const node = service.get('port');
  const isNumber = node?.kind === 'scalar' && typeof node.value === 'number';
  const port = isNumber ? node.source : service.text('port');
  if (port !== undefined && (!/^[A-Za-z_]\w*$/.test(port) || port.length > KEY_LENGTH_MAX))
    service.wrong(service.get('port')!, 'port', 'is not a valid environment variable name', {
      allowed: 'a name such as DB_PORT, which is set to a free port',
      hint: isNumber
        ? 'for a fixed port, use `ready` instead and give the module a `mutex`'
        : undefined,
    });
  return {
    name,
    run,
    port: port ?? '',
    ready: service.text('ready') ?? '',
    readyMs: service.duration('timeout', { min: 1000, max: READY_MS_MAX }) ?? READY_MS,
  };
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
