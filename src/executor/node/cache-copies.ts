/** The node's list of the unpacked copies of dependency caches, which it evicts and never reads. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Cid } from '../../core/lib/ids.ts';
import { tryOr } from '../../errors.ts';
import type { CacheCopies, Execution } from '../../ports/executor.ts';
import type { ModuleUser } from '../shared/confinement.ts';
import { copiesPath, moveToTrash, readCopy, trashPath } from '../workdir/cache-copies/layout.ts';

/** An older copy is made again, because a cleaner of old files may work in the scratch directory. */
const AGE_MS_MAX = 24 * 3_600_000;

export class CacheCopyList implements CacheCopies {
  readonly sizes = new Map<Cid, number>();
  onChange = (): void => undefined;
  readonly #workDir: string;
  readonly #user: ModuleUser | undefined;
  readonly #emptyTrash: () => void;
  /** The archives that each running execution may have mounted, by its ID. */
  readonly #used = new Map<number, readonly Cid[]>();
  /** The copies that go once no execution uses them. */
  readonly #removed = new Set<Cid>();

  /** @param emptyTrash Makes the supervisor delete the copies in the trash. */
  constructor(workDir: string, user: ModuleUser | undefined, emptyTrash: () => void) {
    this.#workDir = workDir;
    this.#user = user;
    this.#emptyTrash = emptyTrash;
  }

  /** Takes over the copies of an earlier start of the node, whose processes must be gone. */
  load(): void {
    for (const name of namesIn(copiesPath(this.#workDir))) this.#examine(name as Cid);
    this.#deleteUnused();
    if (namesIn(trashPath(this.#workDir)).length > 0) this.#emptyTrash();
  }

  started(id: number, { spec, caches }: Execution): void {
    if (spec.fixedPath !== true || caches === undefined) return;
    const archives = caches.flatMap(({ archive }) => archive ?? []);
    for (const cid of archives) if (this.sizes.has(cid)) this.#examine(cid);
    this.#deleteUnused();
    this.#used.set(id, archives);
  }

  ended(id: number): void {
    const archives = this.#used.get(id);
    if (archives === undefined) return;
    this.#used.delete(id);
    const count = this.sizes.size;
    for (const cid of archives) this.#examine(cid);
    if (this.sizes.size > count) this.onChange();
    this.#deleteUnused();
  }

  remove(cid: Cid): void {
    if (!this.sizes.delete(cid)) return;
    this.#removed.add(cid);
    this.#deleteUnused();
  }

  /** Lists the copy of an archive if it is valid, and otherwise gives it up. */
  #examine(cid: Cid): void {
    if (this.#removed.has(cid)) return;
    const copy = readCopy(this.#workDir, cid, this.#user);
    if (copy !== undefined && Date.now() - copy.madeAt < AGE_MS_MAX) {
      this.sizes.set(cid, copy.bytes);
      return;
    }
    this.sizes.delete(cid);
    if (existsSync(join(copiesPath(this.#workDir), cid))) this.#removed.add(cid);
  }

  #deleteUnused(): void {
    if (this.#removed.size === 0) return;
    const used = new Set([...this.#used.values()].flat());
    const unused = [...this.#removed].filter((cid) => !used.has(cid));
    for (const cid of unused) {
      this.#removed.delete(cid);
      // The node's work directory may have been deleted.
      tryOr(() => moveToTrash(this.#workDir, cid), undefined);
    }
    if (unused.length > 0) this.#emptyTrash();
  }
}

function namesIn(directory: string): string[] {
  return tryOr(() => readdirSync(directory), []);
}
