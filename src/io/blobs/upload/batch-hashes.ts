/**
 * Remembers the CIDs of a batch's files, so that `--resume` need not read them all before it starts.
 * Metadata can miss a change, so a remembered CID is only a forecast: `verify` checks it before any
 * item gets the blob.
 */
import { statSync } from 'node:fs';
import type { Cid } from '../../../core/lib/ids.ts';
import { errorMessage, SkeinError } from '../../../errors.ts';
import type { NamedBlob } from '../../../pipeline/files/params/param-files.ts';
import { FileHashCache } from '../file-hash-cache.ts';
import { hashFile } from '../import-file.ts';
import type { SizedFile } from './groups.ts';

/** The time between two saves while files are being hashed. An interruption loses at most this much. */
const SAVE_EVERY_MS = 5000;

export class BatchHashes {
  readonly #cache: FileHashCache;
  readonly #files: readonly SizedFile[];
  /** The CIDs that came from the cache, and that nothing has confirmed yet. */
  readonly #unverified = new Map<string, Cid>();
  #savedAt = performance.now();
  #saving: Promise<void> = Promise.resolve();

  private constructor(cache: FileHashCache, files: readonly SizedFile[]) {
    this.#cache = cache;
    this.#files = files;
  }

  /** @param directory The directory of all cache files. */
  static async of(
    directory: string,
    batchId: string,
    files: readonly SizedFile[],
  ): Promise<BatchHashes> {
    return new BatchHashes(await FileHashCache.of(directory, `batch ${batchId}`), files);
  }

  get unverified(): SizedFile[] {
    return this.#files.filter(({ file }) => this.#unverified.has(file));
  }

  /** Returns the remembered blob of a file that seems unchanged, and otherwise calls `hash`. */
  async blobOf(file: string, hash: () => NamedBlob | Promise<NamedBlob>): Promise<NamedBlob> {
    const readAt = Date.now();
    const { size, mtimeMs, ctimeMs, ino } = statSync(file);
    const facts = { file, size, modifiedMs: mtimeMs, changedMs: ctimeMs, inode: ino };
    const cid = this.#cache.cidOf(facts);
    if (cid !== undefined) {
      this.#unverified.set(file, cid);
      return { cid, size };
    }
    const named = await hash();
    this.#cache.note(facts, named.cid, readAt);
    if (performance.now() - this.#savedAt >= SAVE_EVERY_MS) await this.save();
    return named;
  }

  save(): Promise<void> {
    this.#savedAt = performance.now();
    return (this.#saving = this.#saving.then(() => this.#cache.keep(this.#files)));
  }

  /**
   * Hashes those of the files whose CID was only remembered, and forgets the wrong ones.
   * @param uploaded The files whose CID a node has confirmed.
   * @returns The error for the first file that is unreadable or has other content.
   */
  async verify(
    files: readonly string[],
    uploaded?: ReadonlySet<string>,
  ): Promise<SkeinError | undefined> {
    let failure: SkeinError | undefined;
    for (const file of files) {
      const cid = this.#unverified.get(file);
      if (cid === undefined) continue;
      const problem = uploaded?.has(file) === true ? undefined : await problemOf(file, cid);
      if (problem === undefined) this.#unverified.delete(file);
      else {
        this.#cache.forget(file);
        failure ??= new SkeinError('OPTION_INVALID', `${file} ${problem}`, {
          hint: 'Run `skein exec --resume`, which reads it again.',
        });
      }
    }
    if (failure !== undefined) await this.save();
    return failure;
  }
}

async function problemOf(file: string, cid: Cid): Promise<string | undefined> {
  try {
    return (await hashFile(file)).cid === cid ? undefined : 'has changed since it was hashed';
  } catch (error) {
    return `cannot be read: ${errorMessage((error as Error).cause ?? error)}`;
  }
}
