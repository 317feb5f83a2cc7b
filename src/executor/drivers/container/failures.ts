/**
 * Decides whether a container's failure is the node's or the module's. The engine's exit codes
 * cannot tell, so the engine is asked whether it works and whether it has the image.
 */
import { SkeinError } from '../../../errors.ts';
import {
  callEngine,
  findEngine,
  forgetEngine,
  probeEngine,
  type Engine,
} from '../../capabilities/container-engine.ts';
import type { ContainerRequest } from './request.ts';

/** @throws SkeinError NODE_EXHAUSTED */
export async function engineFor(request: ContainerRequest): Promise<Engine> {
  const engine = request.engine ?? (await findEngine());
  if (engine !== undefined) return engine;
  throw new SkeinError('NODE_EXHAUSTED', 'no container engine (Docker or podman) is running');
}

/** Returns the error for a container that did not start. @param said The client's error output. */
export async function startFailure(
  engine: Engine,
  { image, reference }: ContainerRequest,
  said: string,
): Promise<SkeinError> {
  if (await isDown(engine))
    return new SkeinError(
      'NODE_EXHAUSTED',
      `the container engine (${engine.name}) does not answer`,
    );
  if (/no space left on device/i.test(said))
    return new SkeinError(
      'IMAGE_UNAVAILABLE',
      `the container engine has no disk space for ${image}: ${said}`,
    );
  if (!(await callEngine(engine, ['image', 'inspect', '--format={{.Id}}', reference])).ok)
    return new SkeinError('MODULE_SPAWN', `the image ${image} was not found on the node`);
  return new SkeinError(
    'MODULE_SPAWN',
    `${engine.name} could not start a container from ${image}: ${said}${hintFor(said)}`,
  );
}

function hintFor(said: string): string {
  if (/CDI devices nvidia/.test(said))
    return '; the node needs the NVIDIA Container Toolkit and its CDI specification (`nvidia-ctk cdi generate`)';
  if (/could not select device driver/.test(said))
    return '; the node needs the NVIDIA Container Toolkit';
  return /\bsh\b/.test(said) ? '; the image must have `sh` on its PATH' : '';
}

/**
 * Returns the error for a container, or a shell in it, that has ended by itself.
 * @param isEffectful Whether the module may have had effects, and so must not simply be requeued.
 */
export async function lossFailure(
  engine: Engine,
  isEffectful: boolean,
  said: string,
): Promise<SkeinError> {
  if (await isDown(engine))
    return new SkeinError(
      isEffectful ? 'MODULE_SIGNAL' : 'NODE_EXHAUSTED',
      `the container engine (${engine.name}) stopped while the module was running`,
    );
  return new SkeinError(
    'MODULE_SIGNAL',
    `the container was stopped, or its shell was killed, while the module was running${said === '' ? '' : `: ${said}`}`,
  );
}

async function isDown(engine: Engine): Promise<boolean> {
  if ((await probeEngine(engine.path)) !== undefined) return false;
  forgetEngine();
  return true;
}
