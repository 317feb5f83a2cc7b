/**
 * A directory of source files that can be restored after a module has used it. It holds a stamp of
 * every entry, and keeps only the entries whose stamps still match.
 *
 * A changed directory is never repaired, because its stamp does not say what changed: it may have a
 * new default ACL, for example. It is moved aside, and its intact entries are moved into a new one.
 * Every entry is examined with `lstat` from the top down, so no symlink is ever followed.
 */
import { chmodSync, lstatSync, mkdirSync, renameSync, type Stats } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { removeTree } from '../../io/disk/remove-tree.ts';
import type { PlacedFile } from '../shared/messages.ts';
import { copyFiles } from './copy-files.ts';
import {
  fileTimeAfter,
  isSameStamp,
  readStamp,
  STAMPS_PER_TURN,
  TICK_MS_MAX,
  type Stamp,
} from './file-stamps.ts';
import { isSameEntry, type SourceEntry, type SourceLayout } from './source-layout.ts';

const OWNER_BITS = 0o700;

/** The state of one call of `restore`. */
interface Restoring {
  /** The directory that receives everything that is not kept. It is created when first needed. */
  readonly trash: string;
  trashed: number;
  readonly missing: PlacedFile[];
  /** The entries that were created or modified. They need their metadata and a new stamp. */
  readonly touched: Set<SourceEntry>;
  /** The entries that were moved, which changes only their stamps. */
  readonly moved: SourceEntry[];
  readonly over: AbortSignal;
}

export class SourceTree {
  /** When the oldest files were copied, from `performance.now`. */
  readonly createdAt = performance.now();
  #root: string;
  #layout: SourceLayout;
  /** An entry without a stamp counts as changed. */
  readonly #stamps = new Map<string, Stamp>();
  #rootInode = 0;
  #examined = 0;
  #bytes = 0;

  private constructor(root: string, layout: SourceLayout) {
    this.#root = root;
    this.#layout = layout;
  }

  /** Records a directory into which `layout` has just been copied. Throws file-system errors. */
  static async of(root: string, layout: SourceLayout): Promise<SourceTree> {
    const tree = new SourceTree(root, layout);
    await tree.#stamp(layout.entries.values());
    return tree;
  }

  get root(): string {
    return this.#root;
  }

  get layout(): SourceLayout {
    return this.#layout;
  }

  /** The total size of the source files. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Renames the directory. Throws if the module replaced it, and throws file-system errors. */
  moveTo(root: string): void {
    const stats = lstatSync(this.#root);
    if (!stats.isDirectory() || stats.ino !== this.#rootInode)
      throw new Error('the working directory was replaced');
    const isIntact = isSameStamp(this.#stamps.get(''), stats);
    makeWritable(this.#root, stats);
    renameSync(this.#root, root);
    this.#root = root;
    // Renaming changes the directory's own stamp.
    if (isIntact) this.#stamps.set('', readStamp(root)!);
    else this.#stamps.delete('');
  }

  /**
   * Makes the directory equal to a fresh copy of `layout`. No process may be using it. If this
   * throws, the directory must be deleted.
   * @param trash An unused path on the same file system.
   */
  async restore(layout: SourceLayout, trash: string, over: AbortSignal): Promise<void> {
    const top = layout.entries.get('')!;
    const state: Restoring = {
      trash,
      trashed: 0,
      missing: [],
      touched: new Set([top]),
      moved: [],
      over,
    };
    try {
      await this.#keepIntact(top, this.#layout.entries.get('')!, lstatSync(this.#root), state);
    } finally {
      if (state.trashed > 0) removeTree(trash).catch(() => {});
    }
    // Placing a directory again resets its mode and modification time.
    for (const { file, children } of state.touched)
      if (file !== undefined && children !== undefined) state.missing.push(file);
    if (state.missing.length > 0) await copyFiles(this.#root, state.missing, over);
    if (layout !== this.#layout)
      for (const path of this.#stamps.keys()) if (!layout.entries.has(path)) this.#forget(path);
    this.#layout = layout;
    await this.#stamp([...state.touched, ...state.moved]);
  }

  /**
   * Removes everything from a directory that differs from `wanted`, and records what is missing.
   * @param before The entry that was placed here.
   * @param stats The directory's state as the module left it.
   */
  async #keepIntact(
    wanted: SourceEntry,
    before: SourceEntry,
    stats: Stats,
    state: Restoring,
  ): Promise<void> {
    const here = this.#pathOf(wanted);
    const isKept = this.#isIntact(wanted, before, stats);
    if (makeWritable(here, stats) || !isKept) state.touched.add(wanted);
    const from = isKept ? here : moveAside(here, state);
    if (!isKept) mkdirSync(here);
    for (const [name, child] of wanted.children!) {
      if (++this.#examined % STAMPS_PER_TURN === 0) {
        await setImmediate();
        state.over.throwIfAborted();
      }
      const old = before.children!.get(name);
      const at = `${from}/${name}`;
      const found = old && lstatSync(at, { throwIfNoEntry: false });
      const isUsable =
        found !== undefined &&
        (child.children === undefined
          ? this.#isIntact(child, old!, found)
          : old!.children !== undefined && found.isDirectory());
      if (found !== undefined && isUsable !== isKept) {
        if (makeWritable(at, found)) state.touched.add(child);
        if (isKept) moveAside(at, state);
        else renameSync(at, `${here}/${name}`);
        if (isUsable) state.moved.push(child);
      }
      if (!isUsable) addMissing(child, state);
      else if (child.children !== undefined) await this.#keepIntact(child, old!, found, state);
      if (state.touched.has(child)) state.touched.add(wanted);
    }
  }

  #isIntact(wanted: SourceEntry, before: SourceEntry, stats: Stats): boolean {
    return isSameStamp(this.#stamps.get(wanted.path), stats) && isSameEntry(wanted, before);
  }

  /** Stamps the entries, and returns once any later change would show in their stamps. */
  async #stamp(entries: Iterable<SourceEntry>): Promise<void> {
    const stamped: string[] = [];
    let newestMs = 0;
    for (const entry of entries) {
      if (++this.#examined % STAMPS_PER_TURN === 0) await setImmediate();
      const stamp = readStamp(this.#pathOf(entry));
      if (stamp === undefined) throw new Error(`${entry.path} disappeared after it was copied`);
      if (entry.path === '') this.#rootInode = stamp.ino;
      this.#forget(entry.path);
      this.#stamps.set(entry.path, stamp);
      if (entry.path !== '') this.#bytes += stamp.size;
      stamped.push(entry.path);
      newestMs = Math.max(newestMs, stamp.ctimeMs);
    }
    const nowMs = await fileTimeAfter(dirname(this.#root), newestMs, TICK_MS_MAX);
    // On a file system with a coarse clock, the newest stamps cannot be trusted.
    for (const path of stamped) {
      const stamp = this.#stamps.get(path)!;
      if (stamp.ctimeMs >= nowMs) this.#stamps.set(path, { ...stamp, ctimeMs: Number.NaN });
    }
  }

  #forget(path: string): void {
    if (path !== '') this.#bytes -= this.#stamps.get(path)?.size ?? 0;
    this.#stamps.delete(path);
  }

  #pathOf({ path }: SourceEntry): string {
    return path === '' ? this.#root : `${this.#root}/${path}`;
  }
}

/** Lets the owner change and move a directory. Returns whether its mode had to be changed. */
function makeWritable(path: string, stats: Stats): boolean {
  if (!stats.isDirectory() || (stats.mode & OWNER_BITS) === OWNER_BITS) return false;
  chmodSync(path, OWNER_BITS);
  return true;
}

function moveAside(path: string, state: Restoring): string {
  if (state.trashed === 0) mkdirSync(state.trash);
  const aside = `${state.trash}/${state.trashed++}`;
  renameSync(path, aside);
  return aside;
}

function addMissing(entry: SourceEntry, state: Restoring): void {
  state.touched.add(entry);
  if (entry.children === undefined) state.missing.push(entry.file!);
  else for (const child of entry.children.values()) addMissing(child, state);
}
