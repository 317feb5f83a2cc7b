/** Unpacks dependency caches before an execution starts, and packs them after it exits. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { removeTree } from '../../disk/remove-tree.ts';
import { packCache, unpackCache } from '../workdir/cache-archive.ts';
import type { HookFactory } from './hook.ts';
import { placeSource } from './source.ts';

export const cachesHook: HookFactory = ({ caches = [], inputs }, id, { folder, onCached }) => {
  if (caches.length === 0) return undefined;
  const hurry = new AbortController();
  /** Index of the cache that could not be unpacked, or -1. */
  let broken = -1;
  return {
    async beforeStart({ work }, over) {
      for (const [cache, { archive }] of caches.entries()) {
        if (archive === '') continue;
        try {
          await unpackCache(work, archive, over);
        } catch (error) {
          over.throwIfAborted();
          const why = error instanceof Error ? error.message : String(error);
          onCached(id, {
            cache,
            archive: '',
            problem: `the archive could not be unpacked: ${why}`,
          });
          broken = cache;
          // A partial cache is worse than none, so start again with only the source files.
          await removeTree(work);
          await mkdir(work);
          await placeSource(work, inputs, over);
          break;
        }
      }
      return { SKEIN_CACHE_HIT: String(broken === -1 && caches.every(({ hit }) => hit)) };
    },
    async afterExit({ work }, succeeded) {
      for (const [cache, { paths, hit, keep }] of caches.entries()) {
        if (hit && cache !== broken) continue;
        if (keep === undefined || (keep !== 'always' && (keep === 'on_success') !== succeeded))
          continue;
        const archive = join(folder, `c${id}-${cache}`);
        const problem = await packCache(work, paths, archive, hurry.signal);
        onCached(id, { cache, archive: problem === '' ? archive : '', problem });
      }
      return undefined;
    },
    hurry: () => hurry.abort(),
  };
};
