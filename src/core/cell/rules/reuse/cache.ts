/**
 * Result caching. A module with `cache` succeeds without running if any run in this cell has
 * already done the same work. The key is stored with the module's result, so an entry lasts until
 * its run is removed or is too old (`retention/cached-results.ts`). On a cache hit, the key moves to
 * the module that reused the result.
 *
 * From level 6 on, log entries carry the keys (`lookups/`). The keys that this file computes are
 * those of earlier levels, and must not change. A key of level 5 begins with a digit for the files
 * that the execution seemed not to have read, and leaves them out.
 */
import { codeEditOf } from '../../job-code/versions.ts';
import type { ImagePin } from '../../../../records/image-pin.ts';
import { Hasher } from '../../../lib/hash.ts';
import { mutant } from '../../../lib/mutants.ts';
import { ALL_UNREAD, level5Scope, hasNewerFields } from '../../cache/released/scope.ts';
import { usesPins } from '../../images/pins.ts';
import {
  ITEM_INDEXES_TOOL,
  JOB_UPDATES_TOOL,
  providesFixedPath,
  systemText,
  NUMBER_TYPES_TOOL,
} from '../../spec/builtin-tools.ts';
import { supports } from '../../spec/level.ts';
import type { Requirement } from '../../spec/matching.ts';
import type { Capabilities, ModuleSpec, Outcome } from '../../spec/types.ts';
import { findRun, sessionOf, specOf } from '../../state/accessors.ts';
import { itemParts, sharedParts, type Level5Part } from '../../cache/released/parts.ts';
import { countingNeeds } from '../../state/conditions.ts';
import { valuesOfNeed } from '../../state/foreach.ts';
import { inputsHashOfModule } from '../../state/inputs.ts';
import { legacyKeyOn } from '../../cache/legacy-key.ts';
import { editModule } from '../../state/mutate.ts';
import type { CellState, ModuleRecord, RunRecord, SessionRecord } from '../../state/state.ts';
import { secretsVersion } from '../../secrets/lookup.ts';
import { keepEpoch } from '../../state/cache/epochs.ts';
import type { Lookup } from '../../spec/commands.ts';
import { hasSettledBasis } from '../../state/settled-inputs.ts';

/** Whether a module has result caching enabled. */
export function isCached({ cache }: ModuleSpec): boolean {
  return cache === true;
}

/**
 * Describes a node's OS, architecture, C library and required tool versions. Programs are assumed
 * to behave the same on nodes with the same description.
 */
export function platformText(
  { level }: CellState,
  capabilities: Capabilities,
  { requires, preferred }: Pick<Requirement, 'requires' | 'preferred'>,
): string {
  const { os, arch, tools } = capabilities;
  const system = supports(level, 'libcCacheKeys') ? systemText(capabilities) : `${os}/${arch}`;
  const versions = Object.keys(requires.tools)
    // A selected item does the same work as in a whole run.
    .filter((tool) => tool !== ITEM_INDEXES_TOOL)
    // An updated job does the same work as a new one.
    .filter((tool) => tool !== JOB_UPDATES_TOOL)
    // An item does the same work whatever the types of the other items are.
    .filter((tool) => tool !== NUMBER_TYPES_TOOL || !supports(level, 'lookups'))
    .sort()
    .map((tool) => ` ${tool}=${Object.hasOwn(tools, tool) ? tools[tool] : ''}`);
  // A program may divide its work by the number of devices.
  const gpus = requires.gpu === undefined ? '' : ` gpus:${requires.gpu.count}`;
  const path =
    preferred === undefined || providesFixedPath(capabilities) ? '' : ' without fixed-path';
  return `${system}${versions.join('')}${gpus}${path}`;
}

interface Shared {
  /** The inputs hash that the digests were computed for. */
  readonly inputsHash: string;
  /** The digest of the shared parts for each value of `Outcome.unread`. */
  readonly digests: readonly string[];
  /** Whether a legacy key covers the module's fields and the values that it receives. */
  readonly fitsLegacy: boolean;
}

/** Memoises what all items of a module share, so that each item costs constant time. */
const sharedByTemplate = new WeakMap<ModuleRecord, Shared>();

function sharedOf(state: CellState, { run, template }: ModuleRecord): Shared {
  const record = run.modules[template]!;
  const inputsHash = inputsHashOfModule(state, record);
  const known = sharedByTemplate.get(record);
  if (known?.inputsHash === inputsHash) return known;
  const parts = sharedParts(state, record);
  const hash = (unless: (bit: number) => boolean): string =>
    hashParts(
      state,
      new Hasher(),
      parts.filter((part) => unless(part.unless)),
    ).hex();
  const always = hash((bit) => bit === 0);
  const digests = Array.from(
    { length: ALL_UNREAD + 1 },
    (_, unread) => always + hash((bit) => (bit & ~unread) !== 0),
  );
  const hasFailureValues = countingNeeds(specOf(record)).some(
    (need) =>
      run.modules[need]!.phase !== 'succeeded' && Object.keys(valuesOfNeed(run, need)).length > 0,
  );
  const fitsLegacy = !hasFailureValues && !hasNewerFields(run.spec, template);
  const shared = { inputsHash, digests, fitsLegacy };
  sharedByTemplate.set(record, shared);
  return shared;
}

function hashParts(state: CellState, hasher: Hasher, parts: readonly Level5Part[]): Hasher {
  const ignored = mutant(state.hooks, 'cache-ignores-inputs')
    ? ['input', 'dependency', 'item']
    : [];
  for (const { kind, name, text } of parts)
    if (!ignored.includes(kind)) hasher.text(kind).text(name).text(text);
  return hasher;
}

/**
 * Returns a module's cache keys on a platform, indexed by `Outcome.unread`. There are none while a
 * dependency is unfinished, or while the images of a module with containers are unknown.
 * @param got The `secretsVersion` of an execution. The default is that of the current secrets.
 */
function keysOn(
  state: CellState,
  module: ModuleRecord,
  platform: string,
  images: readonly ImagePin[] = [],
  got?: string,
): string[] {
  if (inputsHashOfModule(state, module) === '') return [];
  if (images.length === 0 && usesPins(specOf(module))) return [];
  const hasher = hashParts(state, new Hasher().text(platform), itemParts(module));
  const { secrets } = specOf(module);
  if (secrets !== undefined && !mutant(state.hooks, 'cache-ignores-secrets'))
    hasher.text(got ?? secretsVersion(state, secrets));
  if (!mutant(state.hooks, 'cache-ignores-images'))
    for (const { name, id } of images) hasher.text(name).text(id);
  const own = hasher.hex();
  return sharedOf(state, module).digests.map(
    (shared, unread) => `${unread}${new Hasher().text(shared).text(own).hex()}`,
  );
}

/** A cached result, and the key that a module which reuses it takes over. */
export interface CacheHit {
  readonly source: ModuleRecord;
  readonly key: string;
}

/** Returns the results that have a module's key of level 5 or earlier, best first. */
export function releasedHits(
  state: CellState,
  module: ModuleRecord,
  platform: string,
  images?: readonly ImagePin[],
): CacheHit[] {
  const found = (key: string): CacheHit[] => {
    const source = state.cache.get(key);
    return source === undefined ? [] : [{ source, key }];
  };
  if (!supports(state.level, 'itemCacheKeys')) return found(legacyKeyOn(state, module, platform));
  const keys = keysOn(state, module, platform, images);
  if (keys.length === 0) return [];
  // Nothing is known about what a legacy result read, so it continues under the widest key.
  const legacy = found(legacyKeyOn(state, module, platform))
    .filter(({ source }) => isSameAsLegacy(state, module, source))
    .map(({ source }) => ({ source, key: keys[0]! }));
  return [...keys.toReversed().flatMap(found), ...legacy];
}

/** Checks what a legacy key leaves out against the module that has the result. */
function isSameAsLegacy(state: CellState, module: ModuleRecord, source: ModuleRecord): boolean {
  const { usesIndex, usesName, usesRunName } = level5Scope(module.run.spec, module.template);
  return (
    sharedOf(state, module).fitsLegacy &&
    (!usesIndex || source.item === module.item) &&
    (!usesName || specOf(source).name === specOf(module).name) &&
    (!usesRunName || source.run.spec.name === module.run.spec.name)
  );
}

/** Returns the cached results that `module` could reuse on this session's node, best first. */
export function cacheHits(
  state: CellState,
  module: ModuleRecord,
  { capabilities }: SessionRecord,
  images?: readonly ImagePin[],
): CacheHit[] {
  if (state.cache.size === 0) return [];
  return releasedHits(state, module, platformText(state, capabilities, module.requirement), images);
}

/**
 * Adds a succeeded module's result to the cache. Does nothing if the node has left, because its
 * platform is then unknown. Also does nothing while an input is being rebuilt, because the new
 * input may differ from the one that the module used.
 */
export function rememberResult(state: CellState, module: ModuleRecord, outcome: Outcome): void {
  const { unread = 0, secretsVersion: got = '' } = outcome;
  const own = specOf(module);
  const session = module.nodeId === '' ? undefined : sessionOf(state, module.nodeId);
  if (!isCached(own) || session === undefined) return;
  const platform = platformText(state, session.capabilities, module.requirement);
  const key = supports(state.level, 'itemCacheKeys')
    ? (keysOn(state, module, platform, outcome.images, got)[unread & ALL_UNREAD] ?? '')
    : legacyKeyOn(state, module, platform);
  if (key !== '') giveKey(state, module, key);
}

/** Adds a succeeded module's result to the cache under the key that the leader computed for it. */
export function storeResult(
  state: CellState,
  module: ModuleRecord,
  lookup: Lookup | undefined,
): void {
  if (lookup === undefined) return;
  // A result with an outdated lookup is not cached, but it still replaces the old one.
  const own = isCurrent(state, module, lookup) ? lookup.key : state.cache.markerFor(lookup.key);
  if (own === '' || !own.isWellFormed()) return;
  giveKey(state, module, own);
  for (const key of lookup.replaces) {
    const replaced = state.cache.get(key);
    if (replaced !== undefined) forgetResult(state, replaced);
  }
}

/** The number of hex digits in `Lookup.basis`. */
const BASIS_LENGTH = 16;

/**
 * Identifies what can change between a lookup and the commit of its entry: the module's inputs, its
 * secrets, and the run that is resumed. It is '' while a dependency is unfinished.
 */
export function basisOf(state: CellState, module: ModuleRecord): string {
  const inputsHash = inputsHashOfModule(state, module);
  if (inputsHash === '') return '';
  const { secrets } = specOf(module);
  const { resumes } = module.run.spec;
  // Its revision would not do, because that changes whenever one of its cache keys moves.
  const before = resumes && findRun(state, resumes.run);
  const edit = codeEditOf(module.run.spec);
  return new Hasher()
    .text(edit === 0 ? inputsHash : `${inputsHash} ${edit}`)
    .word(module.generation)
    .text(secrets === undefined ? '' : secretsVersion(state, secrets))
    .text(before ? `${before.number} ${before.finishedAt} ${before.modules.length}` : '')
    .hex()
    .slice(0, BASIS_LENGTH);
}

/** Whether the leader made a lookup for the module as it is now. */
export function isCurrent(state: CellState, module: ModuleRecord, { basis }: Lookup): boolean {
  if (basis === '') return false;
  const current = basisOf(state, module);
  return (
    basis === current ||
    (current !== '' && codeEditOf(module.run.spec) === 0 && hasSettledBasis(state, module))
  );
}

/** Indexes the lookups of a command by the position of their claim or result. */
export function byPosition(lookups: readonly Lookup[] = []): ReadonlyMap<number, Lookup> {
  return new Map(lookups.map((lookup) => [lookup.at, lookup]));
}

/** Points a cache key at `module`, and removes it from the module that had it before. */
export function giveKey(state: CellState, module: ModuleRecord, key: string): void {
  const before = state.cache.get(key);
  if (before !== undefined) editModule(state, before).cacheKey = '';
  editModule(state, module).cacheKey = key;
  state.cache.set(key, module);
}

/** Removes a module's result from the cache, because it has expired, or was lost or truncated. */
export function forgetResult(state: CellState, module: ModuleRecord): void {
  if (module.cacheKey === '') return;
  deleteKey(state, module.cacheKey);
  editModule(state, module).cacheKey = '';
}

/** Removes all results of a run from the cache, when the run is removed. */
export function forgetResultsOf(state: CellState, { modules }: RunRecord): void {
  for (const { cacheKey } of modules) if (cacheKey !== '') deleteKey(state, cacheKey);
}

/** Deletes a key, and the replaced results that would be found again without it. */
function deleteKey(state: CellState, key: string): void {
  for (const replaced of state.cache.replacedBefore(key)) forgetResult(state, replaced);
  state.cache.delete(key);
  keepEpoch(state, key);
}
