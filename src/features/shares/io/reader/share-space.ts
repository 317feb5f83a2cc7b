/** Measures the free space of a share. */
import { randomUUID } from 'node:crypto';
import { statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { diskSpaceFromStatfs, testWrite } from '../../../../io/disk/disk-space.ts';
import { FULL_DISK_BYTES, isOverQuota, type DiskSpace } from '../../../../ports/disk.ts';
import type { ShareView } from './share-view.ts';

/** @param written See `Shares.space`. An exceeded quota is reported as no free space. */
export function measureShare(view: ShareView, written: string | undefined): DiskSpace | undefined {
  const space = tryOr(() => diskSpaceFromStatfs(statfsSync(view.root)), undefined);
  if (space === undefined || written === undefined || space.free <= 4 * FULL_DISK_BYTES)
    return space;
  try {
    testWrite(join(dirname(view.placeOf(written)), `.skein-test-${randomUUID()}`));
  } catch (error) {
    if (isOverQuota(error)) return { ...space, free: 0 };
  }
  return space;
}
