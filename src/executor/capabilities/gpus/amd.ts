/**
 * Detects AMD GPUs from the topology that the kernel's compute driver publishes. ROCm numbers its
 * devices from the same files, whereas `rocm-smi` and `amd-smi` can list them in another order.
 */
import { accessSync, constants, existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { GpuDevice } from '../../../records/gpus.ts';
import type { OnProbeError } from '../probe-error.ts';
import { readText } from '../../../options/read-text.ts';

const TOPOLOGY = 'sys/class/kfd/kfd/topology/nodes';
/** The values of `heap_type` for a device's own memory, public and private. */
const DEVICE_HEAPS = new Set(['1', '2']);
/** The architectures of the graphics that are built into Ryzen processors. */
const BUILT_IN = /^gfx(?:90[29c]|1013|103[3567]|1103|115\w)$/;

export interface DetectedAmdGpu extends GpuDevice {
  /** Built-in graphics have an index, but are assigned only if `--gpu` declares them. */
  readonly isBuiltIn: boolean;
}

/** @param root The root of the file system. */
export function detectAmd(root = '/', onError?: OnProbeError): DetectedAmdGpu[] {
  const devices: DetectedAmdGpu[] = [];
  for (const node of numberedDirectories(join(root, TOPOLOGY))) {
    const properties = readProperties(node);
    const minor = properties.get('drm_render_minor');
    const path = `/dev/dri/renderD${minor}`;
    // ROCm gives no index to a processor, or to a device that this user or container cannot open.
    if (!(Number(properties.get('simd_count')) > 0)) continue;
    if (!canOpen(join(root, path))) {
      if (existsSync(join(root, path)))
        onError?.(`the AMD GPU ${path} cannot be opened (add the node's user to the group render)`);
      continue;
    }
    const architecture = architectureOf(Number(properties.get('gfx_target_version') ?? 0));
    const product = readText(join(root, `sys/class/drm/renderD${minor}/device/product_name`));
    const serial = BigInt(properties.get('unique_id') ?? 0);
    devices.push({
      name: product.trim() || `AMD ${architecture}`,
      memory: memoryOf(node),
      vendor: 'amd',
      id: String(devices.length),
      uuid: serial === 0n ? '' : `GPU-${serial.toString(16).padStart(16, '0')}`,
      path,
      isBuiltIn: BUILT_IN.test(architecture),
    });
  }
  return devices;
}

/** Converts 90010 to `gfx90a`. Old kernels report no version. */
function architectureOf(version: number): string {
  if (version === 0) return 'GPU';
  const [minor, stepping] = [Math.floor(version / 100) % 100, version % 100];
  return `gfx${Math.floor(version / 10_000)}${minor.toString(16)}${stepping.toString(16)}`;
}

function memoryOf(node: string): number {
  return numberedDirectories(join(node, 'mem_banks'))
    .map(readProperties)
    .filter((bank) => DEVICE_HEAPS.has(bank.get('heap_type') ?? ''))
    .reduce((sum, bank) => sum + Number(bank.get('size_in_bytes') ?? 0), 0);
}

/** Reads lines such as `simd_count 480`. */
function readProperties(directory: string): Map<string, string> {
  const lines = readText(join(directory, 'properties')).matchAll(/^(\w+) (\d+)$/gm);
  return new Map(Array.from(lines, ([, name, value]) => [name!, value!]));
}

function numberedDirectories(parent: string): string[] {
  try {
    const names = readdirSync(parent).sort((a, b) => Number(a) - Number(b));
    return names.map((name) => join(parent, name));
  } catch {
    return [];
  }
}

function canOpen(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
