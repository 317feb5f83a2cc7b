/** Measures the current memory and disk usage of this host. */
import { statfs } from 'node:fs';
import type { HostResources } from '../../protocol/messages.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';
import { usedMemory } from '../../io/resources.ts';

/**
 * @param folder A directory on the disk to measure.
 * @param done Not called if the disk cannot be queried.
 */
export function measureHostUsage(folder: string, done: (room: HostResources) => void): void {
  statfs(folder, (error, disk) => {
    if (error !== null) return;
    const { free, total } = diskSpaceFromStatfs(disk);
    done({
      memoryUsed: usedMemory(),
      diskFree: free,
      diskTotal: total,
    });
  });
}
