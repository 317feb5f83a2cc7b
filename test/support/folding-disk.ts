/** Mounts a real file system that ignores case, as a Mac's does. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const NO_FOLDING_DISK = 'a disk that ignores case needs Linux, root, FUSE and ntfs-3g';

let disk: string | undefined;

/**
 * Returns a new directory on the disk, or undefined if it cannot be mounted. The disk is removed
 * when the process exits. It lists all names in lower case.
 */
export function foldingDirectory(): string | undefined {
  disk ??= process.platform === 'linux' && process.getuid?.() === 0 ? mount() : '';
  return disk === '' ? undefined : mkdtempSync(join(disk, 'd'));
}

function mount(): string {
  const folder = mkdtempSync(join(tmpdir(), 'skein-ntfs-'));
  const [image, point] = [join(folder, 'image'), join(folder, 'disk')];
  process.once('exit', () => {
    spawnSync('umount', ['-l', point]);
    rmSync(folder, { recursive: true, force: true });
  });
  mkdirSync(point);
  writeFileSync(image, '');
  // The image is sparse. It is large so that nothing takes the disk for nearly full.
  truncateSync(image, 8 * 2 ** 30);
  try {
    execFileSync('mkntfs', ['-qQF', image], { stdio: 'ignore' });
    execFileSync('lowntfs-3g', ['-o', 'ignore_case,permissions', image, point], {
      stdio: 'ignore',
    });
    return point;
  } catch {
    return '';
  }
}
