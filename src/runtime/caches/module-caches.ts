/**
 * Handles the caches of one execution: looks them up before it starts, saves them when it ends, and
 * reports on them in its outcome.
 */
import { isOwnTool, providesFixedPath, systemText } from '../../core/cell/spec/builtin-tools.ts';
import type { Capabilities } from '../../core/cell/spec/types.ts';
import { Hasher } from '../../core/lib/hash.ts';
import type { Cid, NodeId } from '../../core/lib/ids.ts';
import { sizeText } from '../../core/text/size.ts';
import type { Execution, ExecutionCache } from '../../ports/executor.ts';
import { CACHE_DESCRIPTION_LENGTH_MAX } from '../../protocol/limits.ts';
import type { KeyedCache } from '../../records/module.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import type { Caches } from './caches.ts';
import type { ChosenCache } from './choose.ts';
import { OTHER_MATCHES_PER_SLOT_MAX } from './limits.ts';
import { equivalentsOf, otherMatchesOf, substituteFor } from './substitutes.ts';
import type { CacheEntry } from './table.ts';

/** Fetches a cache's blob, and returns whether it is now stored locally. */
export type FetchCache = (cid: Cid, holders: readonly NodeId[]) => Flow<boolean>;

export interface RestoredCaches {
  readonly caches: readonly ExecutionCache[];
  /** Returns a status line for each cache. Call this after the execution has ended. */
  readonly statusLines: () => readonly string[];
}

/**
 * Looks up and fetches the caches of an execution.
 * @param lockId Identifies its packages, which are part of the scope like the versions of tools.
 * @throws Error if an expression in a key cannot be evaluated.
 */
export function* restoreCaches(
  context: NodeContext,
  caches: Caches,
  execution: Execution,
  fetch: FetchCache,
  lockId?: string,
): Flow<RestoredCaches> {
  const { spec } = execution;
  const unsaved = whyNotSaved(execution);
  const own = spec.caches ?? [];
  const keys =
    context.ports.evaluateCacheKeys?.(execution) ??
    own.map(({ key, restoreKeys }) => [key, ...restoreKeys]);
  // The module's own image comes first.
  const image = spec.container && context.ports.imageNames?.(execution)[0]?.name;
  const taken: ExecutionCache[] = [];
  const told: string[] = [];
  for (const [at, cache] of own.entries()) {
    const wanted = keys[at]!;
    if ('whySkipped' in wanted) {
      told.push(`cache skipped, because ${wanted.whySkipped}`);
      taken.push(skippedCache(cache));
      continue;
    }
    const key = wanted[0]!;
    const places = (execution.cacheRefs ?? [undefined]).map((ref) =>
      scopeOf(context.capabilities, execution, cache, { image, lockId, ref }),
    );
    const scopes = places.map((place) => place.scope);
    const { scope, about } = places[0]!;
    const askedAt = context.now();
    const chosen =
      cache.policy === 'push'
        ? undefined
        : yield* wait<ChosenCache | undefined>((done) => caches.find(scopes, wanted, done));
    const stored = caches.stored(scopes);
    const [local, ...others] = chosen ? equivalentsOf(chosen.cache, stored) : [];
    if (chosen?.hit === false) {
      const count = Math.ceil(context.capabilities.slots) * OTHER_MATCHES_PER_SLOT_MAX;
      others.push(...otherMatchesOf(chosen.cache, wanted, stored).slice(0, count));
    }
    const found = chosen && local ? asLocal(context, chosen, local) : chosen;
    const isHere = found !== undefined && (yield* fetch(found.cache.cid, found.holders));
    if (isHere) caches.keep(entryOf(found));
    const alternatives: Cid[] = [];
    // Fetching a local blob marks it as used. With the fixed path, every archive has the same path.
    for (const { cid } of spec.fixedPath === true ? [] : others)
      if (yield* fetch(cid, [context.self])) alternatives.push(cid);
    const refusal =
      unsaved !== '' && cache.policy !== 'pull' ? `; not saved, because ${unsaved}` : '';
    told.push(`cache ${foundText(key, cache, found, isHere)}${refusal}`);
    taken.push({
      paths: cache.paths,
      archive: isHere ? found.cache.cid : undefined,
      ...(alternatives.length > 0 && { alternatives }),
      hit: isHere && found.hit,
      keep: unsaved !== '' || cache.policy === 'pull' ? undefined : cache.when,
      kept: (archive, isSubstitute, isBound) => {
        const elapsedMs = context.now() - askedAt;
        // An execution that ran beside this one has saved the same key at another path.
        const sibling = caches
          .stored([scope])
          .find((one) => one.key === key && one.replaces === undefined && one.ageMs < elapsedMs);
        let role: Pick<CacheEntry, 'ageMs' | 'replaces'> = { ageMs: 0 };
        if (isSubstitute === true && found !== undefined)
          role = substituteFor(found.cache, elapsedMs);
        else if (isBound === true && sibling !== undefined && cache.policy !== 'push')
          role = substituteFor(sibling, 0);
        const whyNot = caches.keep({ key, scope, about, ...archive, ...role });
        if (whyNot !== '') caches.discard(archive.cid);
        told[at] += `; ${whyNot || `kept, ${sizeText(archive.size)}`}`;
      },
      failed: (why) => {
        told[at] += `; ${why}`;
      },
    });
  }
  return { caches: taken, statusLines: () => [...told] };
}

function skippedCache({ paths }: KeyedCache): ExecutionCache {
  const ignore = (): void => undefined;
  return { paths, archive: undefined, hit: false, keep: undefined, kept: ignore, failed: ignore };
}

/** Returns '' if the execution may save its caches. */
function whyNotSaved({ spec, trustedTrigger, isFork, deniedSecrets = {} }: Execution): string {
  if (isFork === true) return 'the commit is from a fork';
  const hasSecrets = spec.secrets?.some((name) => !Object.hasOwn(deniedSecrets, name)) === true;
  // An archive is a blob, which any viewer can download, and tools write credentials into caches.
  return trustedTrigger !== undefined && hasSecrets ? 'the module has secrets' : '';
}

function asLocal(
  { self, init }: NodeContext,
  { hit }: ChosenCache,
  entry: CacheEntry,
): ChosenCache {
  return { cache: { ...entry, node: self, name: init.name }, hit, holders: [self] };
}

function foundText(
  key: string,
  { policy }: KeyedCache,
  found: ChosenCache | undefined,
  isHere: boolean,
): string {
  const name = short(key);
  if (policy === 'push') return name;
  if (found === undefined) return `${name} not found`;
  const { cache, hit } = found;
  if (!isHere) return `${name} could not be fetched from ${cache.name}`;
  const where = `found on ${cache.name}, ${sizeText(cache.size)}`;
  return hit ? `${name} ${where}` : `${name} not found, but ${short(cache.key)} ${where}`;
}

/** Abbreviates long digests in a key. Their first characters are enough to distinguish them. */
function short(key: string): string {
  return key.replaceAll(/([0-9a-f]{8})[0-9a-f]{24,}/g, '$1…');
}

function entryOf({ cache: { node: _node, name: _name, ...entry } }: ChosenCache): CacheEntry {
  return entry;
}

/**
 * Returns the scope of a cache. Caches may contain binaries, so each platform, each version of a
 * required tool and each image name has its own scope. So has each trigger with limited secrets,
 * whose modules must not run what another user has put into a cache. So has the fixed path,
 * which its caches may mention anywhere, and each ref, whose files must not reach another branch.
 */
function scopeOf(
  capabilities: Capabilities,
  { spec: { requires, fixedPath }, trustedTrigger }: Execution,
  { paths }: KeyedCache,
  { image, lockId, ref }: Readonly<Record<'image' | 'lockId' | 'ref', string | undefined>>,
): { readonly scope: string; readonly about: string } {
  const { os, arch, tools } = capabilities;
  // A container brings its own C library.
  const system = image === undefined ? systemText(capabilities) : `${os}/${arch}`;
  const versions = Object.keys(requires.tools)
    .filter((tool) => !isOwnTool(tool))
    .sort()
    .map((tool) => ` ${tool} ${Object.hasOwn(tools, tool) ? tools[tool] : ''}`);
  if (lockId !== undefined) versions.push(` packages ${lockId.slice(-16)}`);
  if (fixedPath === true && providesFixedPath(capabilities)) versions.push(' fixed-path');
  const platform = `${system}${versions.join('')}${image === undefined ? '' : ` ${image}`}`;
  const named = paths.toSorted().join(', ');
  const hasher = new Hasher().text(platform).text(named);
  if (trustedTrigger !== undefined) hasher.text(trustedTrigger);
  if (ref !== undefined) hasher.text(`ref ${ref}`);
  const trigger = trustedTrigger === undefined ? '' : `trigger ${trustedTrigger}, `;
  const owner = ref === undefined ? trigger : `${trigger}${ref}, `;
  return {
    scope: hasher.hex(),
    about: `${owner}${platform}: ${named}`.slice(0, CACHE_DESCRIPTION_LENGTH_MAX).toWellFormed(),
  };
}
