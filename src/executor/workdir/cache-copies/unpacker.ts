/** Creates and deletes the unpacked copies of dependency caches, in the supervisor. */
import { randomUUID } from 'node:crypto';
import fs from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { tryOr } from '../../../errors.ts';
import type { OverlayKind } from '../../../ports/packages.ts';
import type { HelperLimits } from '../../process/cgroups/limited-program.ts';
import { unpackCache, visitCache } from '../cache-archive.ts';
import { STAMPS_PER_TURN } from '../file-stamps.ts';
import { handOver, removeModuleTree } from '../isolation/hand-over.ts';
import { isolation } from '../isolation/module-user.ts';
import { TarNames } from '../tar-entries.ts';
import {
  copiesPath,
  ownerText,
  readCopy,
  RECORD_NAME,
  systemBoot,
  trashPath,
  type CacheCopy,
} from './layout.ts';
import { canMountCopies } from './probe.ts';

/** The unit of `blocks` in `stat`. */
const BLOCK_BYTES = 512;
const SLASH = Buffer.from('/');
/** Matches the index of the dependencies that Vite has optimized, in any `cacheDir`. */
const VITE_METADATA = /(?:^|\/)deps(?:_\w+)?\/_metadata\.json$/;

export class CacheUnpacker {
  readonly #workDir: string;
  readonly #folder: string;
  /** The copies that are being made, by their CID. */
  readonly #making = new Map<string, Promise<CacheCopy>>();
  #canMount: Promise<boolean> | undefined;

  /** @param folder The supervisor's directory, whose leftovers the next supervisor deletes. */
  constructor(workDir: string, folder: string) {
    this.#workDir = workDir;
    this.#folder = folder;
  }

  /** The directory that has the copies. */
  get directory(): string {
    return copiesPath(this.#workDir);
  }

  canMount(kind: OverlayKind): Promise<boolean> {
    return (this.#canMount ??= canMountCopies(kind, join(this.#folder, 'probe')));
  }

  /**
   * Returns the copy of an archive, which it makes if necessary, or undefined if an invalid one is in
   * the way. Throws like `unpackCache`.
   */
  async copyOf(
    cid: string,
    archive: string,
    over: AbortSignal,
    limits: HelperLimits,
  ): Promise<CacheCopy | undefined> {
    // The execution that is making the copy may be cancelled, and the next one then takes over.
    for (let other; (other = this.#making.get(cid));) await other.catch(() => undefined);
    if (fs.existsSync(join(this.directory, cid)))
      return readCopy(this.#workDir, cid, isolation()?.user);
    const making = this.#make(cid, archive, over, limits).finally(() => this.#making.delete(cid));
    this.#making.set(cid, making);
    return await making;
  }

  async #make(
    cid: string,
    archive: string,
    over: AbortSignal,
    limits: HelperLimits,
  ): Promise<CacheCopy> {
    const staging = join(this.#folder, `u-${randomUUID()}`);
    const work = join(staging, 'work');
    try {
      fs.mkdirSync(staging, { mode: 0o700 });
      fs.mkdirSync(work);
      const names = await visitCache(archive, new TarNames(), over);
      await unpackCache(work, archive, over, limits);
      const copy = {
        cid,
        roots: rootsOf(names),
        hasViteDependencies: names.files.some((name) => VITE_METADATA.test(name)),
        boot: systemBoot(),
        owner: ownerText(isolation()?.user),
        madeAt: Date.now(),
        ...(await measure(work)),
      };
      await handOver(work);
      // The node looks for new copies when an execution ends, so none may appear later.
      over.throwIfAborted();
      fs.writeFileSync(join(staging, RECORD_NAME), JSON.stringify(copy));
      fs.mkdirSync(dirname(this.directory), { recursive: true, mode: 0o700 });
      fs.mkdirSync(this.directory, { recursive: true });
      // The module user's overlay must pass through these two.
      for (const path of [this.directory, staging]) fs.chmodSync(path, 0o755);
      fs.renameSync(staging, join(this.directory, cid));
      return copy;
    } catch (error) {
      removeModuleTree(staging).catch(() => undefined);
      throw error;
    }
  }

  /** Deletes the copies that the node has given up. Never rejects. */
  async emptyTrash(): Promise<void> {
    const trash = trashPath(this.#workDir);
    const names = tryOr(() => fs.readdirSync(trash), []);
    await Promise.allSettled(names.map((name) => removeModuleTree(join(trash, name))));
  }
}

function rootsOf({ files, folders }: TarNames): string[] {
  const names = new Set([...files, ...folders].map((name) => posix.join(name, '.')));
  return [...names].filter((name) => name === '.' || !names.has(posix.dirname(name)));
}

async function measure(root: string): Promise<Pick<CacheCopy, 'bytes' | 'newestMs'>> {
  let [bytes, newestMs, visited] = [0, 0, 0];
  const waiting: Buffer[] = [Buffer.from(root)];
  for (let folder = waiting.pop(); folder !== undefined; folder = waiting.pop())
    // Names are bytes, because they need not be UTF-8.
    for (const name of fs.readdirSync(folder, 'buffer')) {
      if (++visited % STAMPS_PER_TURN === 0) await setImmediate();
      const path = Buffer.concat([folder, SLASH, name]);
      const stats = fs.lstatSync(path);
      if (stats.isDirectory()) waiting.push(path);
      bytes += (stats.blocks * BLOCK_BYTES) / (stats.isDirectory() ? 1 : stats.nlink);
      newestMs = Math.max(newestMs, stats.mtimeMs);
    }
  return { bytes: Math.round(bytes), newestMs };
}
