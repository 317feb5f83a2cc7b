/** Builds the part of a node's capabilities that describes its GPUs. */
import type { Capabilities } from '../../../core/cell/spec/types.ts';
import { parseGpus } from '../../../options/gpus.ts';
import { detectAmd } from './amd.ts';
import { declaredDevices, detectedDevices, type Detected } from './devices.ts';
import { probeGpuNames } from './names.ts';
import { detectNvidia } from './nvidia.ts';
import type { OnProbeError } from '../probe-error.ts';

let detected: Promise<Detected> | undefined;
let detectionError: string | undefined;

/**
 * Detection never fails; it finds no GPUs instead. Its result is cached per process.
 * @param option The values of `--gpu`.
 * @throws SkeinError OPTION_INVALID
 */
export async function probeGpus(
  option: readonly string[] = [],
  onError?: OnProbeError,
): Promise<Pick<Capabilities, 'gpus' | 'gpuDevices' | 'hidesGpus'>> {
  const declared = parseGpus(option);
  const failed: OnProbeError = (error) => (detectionError ??= error);
  detected ??= detectNvidia(failed).then((nvidia) => ({ nvidia, amd: detectAmd('/', failed) }));
  const [found, names] = await Promise.all([
    detected,
    declared === undefined ? probeGpuNames() : [],
  ]);
  const isOff = Array.isArray(declared) && declared.length === 0;
  if (detectionError !== undefined && !isOff) onError?.(detectionError);
  const devices =
    declared === undefined || declared === 'auto'
      ? detectedDevices(found, process.env)
      : declaredDevices(declared, found, process.env);
  const gpuDevices = devices.length === 0 ? {} : { gpuDevices: devices };
  if (declared !== undefined)
    return { gpus: devices.map(({ name }) => name), ...gpuDevices, hidesGpus: true };
  return { gpus: names, ...gpuDevices };
}
