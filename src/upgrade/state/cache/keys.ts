/**
 * Finds the results that levels 0 to 5 have cached. A key of level 5 begins with a digit for the
 * files that the execution seemed not to have read, and leaves them out.
 */
import type { ImagePin } from '../../../records/image-pin.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { ALL_UNREAD, releasedScope, hasNewerFields, PARAMS_FILE, PIPELINE_FILE } from './scope.ts';
import { usesPins } from '../../../core/cell/images/pins.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import { itemParts, sharedParts, type ReleasedPart } from './parts.ts';
import { countingNeeds } from '../../../core/cell/state/conditions.ts';
import { valuesOfNeed } from '../../../core/cell/state/foreach.ts';
import { inputsHashOfModule } from '../../../core/cell/state/inputs.ts';
import { legacyKeyOn } from './legacy-key.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import { secretsVersion } from '../../../core/cell/secrets/lookup.ts';
import type { CacheHit } from '../../../core/cell/rules/reuse/cache.ts';
import { earlierResource } from './resources.ts';
import { declaredParams } from '../../../core/cell/spec/files/source.ts';
import { subjectOf, type CachePart } from '../../../core/cell/cache/parts.ts';
import { usesPackages } from '../../../core/cell/cache/scope.ts';

/** A key of level 4 is a hash of this many hex digits, and nothing else. */
const LEGACY_KEY_LENGTH = 32;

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

function hashParts(state: CellState, hasher: Hasher, parts: readonly ReleasedPart[]): Hasher {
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
 */
function keysOn(
  state: CellState,
  module: ModuleRecord,
  platform: string,
  images: readonly ImagePin[] = [],
): string[] {
  if (inputsHashOfModule(state, module) === '') return [];
  if (images.length === 0 && usesPins(specOf(module))) return [];
  const hasher = hashParts(state, new Hasher().text(platform), itemParts(module));
  const { secrets } = specOf(module);
  if (secrets !== undefined && !mutant(state.hooks, 'cache-ignores-secrets'))
    hasher.text(secretsVersion(state, secrets));
  if (!mutant(state.hooks, 'cache-ignores-images'))
    for (const { name, id } of images) hasher.text(name).text(id);
  const own = hasher.hex();
  return sharedOf(state, module).digests.map(
    (shared, unread) => `${unread}${new Hasher().text(shared).text(own).hex()}`,
  );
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
  const { usesIndex, usesName, usesRunName } = releasedScope(module.run.spec, module.template);
  return (
    sharedOf(state, module).fitsLegacy &&
    (!usesIndex || source.item === module.item) &&
    (!usesName || specOf(source).name === specOf(module).name) &&
    (!usesRunName || source.run.spec.name === module.run.spec.name)
  );
}

/**
 * Names something that a module is given, and that the key of `source` left out.
 * @param parts The parts of the module's key today.
 */
export function gapInParts(
  state: CellState,
  module: ModuleRecord,
  source: ModuleRecord,
  parts: readonly CachePart[],
): string | undefined {
  if (usesPackages(specOf(module))) return 'the installed packages';
  const { spec } = module.run;
  const scope = releasedScope(spec, module.template);
  const isLevel5 = source.cacheKey.length > LEGACY_KEY_LENGTH;
  const unread = isLevel5 ? Number(source.cacheKey[0]) : 0;
  const hasAllParams = !isLevel5 || (scope.hasParamsFile && (unread & PARAMS_FILE) === 0);
  const maker = source.reusedFrom === 0 ? source.run : state.runs.get(source.reusedFrom);
  const origin = maker ?? source.run;
  const isLeftOut = ({ kind, name, isNew }: CachePart): boolean =>
    isNew === true ||
    (kind === 'parameter' && !hasAllParams && !scope.usesParam(name)) ||
    (kind === 'pipeline-file' && (unread & PIPELINE_FILE) !== 0 && !scope.usesPipelineFile) ||
    (kind === 'index' && isLevel5 && !scope.usesIndex && source.item !== module.item) ||
    (kind === 'name' && name === 'pipeline' && origin.spec.name !== spec.name);
  const gap = parts.find(isLeftOut);
  if (gap !== undefined) return subjectOf(gap);
  // The earlier execution may have had what this one lacks.
  const resource = earlierResource(state, maker, specOf(module).action);
  if (resource !== undefined) return resource;
  const removed = Object.keys(declaredParams(origin.spec.params)).find(
    (name) => !Object.hasOwn(spec.params, name),
  );
  return hasAllParams || removed === undefined ? undefined : `parameter ${removed}`;
}
