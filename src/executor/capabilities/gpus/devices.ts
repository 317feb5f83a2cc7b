/** Decides which GPUs the node assigns, from detection, its own environment and `--gpu`. */
import { gpuOptionError, type DeclaredGpu } from '../../../options/gpus.ts';
import { GPUS_MAX, type GpuDevice, type GpuVendor } from '../../../records/gpus.ts';
import { MEMORY_BYTES_MAX } from '../../../records/limits.ts';
import type { DetectedAmdGpu } from './amd.ts';
import type { DetectedGpu } from './nvidia.ts';

type Environment = Readonly<Record<string, string | undefined>>;

export interface Detected {
  readonly nvidia: readonly DetectedGpu[];
  readonly amd: readonly DetectedAmdGpu[];
}

const NAME_LENGTH_MAX = 100;

/**
 * Returns the detected devices that the node's environment leaves visible. One process cannot use
 * devices of two vendors, so AMD devices count only on a host without NVIDIA devices.
 */
export function detectedDevices({ nvidia, amd }: Detected, env: Environment): GpuDevice[] {
  const devices =
    nvidia.length > 0
      ? visible(nvidia, 'nvidia', env)
      : visible(amd, 'amd', env).filter(({ isBuiltIn }) => !isBuiltIn);
  return devices.slice(0, GPUS_MAX).map(plain);
}

/**
 * Returns the devices that `--gpu` declares. A declaration without `id` gets the next device that
 * the node owns.
 * @throws SkeinError OPTION_INVALID
 */
export function declaredDevices(
  declared: readonly DeclaredGpu[],
  detected: Detected,
  env: Environment,
): GpuDevice[] {
  if (declared.length > GPUS_MAX)
    throw gpuOptionError(`declares ${declared.length} devices; the limit is ${GPUS_MAX}`);
  if (declared.some(({ memory = 0 }) => memory > MEMORY_BYTES_MAX))
    throw gpuOptionError('declares a device with more than 1024 TiB of memory');
  const vendor = vendorOf(declared, detected);
  const all: readonly (DetectedGpu & { isBuiltIn?: boolean })[] = detected[vendor];
  // Without detection, assume that every index and UUID that is mentioned exists.
  const known: typeof all = all.length > 0 ? all : assumed(vendor, declared, env);
  const owned = visible(known, vendor, env).toSorted(
    (a, b) => Number(a.isBuiltIn === true) - Number(b.isBuiltIn === true),
  );
  const named = declared.map(({ id }) => {
    if (id === undefined) return undefined;
    const device = owned.find((one) => one.id === id || one.uuid === id);
    if (device === undefined) throw gpuOptionError(`names device ${id}, ${butOwns(owned)}`);
    return device;
  });
  const twice = named.find((device, at) => device !== undefined && named.indexOf(device) !== at);
  if (twice !== undefined) throw gpuOptionError(`names device ${twice.id} twice`);
  const rest = owned.filter((device) => !named.includes(device));
  return declared.map(({ name, memory }, at) => {
    const device = named[at] ?? rest.shift();
    if (device === undefined)
      throw gpuOptionError(`declares ${declared.length} devices, ${butOwns(owned)}`);
    return plain({ ...device, name, memory: memory ?? device.memory });
  });
}

function butOwns(owned: readonly GpuDevice[]): string {
  const ids = owned.map(({ id }) => id).join(', ');
  return `but the node can use ${ids === '' ? 'none' : `only ${ids}`}; check the driver, and CUDA_VISIBLE_DEVICES or ROCR_VISIBLE_DEVICES in the node's environment`;
}

/** @throws SkeinError OPTION_INVALID */
function vendorOf(declared: readonly DeclaredGpu[], { nvidia, amd }: Detected): GpuVendor {
  const given = new Set(declared.flatMap(({ vendor }) => vendor ?? []));
  if (given.size > 1)
    throw gpuOptionError('declares devices of two vendors; start one node for each vendor');
  const isAmd =
    declared.some(({ name }) => /\b(?:amd|radeon|instinct|mi\d{2,3}|gfx\d)/i.test(name)) ||
    (nvidia.length === 0 && amd.some(({ isBuiltIn }) => !isBuiltIn));
  return [...given][0] ?? (isAmd ? 'amd' : 'nvidia');
}

function assumed(
  vendor: GpuVendor,
  declared: readonly DeclaredGpu[],
  env: Environment,
): GpuDevice[] {
  const ids = new Set([
    ...Array.from({ length: GPUS_MAX }, (_, at) => String(at)),
    ...declared.flatMap(({ id }) => id ?? []),
    ...filtersOf(vendor, env)
      .flat()
      .filter((entry) => /^(?:GPU|MIG)-[\w/-]{1,100}$/.test(entry)),
  ]);
  return Array.from(ids, (id) => ({ name: '', memory: 0, vendor, id, uuid: '', path: '' }));
}

/** Returns the lists in the variables that restrict the node, in the order in which they apply. */
function filtersOf(vendor: GpuVendor, env: Environment): string[][] {
  const cuda = env['CUDA_VISIBLE_DEVICES'];
  const values =
    vendor === 'nvidia'
      ? [cuda]
      : [env['ROCR_VISIBLE_DEVICES'], env['HIP_VISIBLE_DEVICES'] ?? cuda];
  return values.flatMap((value) =>
    value === undefined ? [] : [value.split(',').map((entry) => entry.trim())],
  );
}

/**
 * Applies the node's own `*_VISIBLE_DEVICES`. As in CUDA, a list ends at the first entry that names
 * no device, such as `-1` or `NoDevFiles`, and a UUID may be abbreviated.
 */
function visible<Device extends DetectedGpu>(
  all: readonly Device[],
  vendor: GpuVendor,
  env: Environment,
): readonly Device[] {
  let devices = all;
  for (const [pass, entries] of filtersOf(vendor, env).entries()) {
    const selected = new Set<Device>();
    for (const entry of entries) {
      // A second variable numbers the devices that the first has left.
      const found = devices.filter((device, at) =>
        pass > 0 && /^\d+$/.test(entry) ? at === Number(entry) : isNamed(device, entry),
      );
      if (found.length === 0) break;
      for (const device of found) selected.add(device);
    }
    devices = [...selected];
  }
  return devices;
}

function isNamed(device: DetectedGpu, entry: string): boolean {
  return [device, device.parent].some(
    (one) =>
      one !== undefined &&
      (one.id === entry || (/^(?:GPU|MIG)-./.test(entry) && one.uuid.startsWith(entry))),
  );
}

function plain({ name, memory, vendor, id, uuid, path }: GpuDevice): GpuDevice {
  return { name: name.slice(0, NAME_LENGTH_MAX), memory, vendor, id, uuid, path };
}
