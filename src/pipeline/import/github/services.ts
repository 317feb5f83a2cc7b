/**
 * Translates a GitHub Actions job's `services` into containers that run alongside the module's
 * command.
 */
import type { InputNode } from '../../text/input.ts';
import { serviceName, serviceOf } from '../containers.ts';
import { at, readEntries, textAt, textOf, textsOf } from '../yaml-access.ts';
import type { Notes } from '../notes.ts';
import type { JobSettings } from './action-step.ts';
import { UntranslatableError, type Expressions } from './expressions.ts';

interface Given {
  readonly name: string;
  /** The image name, already quoted as a shell word. */
  readonly image: string;
  /** Port mappings as written in the workflow: `PORT` or `HOST_PORT:PORT`. */
  readonly ports: readonly string[];
  readonly options?: readonly string[];
}

/**
 * Adds a service container to the job. Returns the host port, as shell text, for each container
 * port.
 */
export function addContainer(
  { name, image, ports, options = [] }: Given,
  into: JobSettings,
): ReadonlyMap<string, string> {
  const known = new Map<string, string>();
  const published: string[] = [];
  let variable: string | undefined;
  for (const written of ports) {
    const [inner = '', outer] = written.split(':').toReversed();
    const port = inner.replace(/\/.*$/, '');
    if (outer === undefined && variable === undefined) {
      variable = `${name
        .toUpperCase()
        .replaceAll(/\W+/g, '_')
        .replace(/^(?=\d)/, '_')}_PORT`;
      published.push(`-p "$${variable}:${inner}"`);
      known.set(port, `\${${variable}}`);
    } else {
      published.push(`-p ${outer ?? port}:${inner}`);
      known.set(port, outer ?? port);
      into.locks.add(`port-${outer ?? port}`);
    }
  }
  into.tools.set('docker', '*');
  into.services.set(
    serviceName(name),
    serviceOf({
      name: serviceName(name),
      options: [...published, ...options],
      image,
      args: [],
      port: variable,
    }),
  );
  return known;
}

/**
 * Adds the job's service containers. Returns the shell text that replaces
 * `job.services.NAME.ports[PORT]`, keyed by `NAME PORT`.
 */
export function readServices(
  job: InputNode,
  expressions: Expressions,
  notes: Notes,
  into: JobSettings,
): ReadonlyMap<string, string> {
  const ports = new Map<string, string>();
  for (const { key: name, keySpan, value } of readEntries(at(job, 'services'))) {
    try {
      const node = at(value, 'image') ?? value;
      const known = addContainer(
        {
          name,
          image: expressions.word(textOf(node) ?? '', node),
          ports: textsOf(at(value, 'ports')),
          options: [
            ...readEntries(at(value, 'env')).map(
              ({ key, value: text }) => `-e ${key}=${expressions.word(textOf(text) ?? '', text)}`,
            ),
            ...textsOf(at(value, 'volumes')).map(
              (volume) => `-v ${expressions.word(volume, value)}`,
            ),
            ...(at(value, 'options') === undefined
              ? []
              : [
                  expressions.shell(
                    textAt(value, 'options')!.trim().replaceAll(/\s+/g, ' '),
                    value,
                  ),
                ]),
          ],
        },
        into,
      );
      for (const [port, text] of known) ports.set(`${name} ${port}`, text);
    } catch (error) {
      if (!(error instanceof UntranslatableError)) throw error;
      notes.add(
        { span: keySpan },
        `the service \`${name}\` cannot be converted: ${error.message}`,
        'add it under `services` manually',
      );
    }
  }
  return ports;
}
