/** Determines the memory that the node may use, and the resources that modules are offered. */
import { freemem, totalmem } from 'node:os';
import { sizeText } from '../core/text/size.ts';
import { SkeinError } from '../errors.ts';
import { slurmAllocation } from '../options/allocation.ts';
import { cgroupMemory } from '../options/cgroup.ts';
import type { Reserve } from '../options/reserve.ts';

/** Memory is scarce while more than this share of it is in use. */
const MEMORY_SHARE_MAX = 0.85;

/** Returns the total memory in bytes, or the cgroup's limit if that is lower. */
export function usableMemory(): number {
  return Math.min(totalmem(), cgroupMemory()?.bytes ?? Infinity);
}

/** Returns how many bytes of the usable memory are in use. */
export function usedMemory(): number {
  const limit = cgroupMemory();
  return limit !== undefined && limit.bytes < totalmem() ? limit.used() : totalmem() - freemem();
}

/** Whether the host or the cgroup would be short of memory even after dropping its page cache. */
export function isMemoryScarce(limit = cgroupMemory()): boolean {
  // macOS counts its file cache as used, so memory would always seem scarce.
  if (process.platform === 'darwin') return false;
  if (totalmem() - freemem() > MEMORY_SHARE_MAX * totalmem()) return true;
  return limit !== undefined && limit.usedWithoutCache() > MEMORY_SHARE_MAX * limit.bytes;
}

/**
 * Deducts the reserve from the node's resources.
 * @param usable The value of `--memory`.
 * @throws SkeinError OPTION_INVALID if nothing would be left for modules
 */
export function offeredResources(
  slots: number,
  { cpu = 0, memory = 0 }: Reserve = {},
  usable = Math.min(usableMemory(), slurmAllocation().memory),
): { readonly slots: number; readonly memory: number } {
  if (slots > 0 && cpu >= slots) throw nothingLeft(`cpu=${cpu}`, `${slots} CPU slots`);
  if (memory >= usable) throw nothingLeft(`memory=${sizeText(memory)}`, sizeText(usable));
  return { slots: Math.max(0, slots - cpu), memory: usable - memory };
}

function nothingLeft(reserved: string, total: string): SkeinError {
  return new SkeinError(
    'OPTION_INVALID',
    `--reserve ${reserved} leaves nothing for modules: this node has ${total}`,
    { option: 'reserve', hint: 'Reserve less, or use --slots 0 for a node that runs no modules.' },
  );
}
