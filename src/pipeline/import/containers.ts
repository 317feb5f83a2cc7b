/** Translates a job's service containers into a module's `services`. */
import type { YamlValue } from './yaml-access.ts';

export interface Container {
  readonly name: string;
  /** Options for `docker run` as shell text. An entry may hold several words. */
  readonly options: readonly string[];
  readonly image: string;
  readonly args: readonly string[];
  /** The name of an environment variable that receives a free port. */
  readonly port?: string | undefined;
}

/**
 * The readiness timeout of a service container. It is long because the image may have to be pulled
 * first.
 */
const READY_WITHIN = '5m';

/**
 * Returns a service that runs the container. The service is ready when the container's health check
 * passes or, without a health check, as soon as the container is running.
 */
export function serviceOf({ name, options, image, args, port }: Container): YamlValue {
  const id = `.${name}.cid`;
  const hasCheck = options.some((option) => /--health-cmd\b/.test(option));
  const [asked, good] = hasCheck ? ['.State.Health.Status', 'healthy'] : ['.State.Running', 'true'];
  return {
    run: ['docker run --rm', `--cidfile ${id}`, ...options, image, ...args].join(' '),
    ...(port === undefined ? {} : { port }),
    ready: `docker inspect -f '{{${asked}}}' "$(cat ${id})" | grep -qx ${good}`,
    timeout: READY_WITHIN,
  };
}

/** Converts a container name into a valid service name. */
export function serviceName(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, '-').replaceAll(/^[-.]+|-+$/g, '') || 'service';
}
