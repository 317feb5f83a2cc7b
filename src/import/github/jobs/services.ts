/** Translates a job's `services` into container services. */
import { parseOptions } from '../../../core/lib/container-arguments.ts';
import { SERVICES_MAX } from '../../../records/limits.ts';
import { literal } from '../../../pipeline/expressions/renaming.ts';
import type { InputNode } from '../../../pipeline/text/input.ts';
import { isReserved } from '../../../pipeline/text/map-reader.ts';
import { quote } from '../../../pipeline/text/problems.ts';
import { Draft } from '../../draft.ts';
import { isSettableName } from '../../shell-text.ts';
import { readEntries, textOf } from '../../yaml-access.ts';
import type { JobScope } from '../workflow-scope.ts';
import { mapAt, refuse, scalarsAt } from '../typed-values.ts';
import { optionsText, readImage } from './container.ts';

/** GitHub waits until the engine gives up on the health check, which can take minutes. */
const READY_TIMEOUT = '5m';
/**
 * Health checks that use a Unix socket. They already succeed while the image initialises its
 * database, which GitHub's slow polling hides.
 */
const SOCKET_CHECK = /^(?:pg_isready|mysqladmin|mariadb-admin)\b(?!.*(?:\s-h|--host))[^;&|]*$/;

export interface Services {
  readonly services: Draft;
  /** The locks that keep two modules from publishing the same fixed port. */
  readonly mutexes: readonly string[];
}

export function readServices(scope: JobScope): Services {
  const services = new Draft();
  const mutexes = new Set<string>();
  const entries = readEntries(mapAt(scope.job, 'services', scope.notes));
  for (const [index, { key, value }] of entries.entries())
    if (index >= SERVICES_MAX)
      refuse(value, key, `one of at most ${SERVICES_MAX} services`, scope.notes);
    else if (!/^[\w.-]+$/.test(key) || isReserved(key))
      refuse(value, key, 'named with letters, digits, - and _', scope.notes);
    else services.set(key, readService(key, value, mutexes, scope));
  return { services, mutexes: [...mutexes] };
}

function readService(
  name: string,
  node: InputNode,
  mutexes: Set<string>,
  scope: JobScope,
): Draft | undefined {
  const found = readImage(node, true, scope);
  const ports = readPorts(name, node, scope);
  const env = readEntries(mapAt(node, 'env', scope.notes)).flatMap(({ key, value }) => {
    const text = value.kind === 'scalar' && value.value === null ? '' : scope.template(value);
    if (isSettableName(key)) return text === undefined ? [] : [[key, text]];
    // Only the engine can set a name such as Elasticsearch's `discovery.type`.
    if (text !== undefined && text === textOf(value)) ports.options.push('--env', `${key}=${text}`);
    else refuse(value, key, 'fixed text, because the name is not that of a variable', scope.notes);
    return [];
  });
  if (found === undefined) return undefined;
  for (const port of ports.fixed) mutexes.add(`port-${port}`);
  const { ready, others } = readHealthCheck(found.options, node, scope);
  const { image, volumes } = found;
  const options = optionsText([...ports.options, ...others]);
  const settings = { ...(options !== '' && { options }), ...(volumes.length > 0 && { volumes }) };
  return new Draft()
    .set('container', Object.keys(settings).length === 0 ? image : { image, ...settings })
    .set('env', Object.fromEntries(env))
    .set('container-port', ports.inner)
    .set('port', ports.variable)
    .set('ready', ready)
    .set('timeout', READY_TIMEOUT);
}

interface Ports {
  readonly options: string[];
  readonly fixed: string[];
  inner?: number;
  /** The environment variable that gets a free port of the node for `inner`. */
  variable?: string;
}

function readPorts(name: string, service: InputNode, scope: JobScope): Ports {
  const ports: Ports = { options: [], fixed: [] };
  for (const item of scalarsAt(service, 'ports', scope.notes)) {
    const [, outer, inner, protocol = ''] =
      /^(?:(?:127\.0\.0\.1:|0\.0\.0\.0:)?([1-9]\d*):)?([1-9]\d*)(?:\/tcp|(\/udp))?$/.exec(
        textOf(item)!,
      ) ?? [];
    if (inner === undefined || Math.max(Number(inner), Number(outer ?? 0)) > 65_535) {
      refuse(item, 'ports', 'PORT or HOST_PORT:PORT, with fixed numbers', scope.notes);
      continue;
    }
    const path = ['job', 'services', name, 'ports', inner];
    if (outer === undefined && protocol === '' && ports.variable === undefined) {
      ports.variable = `SERVICE_${name.toUpperCase().replaceAll(/\W/g, '_')}_PORT`;
      ports.inner = Number(inner);
      scope.define(path, `env.${ports.variable}`);
      continue;
    }
    // A service has only one free port, so any further one keeps its number on the node.
    const port = outer ?? inner;
    if (protocol === '') ports.inner ??= Number(inner);
    ports.options.push('--publish', `127.0.0.1:${port}:${inner}${protocol}`);
    ports.fixed.push(port);
    scope.define(path, literal(port));
  }
  return ports;
}

/** Separates the engine's health check, which becomes `ready`, from the other options. */
function readHealthCheck(
  words: readonly string[],
  service: InputNode,
  { notes }: JobScope,
): { readonly ready: string | undefined; readonly others: string[] } {
  const options = parseOptions(words);
  const isCheck = ({ name }: { readonly name: string }): boolean => name.startsWith('--health-');
  const others = options
    .filter((option) => !isCheck(option))
    .flatMap(({ name, value }) => [name, ...(value === undefined ? [] : [value])]);
  const command = options.findLast(({ name }) => name === '--health-cmd')?.value;
  const ready = command === undefined || SOCKET_CHECK.test(command) ? undefined : command;
  const check = options.filter(isCheck).map(({ name, value }) => `${name} ${value}`);
  if (check.length > 0)
    notes.info(
      service,
      `the health check is replaced (${check.join(' ')})`,
      `Skein waits up to ${READY_TIMEOUT} until ${ready === undefined ? 'the service listens on its port' : `${quote(ready)} succeeds`}`,
    );
  return { ready, others };
}
