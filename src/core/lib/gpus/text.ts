/** Describes GPU requests and devices for people. */
import type { GpuDevice, GpuRequest } from '../../../records/gpus.ts';
import { formatCount } from '../../text/count.ts';
import { sizeText } from '../../text/size.ts';

/** Returns text such as `2 GPUs with 20 GB each`. */
export function gpuRequestText({ count, memory }: GpuRequest): string {
  const size = memory === 0 ? '' : ` with ${sizeText(memory)}${count === 1 ? '' : ' each'}`;
  return `${formatCount(count, 'GPU')}${size}`;
}

/** Returns text such as `2 with 16 GB, 1 with unknown memory`, or `none`. */
export function gpuSizesText(devices: readonly GpuDevice[]): string {
  const groups = Array.from(
    Map.groupBy(devices, ({ memory }) => memory),
    ([memory, { length }]) =>
      `${length} with ${memory === 0 ? 'unknown memory' : sizeText(memory)}`,
  );
  return groups.length === 0 ? 'none' : groups.join(', ');
}

/** Returns text such as `GPUs 0, 1 (NVIDIA L4)`. */
export function gpuListText(devices: readonly GpuDevice[]): string {
  const ids = devices.map(({ id }) => id).join(', ');
  const names = [...new Set(devices.map(({ name }) => name))].join(', ');
  return `GPU${devices.length === 1 ? '' : 's'} ${ids} (${names})`;
}
