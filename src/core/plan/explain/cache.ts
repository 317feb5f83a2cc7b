/**
 * Explains why a module did not reuse a cached result. Nothing is stored for this purpose: the parts
 * of both cache keys are computed again from the specs that the cell keeps for reruns.
 */
import { isCached, platformText, unreadOfKey } from '../../cell/rules/cache.ts';
import { ALL_UNREAD, ITEM_KEYS_LEVEL } from '../../cell/cache/scope.ts';
import { imagesUsedBy, pinOf, usesImages } from '../../cell/images/pins.ts';
import type { FilesRef } from '../../cell/spec/types.ts';
import { sessionOf, specOf } from '../../cell/state/accessors.ts';
import { itemParts, sharedParts, type CachePart } from '../../cell/cache/parts.ts';
import { newFlow } from '../../cell/state/conditions.ts';
import { isFiles, itemsOf, producersOf } from '../../cell/state/foreach.ts';
import { itemName, moduleTitle } from '../../cell/state/item-names.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../cell/state/state.ts';
import type { Slice } from '../../lib/slice.ts';
import { CACHE_CHANGES_MAX, CACHE_RUNS_COMPARED_MAX } from '../limits.ts';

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

/** Copying or comparing one module costs this many steps of the `Slice` work budget. */
const MODULE_STEPS = 10;

function verdict(code: CacheExplanation['code'], text: string, run?: RunRecord): CacheExplanation {
  return { code, text, ...(run && { run: run.shortId }), changes: [] };
}

/** Returns undefined for a module that has not reached the cache, such as one that is waiting. */
export function* explainCache(
  state: CellState,
  { run: given, index, phase, fence, reusedFrom }: ModuleRecord,
  slice: Slice,
): Generator<undefined, CacheExplanation | undefined> {
  const expansion = given.expansions.get(index);
  if (expansion === undefined && phase !== 'ready' && fence === 0 && reusedFrom === 0)
    return undefined;
  const run = yield* withFullSpec(state, given, slice);
  if (run === undefined) return verdict('unknown', "the run's specification is no longer retained");
  const module = run.modules[index]!;
  if (!isCached(specOf(module)))
    return phase === 'ready' ? undefined : verdict('off', 'off (the module has no `cache: true`)');
  if (expansion === undefined) return yield* explainOne(state, module, slice);
  const items = itemsOf(run, expansion);
  const count = items.filter((item) => item.reusedFrom !== 0).length;
  const counted = `${count} of ${items.length} items reused a result`;
  const missed = items.find((item) => item.reusedFrom === 0 && item.phase !== 'skipped');
  if (missed === undefined) return verdict('hit', counted);
  const first = yield* explainOne(state, missed, slice);
  return { ...first, text: `${counted}; ${moduleTitle(missed)}: ${first.text}` };
}

function* explainOne(
  state: CellState,
  module: ModuleRecord,
  slice: Slice,
): Generator<undefined, CacheExplanation> {
  if (module.reusedFrom !== 0) {
    const origin = state.runs.get(module.reusedFrom);
    const which = origin === undefined ? 'an earlier run' : `run ${origin.shortId}`;
    return verdict('hit', `reused the result of ${which}`, origin);
  }
  let newest: RunRecord | undefined;
  for (const candidate of earlierRuns(state, module)) {
    const run = yield* withFullSpec(state, candidate, slice);
    if (run === undefined) {
      if (newest !== undefined) break;
      const text = `not cached, but run ${candidate.shortId} is too old to compare with`;
      return verdict('unknown', text, candidate);
    }
    const template = positionIn(run, module);
    if (!isCached(run.spec.modules[template]!)) continue;
    const results = producersOf(run, template).filter(isCacheResult);
    if (results.length === 0) continue;
    newest ??= run;
    const earlier = yield* counterpart(module, results, slice);
    if (earlier !== undefined) return compared(state, module, earlier);
  }
  return newest === undefined
    ? verdict('first', 'not cached: no retained run of this pipeline has a result for the module')
    : verdict('new-item', `not cached: run ${newest.shortId} has no result for this item`, newest);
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

/**
 * Returns a copy of a run with the spec that it was submitted with, or undefined if that has been
 * evicted. The copy does not change between slices, and shares no memoised values with the state.
 */
function* withFullSpec(
  state: CellState,
  run: RunRecord,
  slice: Slice,
): Generator<undefined, RunRecord | undefined> {
  const { summary, source } = run;
  const decoded = summary && source !== null && (yield* state.hooks.decodeSubmit(source, slice));
  const spec = summary ? decoded : run.spec;
  if (spec === undefined || spec === false) return undefined;
  const modules: ModuleRecord[] = [];
  const expansions = new Map(Array.from(run.expansions, ([at, one]) => [at, { ...one }]));
  const copy = { ...run, spec, summary: false, flow: newFlow(spec.modules), modules, expansions };
  for (const module of run.modules) {
    const outcome = module.outcome && { ...module.outcome };
    modules.push({ ...module, run: copy, outcome, valuesDigest: null, inputsHash: '' });
    if (slice.spent(MODULE_STEPS)) yield undefined;
  }
  return copy;
}

/** Returns the succeeded module with the same item or, failing that, a file of the same name. */
function* counterpart(
  module: ModuleRecord,
  earlier: readonly ModuleRecord[],
  slice: Slice,
): Generator<undefined, ModuleRecord | undefined> {
  const source = specOf(module).foreach?.source;
  const name = source !== undefined && isFiles(source) ? itemName(module) : '';
  const item = itemParts(module)[0]?.text;
  let namesake: ModuleRecord | undefined;
  for (const other of earlier) {
    if (slice.spent(MODULE_STEPS)) yield undefined;
    if (itemParts(other)[0]?.text === item) return other;
    if (name !== '' && itemName(other) === name) namesake = other;
  }
  return namesake;
}

function compared(state: CellState, module: ModuleRecord, earlier: ModuleRecord): CacheExplanation {
  const { run } = earlier;
  if (earlier.outcome?.valuesCut === true) {
    const text = `not cached: the result of run ${run.shortId} was evicted, because that run's output values were too large to keep`;
    return verdict('evicted', text, run);
  }
  if (lacksValues(module) || lacksValues(earlier))
    return verdict('unknown', "not cached, but its dependencies' values are no longer kept", run);
  const all = differences(partsOf(state, earlier), partsOf(state, module));
  // The earlier key may have moved to a later run. The same work probably reads the same files.
  const unread =
    state.level < ITEM_KEYS_LEVEL
      ? 0
      : (unreadOfKey(earlier.cacheKey || module.cacheKey) ?? ALL_UNREAD);
  const counting = all.filter(({ unless }) => (unless & unread) === 0);
  const isExact = unreadOfKey(earlier.cacheKey) !== undefined;
  const changes = [
    ...described(counting.length > 0 || isExact ? counting : all, gitNote(run, module.run)),
    ...platformChange(state, module, earlier),
    ...imageChanges(module, earlier),
  ];
  if (changes.length > 0) {
    const count = changes.length === 1 ? '1 change' : `${changes.length} changes`;
    const text = `not cached: ${count} since run ${run.shortId}`;
    return { ...verdict('changed', text, run), changes: changes.slice(0, CACHE_CHANGES_MAX) };
  }
  if (module.startedAt !== 0 && earlier.finishedAt > module.startedAt)
    return verdict('first', `not cached: run ${run.shortId} had not finished the same work`, run);
  if (module.phase !== 'succeeded' && usesImages(specOf(module)))
    return verdict('unknown', `only its images can have changed since run ${run.shortId}`, run);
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

function lacksValues(module: ModuleRecord): boolean {
  return specOf(module).needs.some((need) =>
    producersOf(module.run, need).some(({ outcome }) => outcome?.valuesCut === true),
  );
}

/** Returns the parts by kind and name. An input with several producers has its parts joined. */
function partsOf(state: CellState, module: ModuleRecord): Map<string, CachePart> {
  const parts = new Map<string, CachePart>();
  for (const part of [...sharedParts(state, module), ...itemParts(module)]) {
    const key = `${part.kind} ${part.name}`;
    parts.set(key, { ...part, text: `${parts.get(key)?.text ?? ''}${part.text}` });
  }
  return parts;
}

interface Difference extends CachePart {
  readonly change: 'was added' | 'changed' | 'was removed';
  readonly earlier?: FilesRef | undefined;
}

function differences(before: Map<string, CachePart>, after: Map<string, CachePart>): Difference[] {
  const found: Difference[] = [];
  for (const [key, part] of after) {
    const old = before.get(key);
    if (old === undefined) found.push({ ...part, change: 'was added' });
    else if (old.text !== part.text) found.push({ ...part, change: 'changed', earlier: old.files });
  }
  for (const [key, part] of before)
    if (!after.has(key)) found.push({ ...part, change: 'was removed' });
  // The part for the pipeline file also changes with every other source file.
  const hasSource = found.some(({ kind }) => kind === 'source');
  return found.filter(({ kind }) => kind !== 'pipeline-file' || !hasSource);
}

/** How each kind of part is named to users. */
const subjects: Readonly<Record<CachePart['kind'], (name: string) => string>> = {
  command: () => 'the command or function',
  variable: (name) => `environment variable ${name}`,
  parameter: (name) => `parameter ${name}`,
  source: () => 'source files',
  'pipeline-file': (name) => `source file ${name}`,
  input: (name) => `input ${name}`,
  dependency: (name) => `the result of dependency ${name}`,
  outputs: () => '`outputs`',
  setting: (name) => `\`${name}\``,
  name: (name) => `the name of the ${name}`,
  item: () => "the item's file",
  index: () => "the item's index",
};

/** Why a part counts although the module does not refer to it. */
const whyCounted: Partial<Record<CachePart['kind'], string>> = {
  parameter: ' (the module may have read it from SKEIN_PARAMS_FILE)',
  'pipeline-file': ' (the module may have read it; exclude it from `source` if it is not needed)',
};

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

function described(found: readonly Difference[], commandNote: string): CacheChange[] {
  // The compiler moves the expressions of a command into variables, which users never see.
  const isCommand = ({ kind, name }: Difference): boolean =>
    kind === 'command' || (kind === 'variable' && /^SKEIN_[A-Z]+_\d+$/.test(name));
  const command: CacheChange = {
    kind: 'command',
    name: '',
    text: `${subjects.command('')} changed${commandNote}`,
  };
  const others = found
    .filter((one) => !isCommand(one))
    .map(({ kind, name, change, unless, files, earlier }): CacheChange => {
      const why = unless === 0 ? '' : (whyCounted[kind] ?? '');
      const isTree = files?.kind === 'tree' && earlier?.kind === 'tree';
      const text = `${subjects[kind](name)} ${change}${why}`;
      return { kind, name, text, ...(isTree && { trees: [earlier, files] as const }) };
    });
  return found.some(isCommand) ? [command, ...others] : others;
}

/** Compares the images of the earlier result with those that this run has pinned so far. */
function imageChanges(module: ModuleRecord, earlier: ModuleRecord): CacheChange[] {
  return imagesUsedBy(earlier.run, earlier.template)
    .filter((image) => (pinOf(module.run, image) ?? image).id !== image.id)
    .map(({ name }) => ({ kind: 'setting', name: 'container', text: `image ${name} changed` }));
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
    return session && platformText(state, session.capabilities, { requires: ofItem ?? requires });
  });
  return before === undefined || after === undefined || before === after
    ? []
    : [{ kind: 'platform', name: '', text: `the platform changed from ${before} to ${after}` }];
}
