/** Detects NVIDIA GPUs and their MIG slices with `nvidia-smi`. */
import { delimiter } from 'node:path';
import type { GpuDevice } from '../../../records/gpus.ts';
import { findTool, probeOutput } from '../tools.ts';
import type { OnProbeError } from '../probe-error.ts';

/** Without persistence mode, `nvidia-smi` initialises each GPU first, which takes seconds. */
const NVIDIA_SMI_MS = 30_000;
/** WSL has its driver's programs here, and adds them to PATH only in an interactive session. */
const WSL_DIRECTORY = '/usr/lib/wsl/lib';
const MIB = 1024 * 1024;

export interface DetectedGpu extends GpuDevice {
  /** The index and UUID of the GPU that a MIG slice is part of. */
  readonly parent?: { readonly id: string; readonly uuid: string };
}

export function nvidiaSmi(): string {
  const path = `${process.env['PATH'] ?? ''}${delimiter}${WSL_DIRECTORY}`;
  return findTool('nvidia-smi', path) ?? 'nvidia-smi';
}

/** If one device is lost, `nvidia-smi` fails, but still lists the others. */
export async function detectNvidia(onError?: OnProbeError): Promise<DetectedGpu[]> {
  const program = nvidiaSmi();
  const { ok, output: list } = await probeOutput(program, ['-L'], NVIDIA_SMI_MS, onError);
  if (!ok && !/^GPU \d/m.test(list)) return [];
  const query = [
    '--query-gpu=index,memory.total,mig.mode.current',
    '--format=csv,noheader,nounits',
  ];
  return parseNvidia(list, (await probeOutput(program, query, NVIDIA_SMI_MS, onError)).output);
}

/**
 * Returns the devices that CUDA can use. A GPU in MIG mode is usable only through its slices.
 * @param list The output of `nvidia-smi -L`.
 * @param table Lines such as `0, 81920, Enabled`. Unknown values appear as `[N/A]` or
 * `[Insufficient Permissions]`.
 */
export function parseNvidia(list: string, table: string): DetectedGpu[] {
  const rows = table.split('\n').map((line) => line.split(',').map((cell) => cell.trim()));
  const devices: DetectedGpu[] = [];
  let gpu: DetectedGpu | undefined;
  for (const line of list.split('\n')) {
    const [, id, name, uuid] = /^GPU (\d+): (.+) \(UUID: (\S+)\)/.exec(line) ?? [];
    const [, profile, slice] = /^\s+MIG (\S+)\s+Device\s+\d+: \(UUID: (\S+)\)/.exec(line) ?? [];
    if (id !== undefined) {
      const [, mib = '', mig] = rows.find(([index]) => index === id) ?? [];
      const memory = /^\d{1,9}$/.test(mib) ? Number(mib) * MIB : 0;
      gpu = { name: name!, memory, vendor: 'nvidia', id, uuid: uuid!, path: '' };
      if (mig !== 'Enabled') devices.push(gpu);
    } else if (slice !== undefined && gpu !== undefined) {
      if (devices.at(-1) === gpu) devices.pop();
      devices.push(sliceOf(gpu, profile!, slice));
    }
  }
  return devices;
}

/** @param profile Such as `1g.10gb`. A slice has a little more than that many decimal gigabytes. */
function sliceOf(gpu: GpuDevice, profile: string, uuid: string): DetectedGpu {
  return {
    ...gpu,
    name: `${gpu.name} MIG ${profile}`,
    memory: Number(/\.(\d{1,4})gb/.exec(profile)?.[1] ?? 0) * 1e9,
    id: uuid,
    uuid,
    parent: { id: gpu.id, uuid: gpu.uuid },
  };
}
