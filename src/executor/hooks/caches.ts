/**
 * Unpacks dependency caches before an execution starts, and packs them after it exits. A cache that
 * mentions the directory in which it was built is restored only at that path, so a node keeps
 * one archive for each path that it needs.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '../../errors.ts';
import { clashText, findOverwrites, foldsNames } from '../../pipeline/files/name-clashes.ts';
import type { HelperLimits } from '../process/cgroups/limited-program.ts';
import { asModuleSees } from '../shared/fixed-path.ts';
import type { CacheHead, JobHead } from '../shared/messages.ts';
import { BuildInputs } from '../workdir/build-inputs.ts';
import {
  mentionsOldDirectory,
  packCache,
  unpackCache,
  visitCache,
} from '../workdir/cache-archive.ts';
import type { CacheCopy } from '../workdir/cache-copies/layout.ts';
import { readOrigin, type CacheOrigin } from '../workdir/cache-origin.ts';
import { copyFiles } from '../workdir/copy-files.ts';
import { TarNames } from '../workdir/tar-entries.ts';
import type { ExecutionDirectory } from '../workdir/working-directory.ts';
import { copyToMount } from './cache-mounts.ts';
import type { Hook, HookFactory, HookTools, Variables } from './hook.ts';
import { sourceFilesOf } from './source.ts';
import { removeModuleTree } from '../workdir/isolation/hand-over.ts';

export const cachesHook: HookFactory = (head, id, tools) =>
  head.caches === undefined || head.caches.length === 0
    ? undefined
    : new CachesHook(head, id, tools);

/**
 * Why a cache that was found is not restored: it is `broken`, or it is `misplaced` because this
 * execution cannot have its path or its file names.
 */
type Refusal = 'broken' | 'misplaced';

/** One of the archives of a cache. */
interface Candidate extends Pick<CacheHead, 'archive' | 'cid'> {
  readonly origin: CacheOrigin | undefined;
}

const NOT_RESTORED = 'not restored, because its files refer to';

class CachesHook implements Hook {
  readonly #head: JobHead;
  /** Each has the archive that suits the execution's directory, once that is known. */
  #caches: readonly CacheHead[];
  readonly #inputs: JobHead['inputs'];
  readonly #prefix: string | undefined;
  readonly #id: number;
  readonly #tools: HookTools;
  readonly #hurry = new AbortController();
  /** The refusals by the index of the cache. */
  readonly #refused = new Map<number, Refusal>();
  #candidates: readonly (readonly Candidate[])[] = [];
  #origins: readonly (CacheOrigin | undefined)[] = [];
  #built: BuildInputs | undefined;
  #print: ((line: string) => void) | undefined;

  constructor(head: JobHead, id: number, tools: HookTools) {
    const { caches = [], inputs, environment } = head;
    this.#head = head;
    this.#caches = caches;
    this.#inputs = inputs;
    this.#prefix = environment?.prefix;
    this.#id = id;
    this.#tools = tools;
  }

  preferredPaths(): readonly string[] {
    this.#candidates = this.#caches.map((cache) =>
      [cache, ...(cache.alternatives ?? [])].map(({ archive, cid }) => ({
        archive,
        cid,
        origin: archive === '' ? undefined : readOrigin(archive),
      })),
    );
    // Other caches leave their path vacant, so that a mention that went unnoticed leads nowhere.
    const bound = this.#candidates.flatMap((all) => [
      ...new Set(all.flatMap(({ origin }) => (origin?.isBound === true ? origin.directory : []))),
    ]);
    return Array.from(Map.groupBy(bound, (path) => path))
      .toSorted(([, a], [, b]) => b.length - a.length)
      .map(([path]) => path);
  }

  #chooseArchives(path: string): void {
    const suits = ({ origin }: Candidate): boolean =>
      origin !== undefined &&
      (!origin.isBound || origin.directory === path) &&
      (origin.prefix ?? this.#prefix) === this.#prefix;
    const chosen = this.#candidates.map((all) => all.find(suits) ?? all[0]!);
    this.#origins = chosen.map(({ origin }) => origin);
    this.#caches = this.#caches.map((cache, at) => {
      const { archive, cid } = chosen[at]!;
      return { ...cache, archive, cid };
    });
  }

  async beforeStart(
    folder: ExecutionDirectory,
    over: AbortSignal,
    print: (line: string) => void,
  ): Promise<Variables> {
    this.#print = print;
    this.#chooseArchives(asModuleSees(folder.path, folder.fixedRoot));
    // A partial cache is worse than none, so start again with only the source files.
    while (!(await this.#restore(folder, over))) {
      await removeModuleTree(folder.work);
      await mkdir(folder.work);
      await copyFiles(folder.work, sourceFilesOf(this.#inputs), over);
    }
    const isHit = this.#refused.size === 0 && this.#caches.every(({ hit }) => hit);
    return { SKEIN_CACHE_HIT: String(isHit) };
  }

  /** Restores the caches that have not been refused. Returns false if one turns out to be broken. */
  async #restore(folder: ExecutionDirectory, over: AbortSignal): Promise<boolean> {
    const built = (this.#built = new BuildInputs(folder.path, this.#inputs));
    await built.stamp();
    const restored: number[] = [];
    const unpacked: TarNames[] = [];
    const mounted: CacheCopy[] = [];
    let suspects: readonly number[] = [];
    try {
      for (const [cache, { archive }] of this.#caches.entries()) {
        suspects = [cache];
        if (archive === '' || this.#refused.has(cache)) continue;
        if (!(await this.#checkPath(cache, asModuleSees(folder.path, folder.fixedRoot), over)))
          continue;
        if (await foldsNames(folder.path)) {
          const names = await visitCache(archive, new TarNames(), over);
          if (!(await this.#checkNames(cache, folder.path, [...unpacked, names]))) continue;
          unpacked.push(names);
        }
        const copy = await this.#mountOrUnpack(cache, folder, over);
        if (copy !== undefined) mounted.push(copy);
        restored.push(cache);
      }
      if (restored.length === 0) return true;
      suspects = restored;
      await built.reconcile(
        restored.map((cache) => this.#origins[cache]),
        over,
      );
    } catch (error) {
      over.throwIfAborted();
      const why = errorMessage(error);
      for (const cache of suspects)
        this.#refuse(cache, 'broken', `the archive could not be unpacked: ${why}`);
      return false;
    }
    await built.stamp();
    folder.mountedCaches?.push(...mounted);
    return true;
  }

  /** Returns the copy of a cache that is to be mounted, or else unpacks the cache. */
  async #mountOrUnpack(
    index: number,
    folder: ExecutionDirectory,
    over: AbortSignal,
  ): Promise<CacheCopy | undefined> {
    const head = { ...this.#head, caches: this.#caches };
    const [cache, origin] = [this.#caches[index]!, this.#origins[index]];
    const { unpacker } = this.#tools;
    const limits = helperLimitsOf(this.#tools);
    const choice = await copyToMount({ head, cache, origin, folder, unpacker, limits }, over);
    if (typeof choice !== 'string') return choice;
    await unpackCache(folder.work, cache.archive, over, limits);
    const name = `the cache of ${cache.paths.join(', ')}`;
    if (choice !== '') this.#print?.(`${name} was unpacked instead of mounted, because ${choice}`);
    return undefined;
  }

  /** Returns whether a cache works in the directory `path`, and refuses it if not. */
  async #checkPath(cache: number, path: string, over: AbortSignal): Promise<boolean> {
    const origin = this.#origins[cache];
    if (origin === undefined) {
      if (await mentionsOldDirectory(this.#caches[cache]!.archive, over))
        this.#refuse(cache, 'misplaced', `${NOT_RESTORED} a working directory that is gone`);
    } else if (origin.prefix !== undefined && origin.prefix !== this.#prefix) {
      this.#refuse(cache, 'misplaced', `${NOT_RESTORED} another installation of the packages`);
    } else if (origin.directory !== path) {
      const problem = this.#whyNotElsewhere(origin);
      if (problem !== undefined) this.#refuse(cache, 'misplaced', problem);
    }
    return !this.#refused.has(cache);
  }

  /** Returns why a cache cannot be restored at another path than its own, if it cannot. */
  #whyNotElsewhere({ directory, isBound }: CacheOrigin): string | undefined {
    const { stablePaths } = this.#tools;
    const isOffered = stablePaths?.offers(directory) === true;
    if (isBound)
      return `${NOT_RESTORED} ${directory}, which ${isOffered ? 'is in use' : 'this node does not have'}`;
    return !isOffered || stablePaths.keepVacant(directory, this.#id)
      ? undefined
      : `not restored, because its files may refer to ${directory}, which is in use`;
  }

  /** Refuses a cache, and returns false, if it would overwrite a file of another spelling. */
  async #checkNames(cache: number, path: string, lists: readonly TarNames[]): Promise<boolean> {
    const files = lists.flatMap((names) => names.files);
    const folders = lists.flatMap((names) => names.folders);
    for (const file of sourceFilesOf(this.#inputs))
      (file.source === '' && file.link === undefined ? folders : files).push(file.path);
    const [clash] = await findOverwrites(path, files, folders);
    if (clash === undefined) return true;
    const why = `this node's disk cannot tell ${clashText(clash)} apart`;
    this.#refuse(cache, 'misplaced', `not restored, because ${why}`);
    return false;
  }

  #refuse(cache: number, refusal: Refusal, problem: string): void {
    this.#refused.set(cache, refusal);
    if (refusal !== 'broken')
      this.#print?.(`the cache of ${this.#caches[cache]!.paths.join(', ')} was ${problem}`);
    this.#tools.onCached(this.#id, { cache, archive: '', problem });
  }

  async afterExit(folder: ExecutionDirectory, succeeded: boolean): Promise<undefined> {
    if (this.#built === undefined) return undefined;
    let files: CacheOrigin['files'] | undefined;
    for (const [cache, { paths, hit, keep }] of this.#caches.entries()) {
      const refusal = this.#refused.get(cache);
      if (hit && refusal === undefined) continue;
      if (keep === undefined || (keep !== 'always' && (keep === 'on_success') !== succeeded))
        continue;
      files ??= await this.#built.describe();
      const archive = join(this.#tools.folder, `c${this.#id}-${cache}`);
      const problem = await packCache(
        { ...folder, prefix: this.#prefix },
        paths,
        files,
        archive,
        this.#hurry.signal,
        (remark) => this.#tools.onRemark?.(this.#id, { remark }),
        helperLimitsOf(this.#tools),
      );
      const isBound =
        problem === '' && folder.fixedRoot === undefined && readOrigin(archive)?.isBound === true;
      this.#tools.onCached(this.#id, {
        cache,
        archive: problem === '' ? archive : '',
        problem,
        ...(hit && refusal === 'misplaced' ? { isSubstitute: true } : {}),
        ...(isBound && { isBound }),
      });
    }
    return undefined;
  }

  hurry(): void {
    this.#hurry.abort();
  }
}

function helperLimitsOf({ cgroups, init }: HookTools): HelperLimits {
  return { cgroups, nice: init?.nice };
}
