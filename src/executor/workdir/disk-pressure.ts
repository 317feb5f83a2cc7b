/**
 * Tracks when a disk that modules write to was last nearly full. It is sampled while any module
 * runs, because the files that filled it may be gone by the time an affected module exits.
 */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { performance } from 'node:perf_hooks';
import { fullWorkDiskText, isDiskLow, type DiskSpace } from '../../ports/disk.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';

/** How many samples of the working disk show how far its free space moves. */
const SAMPLES_MAX = 64;
/** An idle node takes no samples, so its last ones may describe a disk that was cleaned long ago. */
const SAMPLE_AGE_MS_MAX = 60_000;

function spaceOf(folder: string): DiskSpace {
  return diskSpaceFromStatfs(statfsSync(folder));
}

export class DiskPressure {
  readonly #measure: typeof spaceOf;
  readonly #samples: (DiskSpace & { readonly at: number })[] = [];
  readonly #folders: readonly string[];
  #shortAt = -Infinity;
  #said = '';

  /**
   * @param folder The directory in which modules run. The system's temporary directory is checked
   * too.
   */
  constructor(folder: string, measure = spaceOf) {
    this.#measure = measure;
    this.#folders = [folder, tmpdir()];
  }

  sample(): void {
    for (const folder of this.#folders) {
      try {
        const room = this.#measure(folder);
        const isWork = folder === this.#folders[0];
        if (isWork) this.#samples.push({ ...room, at: performance.now() });
        if (this.#samples.length > SAMPLES_MAX) this.#samples.shift();
        if (!isDiskLow(room)) continue;
        this.#shortAt = performance.now();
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

  /**
   * Describes a shortage that may have come and gone between two samples, or returns ''. This is a
   * guess: the free space has recently moved by more than was left.
   */
  suspectedShortage(): string {
    const recent = this.#samples.filter(({ at }) => performance.now() - at <= SAMPLE_AGE_MS_MAX);
    const sorted = recent.toSorted((a, b) => a.free - b.free);
    const [least] = sorted;
    if (least === undefined || sorted.at(-1)!.free - least.free <= least.free) return '';
    return fullWorkDiskText(this.#folders[0]!, least);
  }
}
