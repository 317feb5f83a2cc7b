/** Evaluates the containers of an execution in the node, for the supervisor to start. */
import { imageFault, optionsFault, volumeFault } from '../../../core/lib/container-arguments.ts';
import { SkeinError } from '../../../errors.ts';
import {
  containersOf,
  serviceVariablePrefix,
  templatesOfContainer,
  withContainerTemplates,
  type ContainerSpec,
} from '../../../records/container.ts';
import type { ServiceSpec } from '../../../upgrade/services/stored-services.ts';
import { expandImageName, knownEngine, type Engine } from '../../capabilities/container-engine.ts';
import type { Task } from '../driver.ts';

type Variables = Readonly<Record<string, string>>;

/** A container whose expressions have been evaluated. */
export interface ContainerRequest extends ContainerSpec {
  /** The name under which the engine knows the image. `image` is the name for messages. */
  readonly reference: string;
  /** The engine that the node has given the image to, if the node knows it. */
  readonly engine: Engine | undefined;
}

export interface ServiceContainerRequest extends ContainerRequest {
  /** The position of the service. */
  readonly service: number;
  /** The value of `container-port`, or 0. */
  readonly port: number;
  readonly env: Variables;
}

/** The fields that containers add to the `start` message of a command. */
export interface ContainersHead {
  readonly container?: ContainerRequest;
  readonly serviceContainers?: readonly ServiceContainerRequest[];
}

/**
 * Returns the containers of a task, and its variables without those of the services' containers.
 * @throws SkeinError MODULE_SPAWN if an expression yields an unusable value.
 */
export function requestContainers(
  task: Task,
  services: readonly ServiceSpec[],
  env: Variables,
): ContainersHead & { readonly env: Variables } {
  const { spec, images } = task.execution;
  if (containersOf(spec).length === 0) return { env };
  const request = (written: ContainerSpec, sharesFiles: boolean): ContainerRequest => {
    const container = withContainerTemplates(written, task.evaluate);
    checkValues(container, sharesFiles);
    const { image, options, volumes } = container;
    if (images !== undefined && !Object.hasOwn(images, image))
      throw new SkeinError(
        'MODULE_SPAWN',
        '`container`: the name of an image must not depend on a secret or on a path of the execution',
      );
    const reference = images?.[image] ?? expandImageName(image);
    return { image, options, volumes, reference, engine: knownEngine() };
  };
  const rest = { ...env };
  const serviceContainers = spec.serviceContainers?.map((written) => {
    const { service, port } = written;
    const prefix = serviceVariablePrefix(service);
    const own: Record<string, string> = {};
    for (const [name, value] of Object.entries(env)) {
      if (!name.startsWith(prefix)) continue;
      own[name.slice(prefix.length)] = value;
      delete rest[name];
    }
    return { ...request(written, services[service]?.run !== ''), service, port, env: own };
  });
  return {
    env: rest,
    ...(spec.container && { container: request(spec.container, true) }),
    ...(serviceContainers && { serviceContainers }),
  };
}

function checkValues(container: ContainerSpec, sharesFiles: boolean): void {
  const refuse = (what: string, fault: string): void => {
    if (fault !== '') throw new SkeinError('MODULE_SPAWN', `\`container\`: ${what} ${fault}`);
  };
  // The checks below take such a value for an expression that has yet to be evaluated.
  if (templatesOfContainer(container).some((value) => value.includes('${{')))
    refuse('a value', 'still contains `${{` after its expressions were evaluated');
  refuse(`the image ${JSON.stringify(container.image)}`, imageFault(container.image));
  refuse('`options`', optionsFault(container.options, sharesFiles));
  for (const volume of container.volumes)
    refuse(`the volume ${JSON.stringify(volume)}`, volumeFault(volume));
}
