/**
 * A pool of the working directories of successful modules. Restoring one (source-tree.ts) costs
 * one `lstat` per file, a small fraction of the cost of a copy. The pool lives in the supervisor's
 * directory, so it does not survive a restart.
 */
import { mkdirSync, statfsSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { VERIFIED_MS } from '../../ports/blobs.ts';
import { isDiskLow } from '../../ports/disk.ts';
import { diskSpaceFromStatfs } from '../../io/disk/disk-space.ts';
import { removeTree } from '../../io/disk/remove-tree.ts';
import { DirectoryUsers } from '../process/directory-users.ts';
import type { PlacedFile } from '../shared/messages.ts';
import { copyFiles } from './copy-files.ts';
import { hasReliableStamps } from './file-stamps.ts';
import { layoutOf, overlapOf, type SourceLayout } from './source-layout.ts';
import { SourceTree } from './source-tree.ts';

export interface SourcePoolLimits {
  /** A smaller source is always copied, because that is as fast as the checks for reuse. */
  readonly filesMin: number;
  readonly countMax: number;
  /** The maximum number of files in all pooled directories, which bounds memory. */
  readonly filesMax: number;
  readonly bytesMax: number;
  readonly idleMsMax: number;
  /** An older directory is deleted even if it is in demand, because stamps do not show decay. */
  readonly ageMsMax: number;
  /** The interval at which the limits are checked and idle directories are cleaned. */
  readonly checkMs: number;
  /** The pool is emptied when free space is below this multiple of what counts as a full disk. */
  readonly diskMargin: number;
}

export const sourcePoolLimits: SourcePoolLimits = {
  filesMin: 100,
  countMax: 64,
  filesMax: 500_000,
  bytesMax: 4 * 1024 ** 3,
  idleMsMax: 5 * 60_000,
  ageMsMax: VERIFIED_MS,
  checkMs: 1_000,
  diskMargin: 4,
};

/** A pooled directory is used only if it has this fraction of the wanted files. */
const OVERLAP_MIN = 0.5;

interface Pooled {
  readonly tree: SourceTree;
  /** When the directory entered the pool, from `performance.now`. */
  readonly since: number;
  /** A `used` directory still holds the files that its module wrote, which no limit counts. */
  state: 'used' | 'cleaning' | 'clean';
}

export class SourcePool {
  readonly #folder: string;
  readonly #markOf: (id: number) => string;
  readonly #limits: SourcePoolLimits;
  readonly #users = new DirectoryUsers();
  /** The pooled directories, oldest first. */
  readonly #pooled = new Set<Pooled>();
  #timer: NodeJS.Timeout | undefined;
  #names = 0;
  /** Called soon after the last directory has left the pool. */
  onEmpty: (() => void) | undefined;

  /**
   * @param folder The supervisor's directory.
   * @param markOf Returns the SKEIN_EXECUTION value of an execution.
   */
  constructor(folder: string, markOf: (id: number) => string, limits = sourcePoolLimits) {
    this.#folder = folder;
    this.#markOf = markOf;
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.#pooled.size === 0;
  }

  /**
   * Fills the empty directory `work` with the files. Throws what `copyFiles` throws.
   * @returns The tree to pass to `give`, or undefined if the directory cannot be reused.
   */
  async place(
    work: string,
    files: readonly PlacedFile[],
    over: AbortSignal,
  ): Promise<SourceTree | undefined> {
    const { filesMin } = this.#limits;
    const layout =
      files.length >= filesMin && hasReliableStamps(this.#folder) ? layoutOf(files) : undefined;
    const tree = layout && this.#take(layout);
    if (layout !== undefined && tree !== undefined) {
      try {
        tree.moveTo(work);
        await tree.restore(layout, this.#newPath('trash'), over);
        return tree;
      } catch {
        // The previous module may have left files of another user, for example.
        const trash = this.#newPath('trash');
        await rename(tree.root, trash).catch(() => removeTree(work));
        discard({ root: trash });
        over.throwIfAborted();
        mkdirSync(work, { recursive: true });
      }
    }
    await copyFiles(work, files, over);
    return layout && SourceTree.of(work, layout).catch(() => undefined);
  }

  /**
   * Takes over the working directory of an execution that has ended, unless a process still uses it.
   * @param startedAt The wall time at which the execution started.
   */
  give(tree: SourceTree, id: number, startedAt: number): void {
    try {
      // Rename first, so that no process can enter the directory by its old path after the scan.
      tree.moveTo(this.#newPath('source'));
    } catch {
      // The directory is deleted with the rest of the execution's files.
      return;
    }
    const name = `/${basename(this.#folder)}/${basename(tree.root)}`;
    if (this.#users.isInUse({ name, mark: this.#markOf(id), startedAt })) return discard(tree);
    this.#pooled.add({ tree, since: performance.now(), state: 'used' });
    this.#timer ??= setInterval(() => this.#check(), this.#limits.checkMs).unref();
    this.#evict();
  }

  /** Removes and returns the directory that is most like `layout`, preferring the newest. */
  #take(layout: SourceLayout): SourceTree | undefined {
    let best: Pooled | undefined;
    let bestOverlap = OVERLAP_MIN;
    for (const pooled of this.#pooled) {
      const overlap = pooled.state === 'cleaning' ? 0 : overlapOf(layout, pooled.tree.layout);
      if (overlap >= bestOverlap) [best, bestOverlap] = [pooled, overlap];
    }
    if (best !== undefined) this.#pooled.delete(best);
    return best?.tree;
  }

  #check(): void {
    this.#evict();
    const now = performance.now();
    for (const pooled of this.#pooled)
      if (pooled.state === 'used' && now - pooled.since >= this.#limits.checkMs)
        void this.#clean(pooled);
    if (this.#pooled.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.onEmpty?.();
  }

  async #clean(pooled: Pooled): Promise<void> {
    const { tree } = pooled;
    pooled.state = 'cleaning';
    try {
      await tree.restore(tree.layout, this.#newPath('trash'), new AbortController().signal);
      pooled.state = 'clean';
    } catch {
      this.#pooled.delete(pooled);
      discard(tree);
    }
  }

  /** Keeps the newest directories that fit into the limits, and deletes the others. */
  #evict(): void {
    const { countMax, filesMax, bytesMax, idleMsMax, ageMsMax } = this.#limits;
    const oldest = this.#isDiskShort() ? Infinity : performance.now() - idleMsMax;
    let [count, files, bytes] = [0, 0, 0];
    for (const pooled of [...this.#pooled].toReversed()) {
      const { tree, since, state } = pooled;
      const { size } = tree.layout.entries;
      const fits = count < countMax && files + size <= filesMax && bytes + tree.bytes <= bytesMax;
      const isRecent = since >= oldest && performance.now() - tree.createdAt < ageMsMax;
      if (state === 'cleaning' || (fits && isRecent)) {
        [count, files, bytes] = [count + 1, files + size, bytes + tree.bytes];
        continue;
      }
      this.#pooled.delete(pooled);
      discard(tree);
    }
  }

  #isDiskShort(): boolean {
    try {
      return isDiskLow(diskSpaceFromStatfs(statfsSync(this.#folder)), this.#limits.diskMargin);
    } catch {
      // The supervisor's directory was deleted, and the pooled directories with it.
      return true;
    }
  }

  #newPath(kind: 'source' | 'trash'): string {
    return join(this.#folder, `p${++this.#names}-${kind}`);
  }
}

function discard({ root }: Pick<SourceTree, 'root'>): void {
  removeTree(root).catch(() => {});
}
