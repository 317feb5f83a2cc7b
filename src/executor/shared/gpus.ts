/** Restricts a process or a container to the GPUs that the node has assigned to its execution. */
import type { GpuDevice } from '../../records/gpus.ts';

type Environment = Readonly<Record<string, string>>;

/**
 * The variables that select devices. AMD's runtime applies several of them one after another, so a
 * second one could leave no device.
 */
const SELECTORS =
  /^(?:(?:CUDA|ROCR|HIP|NVIDIA)_VISIBLE_DEVICES|CUDA_DEVICE_ORDER|GPU_DEVICE_ORDINAL)$/i;

/** Identifies each device within its node. */
export function gpuKeysOf(gpus: readonly GpuDevice[] = []): string[] {
  return gpus.map(({ vendor, id }) => `${vendor} ${id}`);
}

/** Whether the node decides the value of this variable for a module that it assigns GPUs to. */
export function selectsGpus(name: string): boolean {
  return SELECTORS.test(name);
}

/**
 * Returns the environment with the variables that select the devices. Apply it last, to the complete
 * environment, because it also removes variables.
 * @param gpus See `JobHead.gpus`.
 * @param place `container` is for a container that was started with `gpuOptions`.
 */
export function withGpus(
  env: Environment,
  gpus: readonly GpuDevice[] | undefined,
  place: 'host' | 'container' = 'host',
): Environment {
  if (gpus === undefined) return env;
  const others = Object.fromEntries(Object.entries(env).filter(([name]) => !selectsGpus(name)));
  if (gpus.length === 0) {
    // On Windows, an empty variable counts as unset.
    const none = process.platform === 'win32' ? '-1' : '';
    return {
      ...others,
      CUDA_VISIBLE_DEVICES: none,
      ROCR_VISIBLE_DEVICES: none,
      HIP_VISIBLE_DEVICES: none,
    };
  }
  // A container that is given only its own devices numbers them from 0.
  const isRenumbered = place === 'container' && !needsAllRenderNodes(gpus);
  const ids = gpus.map(({ id }, at) => (isRenumbered && /^\d+$/.test(id) ? at : id)).join(',');
  return gpus[0]!.vendor === 'amd'
    ? // HIP numbers the devices that ROCr has left. Ray cannot be imported without its variable.
      { ...others, ROCR_VISIBLE_DEVICES: ids, HIP_VISIBLE_DEVICES: [...gpus.keys()].join(',') }
    : // CUDA's default order is fastest first, which differs from the indices of `nvidia-smi`.
      { ...others, CUDA_VISIBLE_DEVICES: ids, CUDA_DEVICE_ORDER: 'PCI_BUS_ID' };
}

/** Returns a note about the variables of a module's `env` that `withGpus` has changed, or ''. */
export function overriddenRemark(written: Environment, effective: Environment): string {
  if (written === effective) return '';
  const names = Object.keys(written).filter((name) => written[name] !== effective[name]);
  return names.length === 0
    ? ''
    : `ignored ${names.join(' and ')} in \`env\`, because the node assigns GPUs by \`requires.gpu\``;
}

/** Returns the options of `docker run` or `podman run` that pass the devices to a container. */
export function gpuOptions(
  engine: 'docker' | 'podman',
  gpus: readonly GpuDevice[] | undefined,
): string[] {
  if (gpus === undefined || gpus.length === 0) return [];
  if (gpus[0]!.vendor === 'amd') {
    const paths = needsAllRenderNodes(gpus) ? ['/dev/dri'] : gpus.map(({ path }) => path);
    return ['/dev/kfd', ...paths].map((path) => `--device=${path}`);
  }
  // Docker reads the value as CSV, so a list of devices needs the quotes.
  return engine === 'docker'
    ? [`--gpus="device=${gpus.map(({ id }) => id).join(',')}"`]
    : gpus.map(({ id }) => `--device=nvidia.com/gpu=${id}`);
}

/** Whether an AMD device was declared but not detected, so that its render node is unknown. */
function needsAllRenderNodes(gpus: readonly GpuDevice[]): boolean {
  return gpus.some(({ vendor, path }) => vendor === 'amd' && path === '');
}
