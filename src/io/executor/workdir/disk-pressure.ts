/**
 * Has a disk on which modules write been as good as full lately? What filled it may be gone when the module that had no room
 * for its files ends, so it is looked at again and again while any is executed.
 */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { performance } from 'node:perf_hooks';
import { isDiskShort, shortageText } from '../../../ports/disk.ts';
import { diskRoomOf } from '../../disk/disk-room.ts';

export class RoomLately {
  readonly #folders: readonly string[];
  #shortAt = -Infinity;
  #said = '';

  /** @param folder in which modules work; the one for temporary files is looked at as well. */
  constructor(folder: string) {
    this.#folders = [folder, tmpdir()];
  }

  look(): void {
    for (const folder of this.#folders) {
      try {
        const room = diskRoomOf(statfsSync(folder));
        if (!isDiskShort(room)) continue;
        this.#shortAt = performance.now();
        this.#said = `the disk of ${folder} is full (${shortageText(room)})`;
        return;
      } catch {
        // It was removed, which others find out.
      }
    }
  }

  /** @param since of `performance.now`. @returns one clause, or '' when there was room all the time. */
  lackSince(since: number): string {
    this.look();
    return this.#shortAt >= since ? this.#said : '';
  }
}
