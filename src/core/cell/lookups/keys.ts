/**
 * Computes cache keys. A key is `k`, one hex digit for the members of its context that a function
 * never read, and the hash of all other parts. The digest of uv's packages may follow. It ends
 * with its work and epoch (`state/cache/result-cache.ts`).
 */
import { codeEditOf } from '../job-code/versions.ts';
import type { ImagePin } from '../../../records/image-pin.ts';
import { Hasher } from '../../lib/hash.ts';
import { mutant } from '../../lib/mutants.ts';
import { CONTEXT_BITS } from '../cache/context-bits.ts';
import type { CachePart } from '../cache/parts.ts';
import { hashParts, ownParts, sharedParts, silentNeeds } from '../cache/run-parts.ts';
import { usesPackages } from '../cache/scope.ts';
import { usesPins } from '../images/pins.ts';
import { isCached, platformText, type CacheHit } from '../rules/reuse/cache.ts';
import { secretsVersion } from '../secrets/lookup.ts';
import { isForkBuild } from '../secrets/builds.ts';
import { trustScopeOf } from '../secrets/trust.ts';
import { openNeeds, specOf } from '../state/accessors.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import type { CellState, ModuleRecord, RunRecord, SessionRecord } from '../state/state.ts';
import { indexOfItem } from '../spec/lists/foreach-spec.ts';
import { keyInEpoch, splitKey } from '../state/cache/result-cache.ts';
import { currentEpoch } from '../state/cache/epochs.ts';
import { NUMBER_TYPES_TOOL } from '../spec/builtin-tools.ts';
import type { Platform } from './platforms.ts';
import { gapInParts, releasedHits } from '../../../upgrade/state/cache/keys.ts';

/** The parts of a key that only the executing node knows. */
export interface NodeFacts {
  readonly images?: readonly ImagePin[];
  readonly packages?: string | undefined;
  /** @default the version of the current secrets */
  readonly secretsVersion?: string;
}

const PREFIX = 'k';
/** The number of hex digits in a hash. */
const HASH_LENGTH = 32;
const PACKAGES_START = PREFIX.length + 1 + HASH_LENGTH;
/** The number of hex digits that identify a work. A collision only costs a cache miss. */
const WORK_LENGTH = 12;
const LOWEST_BIT = CONTEXT_BITS.params;

/** Returns the `Outcome.unread` in a key, or undefined if it is not a key of this version. */
export function unreadOfKey(key: string): number | undefined {
  return key.startsWith(PREFIX) ? LOWEST_BIT * Number.parseInt(key[1]!, 16) : undefined;
}

/** Returns the digest of the packages in a key, or ''. */
export function packagesOfKey(key: string): string {
  return splitKey(key).key.slice(PACKAGES_START);
}

interface Shared {
  readonly stamp: string;
  readonly parts: readonly CachePart[];
  /** The bits of `Outcome.unread` that remove any of the parts. */
  readonly optional: number;
  /** The digests that have been computed, by `Outcome.unread`. */
  readonly digests: Map<number, string>;
}

/** Memoises what all items of a module share, so that each item costs constant time. */
const sharedByTemplate = new WeakMap<ModuleRecord, Shared>();

function sharedOf(state: CellState, { run, template }: ModuleRecord): Shared {
  const record = run.modules[template]!;
  const stamp = `${inputsHashOfModule(state, record)} ${run.remade} ${codeEditOf(run.spec)}`;
  const known = sharedByTemplate.get(record);
  if (known?.stamp === stamp) return known;
  const parts = sharedParts(state, record);
  const shared = {
    stamp,
    parts,
    optional: optionalBits(parts),
    digests: new Map<number, string>(),
  };
  sharedByTemplate.set(record, shared);
  return shared;
}

function optionalBits(parts: readonly CachePart[]): number {
  return parts.reduce((bits, { unless }) => bits | unless, 0);
}

interface Keys {
  /** The bits of `Outcome.unread` that make a difference. */
  readonly optional: number;
  readonly epoch: number;
  readonly without: (unread: number) => string;
}

/** Returns undefined while a dependency is unfinished, or a fact of the node is missing. */
function keysOf(
  state: CellState,
  module: ModuleRecord,
  { capabilities }: Platform,
  facts: NodeFacts,
): Keys | undefined {
  const spec = specOf(module);
  const { images = [], packages = '' } = facts;
  if (inputsHashOfModule(state, module) === '') return undefined;
  if (images.length === 0 && usesPins(spec)) return undefined;
  if (usesPackages(spec) ? !/^[\da-f]{16}$/.test(packages) : packages !== '') return undefined;
  const node = new Hasher().text(platformText(capabilities, module.requirement));
  if (spec.secrets !== undefined && !mutant(state.hooks, 'cache-ignores-secrets'))
    node.text(facts.secretsVersion ?? secretsVersion(state, spec.secrets));
  // A run with limited secrets must not depend on a result that another user has made.
  const trusted = trustScopeOf(module.run.spec);
  if (trusted !== undefined) node.text('trusted').text(trusted);
  if (isForkBuild(module.run.spec)) node.text('fork').text(module.run.requestKey);
  if (!mutant(state.hooks, 'cache-ignores-images'))
    for (const { name, id } of images) node.text(name).text(id);
  // A function that ran without types may have got or returned `1` for `1.0`.
  const hasTypes = module.run.spec.keepsTypes === true && NUMBER_TYPES_TOOL in capabilities.tools;
  if (spec.action.type === 'python' && !hasTypes) node.text('untyped');
  // Replacements can finish out of order, so the latest epoch alone does not show all of them.
  const replacements = inheritedEpochs(state, module).digest;
  if (replacements !== '') node.text(replacements);
  const nodeDigest = node.hex();
  const { optional, work, hashOf } = workOf(state, module);
  const epoch = epochOf(state, module, work);
  return {
    optional,
    epoch,
    without(unread) {
      const key = `${PREFIX}${(unread / LOWEST_BIT).toString(16)}${hashOf(unread, nodeDigest)}${packages}`;
      return keyInEpoch(key, work, epoch);
    },
  };
}

interface Work extends Pick<Keys, 'optional'> {
  readonly work: string;
  readonly hashOf: (unread: number, ofNode: string) => string;
}

/** Returns what the keys of a module share on all nodes. Its dependencies must have finished. */
export function workOf(state: CellState, module: ModuleRecord): Work {
  const ignored = mutant(state.hooks, 'cache-ignores-inputs')
    ? ['input', 'dependency', 'item']
    : [];
  const shared = sharedOf(state, module);
  const own = ownParts(state, module);
  const optional = shared.optional | optionalBits(own);
  const hashOf = (unread: number, ofNode: string): string => {
    const counts = ({ kind, unless }: CachePart): boolean =>
      (unless & unread) === 0 && !ignored.includes(kind);
    const digest = shared.digests.get(unread) ?? hashParts(shared.parts.filter(counts));
    shared.digests.set(unread, digest);
    return hashParts(own.filter(counts), new Hasher().text(digest).text(ofNode));
  };
  return { optional, work: hashOf(optional, '').slice(0, WORK_LENGTH), hashOf };
}

/**
 * Returns the epoch in which a ready module is looked up and stored. Replacing the result of a
 * dependency without outputs also outdates whatever was made from it, in any run.
 */
export function epochOf(state: CellState, module: ModuleRecord, work: string): number {
  return Math.max(currentEpoch(state, work), inheritedEpochs(state, module).latest);
}

/** The epochs of the dependencies without outputs that a module has, directly or through others. */
interface InheritedEpochs {
  readonly latest: number;
  /** Identifies all of them. It is '' if none of those results was ever replaced. */
  readonly digest: string;
}

const inherited = new WeakMap<ModuleRecord, InheritedEpochs>();

function inheritedEpochs(state: CellState, wanted: ModuleRecord): InheritedEpochs {
  // A chain of dependencies can be too long for recursion, so its far end is computed first.
  const stack = [wanted];
  for (let record; (record = stack.pop());) {
    if (inherited.has(record)) continue;
    const needs = silentNeeds(record).filter((need) => openNeeds(need) === 0);
    const first = record.item === -1 ? needs : [...needs, record.run.modules[record.template]!];
    const missing = first.filter((other) => !inherited.has(other));
    if (missing.length > 0) {
      for (const other of [record, ...missing]) stack.push(other);
      continue;
    }
    const direct = needs
      .filter((need) => isCached(specOf(need)))
      .map((need) => ({ latest: currentEpoch(state, workOf(state, need).work), digest: '' }));
    const hasher = new Hasher();
    let latest = 0;
    for (const one of [...direct, ...first.map((other) => inherited.get(other)!)]) {
      latest = Math.max(latest, one.latest);
      hasher.number(one.latest).text(one.digest);
    }
    inherited.set(record, { latest, digest: latest === 0 ? '' : hasher.hex() });
  }
  return inherited.get(wanted)!;
}

/** Returns the key of an execution on a session's node, or '' if it cannot have one yet. */
export function keyOf(
  state: CellState,
  module: ModuleRecord,
  session: SessionRecord,
  facts: NodeFacts,
  unread: number,
): string {
  const keys = keysOf(state, module, session, facts);
  return keys?.without(unread & keys.optional) ?? '';
}

/** Returns the cached results of the same work on a session's platform, best first. */
export function hitsOf(
  state: CellState,
  module: ModuleRecord,
  session: Platform,
  facts: NodeFacts = {},
): CacheHit[] {
  if (state.cache.size === 0) return [];
  const platform = platformText(session.capabilities, module.requirement);
  const released = releasedHits(state, module, platform, facts.images);
  const keys = keysOf(state, module, session, facts);
  if (keys === undefined) return [];
  const hits: CacheHit[] = [];
  for (let unread = keys.optional; unread >= 0; unread -= LOWEST_BIT) {
    const key = (unread & ~keys.optional) === 0 ? keys.without(unread) : '';
    const source = state.cache.get(key);
    if (source !== undefined) hits.push({ source, key });
  }
  // An old key has no epoch, and has an item's position in its own run's list.
  const hasOtherIndex = indexOfItem(specOf(module), module.item) !== module.item;
  if (keys.epoch > 0 || hasOtherIndex || trustScopeOf(module.run.spec) !== undefined) return hits;
  for (const { source } of released)
    if (gapInReleasedKey(state, module, source) === undefined)
      hits.push({ source, key: source.cacheKey });
  return hits;
}

/** Names something that a module is given, and that an old key left out. */
export function gapInReleasedKey(
  state: CellState,
  module: ModuleRecord,
  source: ModuleRecord,
): string | undefined {
  const parts = [...sharedOf(state, module).parts, ...ownParts(state, module)];
  return gapInParts(state, module, source, parts);
}

const packagesByRun = new WeakMap<RunRecord, readonly string[]>();

/** Returns the digests of packages in all keys, as of the first time that a run asks. */
export function storedPackages({ cache }: CellState, { run }: ModuleRecord): readonly string[] {
  let known = packagesByRun.get(run);
  known ??= [...new Set(Array.from(cache.keys(), packagesOfKey))].filter((one) => one !== '');
  packagesByRun.set(run, known);
  return known;
}
