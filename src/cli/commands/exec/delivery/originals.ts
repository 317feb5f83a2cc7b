/**
 * The inputs that items have edited in place. Each is kept until the command ends, in case another
 * item writes the same file, but only while the disk has the space.
 */
import { rmSync, statfsSync } from 'node:fs';
import { tryOr } from '../../../../errors.ts';
import { line, type CliIo } from '../../../io.ts';

/** Free space that originals never take, as a share of the disk and at most. */
const RESERVE_SHARE = 0.02;
const RESERVE_BYTES_MAX = 1024 * 1024 * 1024;
/** Their share of the free space once the nodes are short of it, because one may be on this disk. */
const STREAMING_SHARE = 0.25;

export interface OriginalsInit {
  readonly io: CliIo;
  /** A directory on the disk that has the originals. */
  readonly home: string;
  /** Makes their replacements durable. */
  readonly sync: () => Promise<void>;
}

export class Originals {
  readonly #init: OriginalsInit;
  /** The sizes of the kept files, oldest first. */
  readonly #kept = new Map<string, number>();
  #bytes = 0;
  #hasDropped = false;
  isStreaming = false;

  constructor(init: OriginalsInit) {
    this.#init = init;
  }

  add(file: string, size: number): void {
    this.#kept.set(file, size);
    this.#bytes += size;
  }

  /** Deletes the oldest originals, as far as `bytes` more would not fit. */
  async makeRoom(bytes: number): Promise<void> {
    const disk =
      this.#bytes === 0 ? undefined : tryOr(() => statfsSync(this.#init.home), undefined);
    if (disk === undefined) return;
    const reserve = Math.min(RESERVE_BYTES_MAX, RESERVE_SHARE * disk.blocks * disk.bsize);
    const available = this.#bytes + disk.bavail * disk.bsize - reserve - bytes;
    const bytesMax = Math.max(0, this.isStreaming ? STREAMING_SHARE * available : available);
    const dropped: string[] = [];
    for (const [file, size] of this.#kept) {
      if (this.#bytes <= bytesMax) break;
      dropped.push(file);
      this.#kept.delete(file);
      this.#bytes -= size;
    }
    if (dropped.length === 0) return;
    await this.#init.sync();
    for (const file of dropped) rmSync(file, { force: true });
    if (!this.#hasDropped)
      line(
        this.#init.io.stderr,
        'skein: this disk has no space to keep the originals of all edited files until the end; if two items write the same file, its original may be gone',
      );
    this.#hasDropped = true;
  }
}
