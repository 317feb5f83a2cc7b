/**
 * Declares the containers of a module and of its services. Images, options and volumes are
 * templates, whose `${{ … }}` the node evaluates. They can read `env`, but no secrets.
 */
import * as limits from './limits.ts';
import { struct, text, values, whole, type Infer } from './shape.ts';

const word = text(limits.CONTAINER_WORD_LENGTH_MAX);

const fields = {
  image: text(limits.CONTAINER_WORD_LENGTH_MAX, 1),
  /** Further arguments for `docker run`. Each stays one argument, whatever its expressions yield. */
  options: values(word, limits.CONTAINER_WORDS_MAX),
  /** Mounts in the form `SOURCE:TARGET[:ro]`, or `TARGET` for a temporary volume. */
  volumes: values(word, limits.CONTAINER_WORDS_MAX),
};

export const container = struct(fields);

export const serviceContainer = struct({
  /** The position of the service among those of its module (`stored-services.ts`). */
  service: whole(0, limits.SERVICES_MAX - 1),
  ...fields,
  /** The fixed port on which the service listens inside its container, or 0 if none is declared. */
  port: whole(0, 65_535),
});

export type ContainerSpec = Infer<typeof container>;
export type ServiceContainerSpec = Infer<typeof serviceContainer>;

interface WithContainers {
  readonly container?: ContainerSpec | undefined;
  readonly serviceContainers?: readonly ServiceContainerSpec[] | undefined;
}

/** Returns the container of a module, if it has one, followed by those of its services. */
export function containersOf(module: WithContainers): readonly ContainerSpec[] {
  return [...(module.container ? [module.container] : []), ...(module.serviceContainers ?? [])];
}

export function templatesOfContainer({ image, options, volumes }: ContainerSpec): string[] {
  return [image, ...options, ...volumes];
}

export function withContainerTemplates<Spec extends ContainerSpec>(
  spec: Spec,
  change: (template: string) => string,
): Spec {
  return {
    ...spec,
    image: change(spec.image),
    options: spec.options.map((option) => change(option)),
    volumes: spec.volumes.map((volume) => change(volume)),
  };
}

/**
 * The `env` of a service is stored among the variables of its module, under names with this prefix.
 * It is thereby evaluated, and searched for secrets, like any other variable.
 */
export function serviceVariablePrefix(service: number): string {
  return `SKEIN_SERVICE_${service + 1}_`;
}
