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

const HAS_SOURCE_FILES = 'it contains source files';

/**
 * Returns the copy to mount, or else why the cache must be unpacked. The reason is '' for a module
 * without the fixed path. Throws like `unpackCache`.
 */
export async function copyToMount(
  request: MountRequest,
  over: AbortSignal,
): Promise<CacheCopy | string> {
  const { head, cache, origin, folder, unpacker, limits } = request;
  const { fixedPath } = head;
  if (fixedPath === undefined || !('kind' in fixedPath) || unpacker === undefined) return '';
  if (!cache.hit && cache.keep !== undefined) return 'it will be saved again';
  if (origin === undefined) return 'its archive does not record its origin';
  // The literal paths often save making a copy that could not be used.
  const early = whyReadOutside(head) ?? whyNotApart(request, cache.paths.filter(isLiteral));
  if (early !== undefined) return early;
  if (!(await unpacker.canMount(fixedPath.kind))) return 'this node cannot mount an overlay';
  const copy = await unpacker.copyOf(cache.cid, cache.archive, over, limits);
  if (copy === undefined) return "the node's unpacked copy is no longer valid";
  if (copy.hasViteDependencies) return 'Vite could not rename its optimized dependencies';
  if (hasSourceFiles(copy, origin)) return HAS_SOURCE_FILES;
  const overlap = whyNotApart(request, copy.roots);
  if (overlap !== undefined) return overlap;
  // Changed source files must become newer than the cache, whose own times cannot be corrected.
  const newestMs = copy.newestMs + 0.01;
  const isPast = (await fileTimeAfter(folder.path, newestMs, TICK_MS_MAX)) > newestMs;
  return isPast ? copy : 'it has a file that is dated in the future';
}

/** Names what may read all of the working directory from outside the module's namespace. */
function whyReadOutside(head: ShellHead): string | undefined {
  const { keepAs, container, serviceContainers = [], services, action } = head;
  if (keepAs !== undefined) return 'the run has `--keep-failed`';
  if (container !== undefined) return 'the module has a container';
  if (serviceContainers.some(({ service }) => services?.[service]?.run !== ''))
    return 'a service runs a command in a container';
  return /hashFiles/i.test(JSON.stringify(action ?? '')) ? 'a step calls `hashFiles()`' : undefined;
}

/** Names what else may have files at or below the paths of a cache. */
function whyNotApart(
  { head: { outputs, checkpoint, caches = [] }, cache, folder }: MountRequest,
  roots: readonly string[],
): string | undefined {
  const reaches = (pattern: string): boolean => roots.some((root) => overlaps(pattern, root));
  const output = outputs.map(({ pattern }) => pattern).find(reaches);
  if (output !== undefined) return `the output \`${output}\` may reach into it`;
  if (checkpoint !== undefined && reaches(checkpoint.folder))
    return 'the checkpoint may reach into it';
  if (caches.some((other) => other !== cache && other.paths.some(reaches)))
    return 'another cache may reach into it';
  return roots.every((root) => isVacant(folder.work, root)) ? undefined : HAS_SOURCE_FILES;
}

/** Whether the cache has files that were source files when it was saved, and may have to go. */
function hasSourceFiles({ roots }: CacheCopy, { files }: CacheOrigin): boolean {
  const paths = new Set(roots.map((root) => `work/${root}`));
  const isCached = (path: string): boolean =>
    path.includes('/') && (paths.has(path) || isCached(path.slice(0, path.lastIndexOf('/'))));
  return files.some(([path]) => isCached(path));
}
