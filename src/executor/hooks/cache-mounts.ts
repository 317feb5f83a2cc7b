/**
 * Chooses the dependency caches that a module with the fixed path gets as lower layers of its working
 * directory. The supervisor sees only the upper layer, so a cache is unpacked as usual if anything
 * but the module's own processes may need its files.
 */
import type { HelperLimits } from '../process/cgroups/limited-program.ts';
import type { CacheHead, JobHead } from '../shared/messages.ts';
import type { CacheCopy } from '../workdir/cache-copies/layout.ts';
import { isLiteral, isVacant, overlaps } from '../workdir/cache-copies/overlap.ts';
import type { CacheUnpacker } from '../workdir/cache-copies/unpacker.ts';
import type { CacheOrigin } from '../workdir/cache-origin.ts';
import { fileTimeAfter, TICK_MS_MAX } from '../workdir/file-stamps.ts';
import type { ExecutionDirectory } from '../workdir/working-directory.ts';

interface ShellHead extends JobHead {
  readonly container?: unknown;
  readonly serviceContainers?: readonly { readonly service: number }[];
  readonly services?: readonly { readonly run: string }[];
  readonly action?: unknown;
}

export interface MountRequest {
  readonly head: ShellHead;
  readonly cache: CacheHead;
  readonly origin: CacheOrigin | undefined;
  /** It has the source files, and the caches that were unpacked so far. */
  readonly folder: ExecutionDirectory;
  readonly unpacker: CacheUnpacker | undefined;
  readonly limits: HelperLimits;
}

/** Returns the copy to mount, or undefined if the cache must be unpacked. Throws like `unpackCache`. */
export async function copyToMount(
  { head, cache, origin, folder, unpacker, limits }: MountRequest,
  over: AbortSignal,
): Promise<CacheCopy | undefined> {
  const { fixedPath, outputs, checkpoint, caches = [] } = head;
  if (fixedPath === undefined || !('kind' in fixedPath) || unpacker === undefined) return undefined;
  const isSavedAgain = !cache.hit && cache.keep !== undefined;
  if (isSavedAgain || origin === undefined || isReadOutside(head)) return undefined;
  const patterns = [
    ...outputs.map(({ pattern }) => pattern),
    ...(checkpoint === undefined ? [] : [checkpoint.folder]),
    ...caches.flatMap((other) => (other === cache ? [] : other.paths)),
  ];
  const isApart = (root: string): boolean =>
    isVacant(folder.work, root) && !patterns.some((pattern) => overlaps(pattern, root));
  // This often saves making a copy that could not be used.
  if (!cache.paths.filter(isLiteral).every(isApart)) return undefined;
  if (!(await unpacker.canMount(fixedPath.kind))) return undefined;
  const copy = await unpacker.copyOf(cache.cid, cache.archive, over, limits);
  if (copy === undefined || !copy.roots.every(isApart) || hasSourceFiles(copy, origin))
    return undefined;
  // Changed source files must become newer than the cache, whose own times cannot be corrected.
  const newestMs = copy.newestMs + 0.01;
  return (await fileTimeAfter(folder.path, newestMs, TICK_MS_MAX)) > newestMs ? copy : undefined;
}

/** Whether anything outside the module's namespace may read all of its working directory. */
function isReadOutside(head: ShellHead): boolean {
  const { keepAs, container, serviceContainers = [], services, action } = head;
  return (
    keepAs !== undefined ||
    container !== undefined ||
    serviceContainers.some(({ service }) => services?.[service]?.run !== '') ||
    /hashFiles/i.test(JSON.stringify(action ?? ''))
  );
}

/** Whether the cache has files that were source files when it was saved, and may have to go. */
function hasSourceFiles({ roots }: CacheCopy, { files }: CacheOrigin): boolean {
  const paths = new Set(roots.map((root) => `work/${root}`));
  const isCached = (path: string): boolean =>
    path.includes('/') && (paths.has(path) || isCached(path.slice(0, path.lastIndexOf('/'))));
  return files.some(([path]) => isCached(path));
}
