/** Stores the supervisor's bundles as files that pooled processes import. */
import { constants, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { copyFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { intact } from '../../workdir/place-files.ts';
import { grantAccess } from '../../workdir/isolation/hand-over.ts';

export class BundleDirectory {
  readonly #folder: string;
  readonly #extension: string;
  /** The copies in progress, by hash. These promises never reject. */
  readonly #arriving = new Map<string, Promise<void>>();
  #copies = 0;

  constructor(folder: string, extension: string) {
    this.#extension = extension;
    this.#folder = folder;
  }

  /** Writes a bundle atomically. Throws file-system errors. */
  write(hash: string, source: string): void {
    const file = this.fileOf(hash);
    writeFileSync(`${file}.tmp`, source);
    grantAccess(`${file}.tmp`, 'read');
    renameSync(`${file}.tmp`, file);
  }

  /**
   * Copies a bundle atomically from a blob, cloning it if the file system can. Rejects with
   * file-system errors, or if the blob was deleted or modified.
   */
  async copy(hash: string, source: string): Promise<void> {
    const copying = this.#copy(hash, source);
    const settled = copying
      .catch(() => undefined)
      .then(() => void (this.#arriving.get(hash) === settled && this.#arriving.delete(hash)));
    this.#arriving.set(hash, settled);
    await copying;
  }

  async #copy(hash: string, source: string): Promise<void> {
    const temporary = `${this.fileOf(hash)}.${++this.#copies}.tmp`;
    try {
      intact(source);
      await copyFile(source, temporary, constants.COPYFILE_FICLONE);
      grantAccess(temporary, 'read');
      await rename(temporary, this.fileOf(hash));
    } catch (error) {
      await rm(temporary, { force: true }).catch(() => undefined);
      throw error;
    }
  }

  arriving(hash: string): Promise<void> | undefined {
    return this.#arriving.get(hash);
  }

  has(hash: string): boolean {
    return statSync(this.fileOf(hash), { throwIfNoEntry: false })?.isFile() === true;
  }

  drop(hash: string): void {
    const remove = (): void => rmSync(this.fileOf(hash), { force: true });
    const arriving = this.#arriving.get(hash);
    // Keep the file if the bundle has been sent again in the meantime.
    if (arriving !== undefined) void arriving.then(() => this.#arriving.has(hash) || remove());
    else remove();
  }

  fileOf(hash: string): string {
    return join(this.#folder, `${hash.replaceAll(/[^A-Za-z0-9_-]/g, '_')}${this.#extension}`);
  }
}
