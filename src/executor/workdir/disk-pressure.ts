/**
 * Tracks when a disk that modules write to was last nearly full. It is sampled while any module
 * runs, because the files that filled it may be gone by the time an affected module exits.
 */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { performance } from 'node:perf_hooks';
import { fullWorkDiskText, isDiskLow } from '../../ports/disk.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';

export class DiskPressure {
  readonly #folders: readonly string[];
  #shortAt = -Infinity;
  #said = '';

  /**
   * @param folder The directory in which modules run. The system's temporary directory is checked
   * too.
   */
  constructor(folder: string) {
    this.#folders = [folder, tmpdir()];
  }

  sample(): void {
    for (const folder of this.#folders) {
      try {
        const room = diskSpaceFromStatfs(statfsSync(folder));
        if (!isDiskLow(room)) continue;
        this.#shortAt = performance.now();
        const isWork = folder === this.#folders[0];
        this.#said = fullWorkDiskText(isWork ? folder : `the temporary directory ${folder}`, room);
        return;
      } catch {
        // The directory was deleted. `SupervisorDirectory` detects and reports that separately.
      }
    }
  }

  /**
   * Describes the shortage if a disk was nearly full at any sample after `since`, or returns ''.
   * @param since A time from `performance.now`.
   */
  shortageSince(since: number): string {
    this.sample();
    return this.#shortAt >= since ? this.#said : '';
  }
}
