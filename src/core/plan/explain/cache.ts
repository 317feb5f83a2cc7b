/**
 * Explains why a module did not reuse a cached result. Only expiries are stored for this purpose. The
 * parts of both cache keys are computed again from the specs that the cell keeps for reruns.
 */
import { requirementOf } from '../../cell/spec/matching.ts';
import { isCached, platformText } from '../../cell/rules/reuse/cache.ts';
import { ALL_CONTEXT_BITS } from '../../cell/cache/context-bits.ts';
import { itemTextOf, ownParts, sharedParts } from '../../cell/cache/run-parts.ts';
import { cacheScope, usesPackages } from '../../cell/cache/scope.ts';
import { epochOf, gapInReleasedKey, packagesOfKey, unreadOfKey } from '../../cell/lookups/keys.ts';
import { imagesUsedBy, pinOf, usesPins, pinnedKinds } from '../../cell/images/pins.ts';
import type { FilesRef } from '../../cell/spec/types.ts';
import { sessionOf, specOf } from '../../cell/state/accessors.ts';
import { differences, subjectOf, type CachePart, type Difference } from '../../cell/cache/parts.ts';
import { lacksValues, withFullSpec } from '../../cell/state/finished/full-spec.ts';
import { isFiles, itemsOf, producersOf } from '../../cell/state/foreach.ts';
import { itemName, moduleTitle } from '../../cell/state/names/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../cell/state/state.ts';
import type { Slice } from '../../lib/slice.ts';
import { formatCount } from '../../text/count.ts';
import { CACHE_CHANGES_MAX, CACHE_RUNS_COMPARED_MAX } from '../limits.ts';
import { mustExecute } from '../../cell/lookups/replacing.ts';
import type { FillValues } from '../../cell/state/packs/contents.ts';
import { splitKey } from '../../cell/state/cache/result-cache.ts';
import { isPackagePin, lockChangeText } from '../../cell/images/package-pins.ts';
import { expiryBefore } from '../../cell/retention/expired-results.ts';
import { ageText } from '../../text/retention-age.ts';
import type { ResultExpiry } from '../../../records/retention.ts';
import { isRow, rowChangeText } from './row-changes.ts';

export const cacheVerdicts = [
  'hit',
  'off',
  'first',
  'new-item',
  'changed',
  'evicted',
  'unknown',
] as const;

export interface ChangedFile {
  readonly path: string;
  readonly change: 'added' | 'changed' | 'removed';
  /** Set if only the file's mode has changed. Both are octal, such as `644`. */
  readonly modes?: { readonly before: string; readonly after: string };
}

/** One part of a cache key that differs from the earlier result's. */
export interface CacheChange {
  readonly kind: CachePart['kind'] | 'platform';
  /** The name of the variable, parameter, input or dependency, or ''. */
  readonly name: string;
  readonly text: string;
  /** The earlier and the current file list of a directory. */
  readonly trees?: readonly [FilesRef, FilesRef];
  /** The first files in which the lists differ. Absent if no node has both lists any more. */
  readonly files?: readonly ChangedFile[];
  /** The number of differing files that `files` omits. */
  readonly moreFiles?: number;
}

export interface CacheExplanation {
  readonly code: (typeof cacheVerdicts)[number];
  readonly text: string;
  /** The short ID of the run whose result was reused or compared. */
  readonly run?: string;
  /** At most CACHE_CHANGES_MAX changes. */
  readonly changes: readonly CacheChange[];
}

/** Comparing one module costs this many steps of the `Slice` work budget. */
const MODULE_STEPS = 10;

function verdict(code: CacheExplanation['code'], text: string, run?: RunRecord): CacheExplanation {
  return { code, text, ...(run && { run: run.shortId }), changes: [] };
}

/** Returns undefined for a module that has not reached the cache, such as one that is waiting. */
export function* explainCache(
  state: CellState,
  { run: given, index, phase, fence, reusedFrom }: ModuleRecord,
  slice: Slice,
  fill: FillValues = (run) => run,
): Generator<undefined, CacheExplanation | undefined> {
  const expansion = given.expansions.get(index);
  if (expansion === undefined && phase !== 'ready' && fence === 0 && reusedFrom === 0)
    return undefined;
  const run = yield* withFullSpec(state, fill(given), slice);
  if (run === undefined) return verdict('unknown', "the run's specification is no longer retained");
  const module = run.modules[index]!;
  if (!isCached(specOf(module)))
    return phase === 'ready' ? undefined : verdict('off', 'off (the module has no `cache: true`)');
  if (expansion === undefined) return yield* explainOne(state, module, slice, fill);
  const items = itemsOf(run, expansion);
  const count = items.filter((item) => item.reusedFrom !== 0).length;
  const counted = `${count} of ${items.length} items reused a result`;
  const missed = items.find((item) => item.reusedFrom === 0 && item.phase !== 'skipped');
  if (missed === undefined) return verdict('hit', counted);
  const first = yield* explainOne(state, missed, slice, fill);
  return { ...first, text: `${counted}; ${moduleTitle(missed)}: ${first.text}` };
}

function* explainOne(
  state: CellState,
  module: ModuleRecord,
  slice: Slice,
  fill: FillValues,
): Generator<undefined, CacheExplanation> {
  if (module.reusedFrom !== 0) {
    const origin = state.runs.get(module.reusedFrom);
    const which = origin === undefined ? 'an earlier run' : `run ${origin.shortId}`;
    return verdict('hit', `reused the result of ${which}`, origin);
  }
  if (mustExecute(module))
    return verdict(
      'off',
      'bypassed by `--no-cache`, or because it or a dependency was named to run again',
    );
  let newest: RunRecord | undefined;
  for (const candidate of earlierRuns(state, module)) {
    const run = yield* withFullSpec(state, fill(candidate), slice);
    if (run === undefined) {
      if (newest !== undefined) break;
      const text = `not cached, but run ${candidate.shortId} is too old to compare with`;
      return expiredIn(state, module, candidate) ?? verdict('unknown', text, candidate);
    }
    const template = positionIn(run, module);
    if (!isCached(run.spec.modules[template]!)) continue;
    const results = producersOf(run, template).filter(isCacheResult);
    if (results.length === 0) continue;
    newest ??= run;
    const earlier = yield* counterpart(module, results, slice);
    if (earlier !== undefined) return compared(state, module, earlier);
  }
  const expiry = expiryBefore(state, module);
  if (newest !== undefined) {
    const older = expiry === undefined ? '' : `, and older results ${expiredText(expiry)}`;
    const text = `not cached: run ${newest.shortId} has no result for this item${older}`;
    return verdict('new-item', text, newest);
  }
  return expiry === undefined
    ? verdict('first', 'not cached: no retained run of this pipeline has a result for the module')
    : verdict('evicted', `not cached: the module's earlier results ${expiredText(expiry)}`);
}

/** Explains a miss by the expiry of the results that an earlier run has used, if they have expired. */
function expiredIn(
  state: CellState,
  module: ModuleRecord,
  run: RunRecord,
): CacheExplanation | undefined {
  const expiry = expiryBefore(state, module);
  if (expiry === undefined || run.finishedAt === 0 || expiry.usedAt < run.finishedAt)
    return undefined;
  return verdict(
    'evicted',
    `not cached: the result of run ${run.shortId} ${expiredText(expiry)}`,
    run,
  );
}

function expiredText({ usedAt, expiredAt, cacheAgeMs }: ResultExpiry): string {
  return expiredAt - usedAt < cacheAgeMs
    ? 'expired early, because the run was removed (see `skein retention view`)'
    : `expired after ${ageText(cacheAgeMs)} without use (see \`skein retention set --cache-age\`)`;
}

/**
 * Whether a module succeeded by running or from the cache. A result that a resumed run or a rerun
 * took over has no key, and may have been made with other files than that run's.
 */
function isCacheResult({ phase, reusedFrom, cacheKey, run }: ModuleRecord): boolean {
  const takesOver = run.spec.resumes !== undefined || run.rerunOfId !== '';
  return phase === 'succeeded' && !(takesOver && reusedFrom !== 0 && cacheKey === '');
}

function positionIn(run: RunRecord, module: ModuleRecord): number {
  const { name } = specOf(module);
  return run.spec.modules.findIndex((other) => other.name === name);
}

/** Returns the latest earlier runs of the same pipeline in which the module succeeded, newest first. */
function earlierRuns(state: CellState, module: ModuleRecord): RunRecord[] {
  const found: RunRecord[] = [];
  for (const run of [...state.runs.values()].toReversed()) {
    if (found.length === CACHE_RUNS_COMPARED_MAX) break;
    if (run.number >= module.run.number || run.spec.name !== module.run.spec.name) continue;
    const template = positionIn(run, module);
    if (template !== -1 && producersOf(run, template).some(isCacheResult)) found.push(run);
  }
  return found;
}

/** Returns the succeeded module with the same item or, failing that, a file or row of the same name. */
function* counterpart(
  module: ModuleRecord,
  earlier: readonly ModuleRecord[],
  slice: Slice,
): Generator<undefined, ModuleRecord | undefined> {
  const source = specOf(module).foreach?.source;
  const isNamed = isRow(module) || (source !== undefined && isFiles(source));
  const name = isNamed ? itemName(module) : '';
  const item = itemTextOf(module);
  let namesake: ModuleRecord | undefined;
  for (const other of earlier) {
    if (slice.spent(MODULE_STEPS)) yield undefined;
    if (itemTextOf(other) === item) return other;
    if (name !== '' && itemName(other) === name) namesake = other;
  }
  return namesake;
}

function compared(state: CellState, module: ModuleRecord, earlier: ModuleRecord): CacheExplanation {
  const { run } = earlier;
  if (earlier.outcome?.packedValues !== undefined) {
    const text = `not cached: no reachable node has the output values of run ${run.shortId}`;
    return verdict('evicted', text, run);
  }
  if (earlier.outcome?.valuesCut === true) {
    const text = `not cached: the result of run ${run.shortId} was evicted, because that run's output values were too large to keep`;
    return verdict('evicted', text, run);
  }
  if (lacksValues(module) || lacksValues(earlier))
    return verdict('unknown', "not cached, but its dependencies' values are no longer kept", run);
  // The earlier key may have moved to a later run. The same work probably reads the same things.
  const unread = unreadOfKey(earlier.cacheKey || module.cacheKey) ?? ALL_CONTEXT_BITS;
  const counts = ({ unless }: CachePart): boolean => (unless & unread) === 0;
  const [before, after] = [partsOf(state, earlier), partsOf(state, module)];
  const counting = differences(before.filter(counts), after.filter(counts));
  const isExact = unreadOfKey(earlier.cacheKey) !== undefined;
  const found = counting.length > 0 || isExact ? counting : differences(before, after);
  const changes = [
    ...described(found, module, earlier),
    ...packagesChange(module, earlier),
    ...platformChange(state, module, earlier),
    ...imageChanges(module, earlier),
  ];
  if (changes.length > 0) {
    const count = formatCount(changes.length, 'change');
    const text = `not cached: ${count} since run ${run.shortId}`;
    return { ...verdict('changed', text, run), changes: changes.slice(0, CACHE_CHANGES_MAX) };
  }
  const expired = earlier.cacheKey === '' ? expiredIn(state, module, run) : undefined;
  if (expired !== undefined) return expired;
  if (earlier.cacheKey !== '' && splitKey(earlier.cacheKey).key === '') {
    const text = `not cached: the old result was replaced, and that of run ${run.shortId} could not be stored`;
    return verdict('evicted', text, run);
  }
  const { work, epoch } = splitKey(earlier.cacheKey);
  const current =
    module.phase === 'ready' ? epochOf(state, module, work) : splitKey(module.cacheKey).epoch;
  if (isExact && epoch < current) {
    const text = `not cached: since run ${run.shortId}, it or a dependency without outputs was run again to replace its cached result`;
    return verdict('evicted', text, run);
  }
  const isReleased = earlier.cacheKey !== '' && !isExact;
  const gap = isReleased ? gapInReleasedKey(state, module, earlier) : undefined;
  if (gap !== undefined) {
    const text = `not cached: an earlier version stored the result of run ${run.shortId} under a key that left out ${gap}`;
    return verdict('evicted', text, run);
  }
  if (module.startedAt !== 0 && earlier.finishedAt > module.startedAt)
    return verdict('first', `not cached: run ${run.shortId} had not finished the same work`, run);
  if (module.phase !== 'succeeded' && usesPins(specOf(module)))
    return verdict(
      'unknown',
      `only its ${pinnedKinds(specOf(module)).join(' or ')} can have changed since run ${run.shortId}`,
      run,
    );
  if (module.phase !== 'succeeded' && usesPackages(specOf(module)))
    return verdict('unknown', `only its packages can have changed since run ${run.shortId}`, run);
  if (module.phase === 'ready' && earlier.cacheKey !== '')
    return verdict('unknown', `nothing has changed since run ${run.shortId}`, run);
  const { secrets } = specOf(module);
  if (secrets !== undefined) {
    const text = `not cached: only its secrets (${secrets.join(', ')}) can have changed since run ${run.shortId}; otherwise that result was evicted`;
    return verdict('unknown', text, run);
  }
  const text = `not cached, although nothing has changed since run ${run.shortId}: that result or its artifacts were evicted, or its node has since left or got other tool versions`;
  return verdict('evicted', text, run);
}

function partsOf(state: CellState, module: ModuleRecord): CachePart[] {
  return [...sharedParts(state, module), ...ownParts(state, module)];
}

/** Says why a part counts although the module does not refer to it. */
function whyCounted({ kind, name, isWork }: CachePart, module: ModuleRecord): string {
  if (isWork === true) return ' (it has no outputs, so its definition and inputs count)';
  if (specOf(module).strictCache === true) return '';
  const { spec } = module.run;
  const isUnnamed = kind === 'parameter' && !cacheScope(spec, module.template).namesParam(name);
  return isUnnamed || kind === 'pipeline-file' ? ' (`cache: strict` would withhold it)' : '';
}

/** Names the git facts that differ, because the compiler writes their values into commands. */
function gitNote(
  { spec: { git: before } }: RunRecord,
  { spec: { git: after } }: RunRecord,
): string {
  if (before === undefined || after === undefined) return '';
  const facts = (['branch', 'tag', 'commit', 'dirty'] as const)
    .filter((fact) => before[fact] !== after[fact])
    .map((fact) => `\`git.${fact}\``);
  if (facts.length === 0) return '';
  return ` (it may use ${facts.join(' or ')}, which changed)`;
}

function described(
  found: readonly Difference[],
  module: ModuleRecord,
  before: ModuleRecord,
): CacheChange[] {
  // The compiler moves the expressions of a command into variables, which users never see.
  const isCommand = ({ kind, name }: Difference): boolean =>
    kind === 'command' || (kind === 'variable' && /^SKEIN_[A-Z]+_\d+$/.test(name));
  const command: CacheChange = {
    kind: 'command',
    name: '',
    text: `the command or function changed${gitNote(before.run, module.run)}`,
  };
  const others = found
    .filter((one) => !isCommand(one))
    .map((one): CacheChange => {
      const { kind, name, change, files, earlier } = one;
      if (kind === 'item' && name === '' && isRow(module))
        return { kind, name, text: rowChangeText(module, before) };
      const isTree = files?.kind === 'tree' && earlier?.kind === 'tree';
      const text = `${subjectOf(one)} ${change}${whyCounted(one, module)}`;
      return { kind, name, text, ...(isTree && { trees: [earlier, files] as const }) };
    });
  return found.some(isCommand) ? [command, ...others] : others;
}

function packagesChange(module: ModuleRecord, earlier: ModuleRecord): CacheChange[] {
  const [before, after] = [packagesOfKey(earlier.cacheKey), packagesOfKey(module.cacheKey)];
  return before === '' || after === '' || before === after
    ? []
    : [{ kind: 'platform', name: '', text: 'the packages that uv installed changed' }];
}

/** Compares the pins of the earlier result with those that this run has pinned so far. */
function imageChanges(module: ModuleRecord, earlier: ModuleRecord): CacheChange[] {
  return imagesUsedBy(earlier.run, earlier.template)
    .filter((image) => (pinOf(module.run, image) ?? image).id !== image.id)
    .map((pin) =>
      isPackagePin(pin)
        ? { kind: 'setting', name: 'packages', text: lockChangeText(pin, pinOf(module.run, pin)!) }
        : { kind: 'setting', name: 'container', text: `image ${pin.name} changed` },
    );
}

/** Compares the nodes' current platforms. A node that has left cannot be compared. */
function platformChange(
  state: CellState,
  module: ModuleRecord,
  earlier: ModuleRecord,
): CacheChange[] {
  const [before, after] = [earlier, module].map((one) => {
    const session = one.nodeId === '' ? undefined : sessionOf(state, one.nodeId);
    const { requires, foreach } = specOf(one);
    const ofItem =
      foreach?.source.type === 'list' ? foreach.source.requires?.[one.item] : undefined;
    const requirement = requirementOf({ ...specOf(one), requires: ofItem ?? requires });
    return session && platformText(session.capabilities, requirement);
  });
  return before === undefined || after === undefined || before === after
    ? []
    : [{ kind: 'platform', name: '', text: `the platform changed from ${before} to ${after}` }];
}
