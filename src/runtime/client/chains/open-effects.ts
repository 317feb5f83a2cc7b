/** Finds the effects that a rerun or a resume may execute, as opposed to those that it reuses. */
import { usesPins } from '../../../core/cell/images/pins.ts';
import { isUnreusable } from '../../../core/cell/rules/partitions/foreign-results.ts';
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { ResumedModule } from '../../../records/run.ts';
import { successesBehindFailures, type Protected } from './behind-failures.ts';
import { effectsOf, isApproval, isCleanup, unsettledOf, withDependents } from './effects.ts';
import type { Effect } from './obstacles.ts';
import { keysOfList, type RunIndex } from './run-index.ts';

const noItems: ReadonlySet<string> = new Set();

/** @param spec The whole spec of `base`. */
export function* effectsOfRerun(
  base: RunRecord,
  spec: RunSpec,
  which: Protected,
  slice: Slice,
): Generator<undefined, Effect[]> {
  const { unfinished, downstream } = yield* unsettledOf(base, slice);
  const mayRun = (position: number): boolean =>
    unfinished.has(position) || downstream.has(position);
  const unkept = yield* successesBehindFailures(base, spec, which, slice);
  return (yield* effectsOf(spec, new Set(), slice)).filter(mayRun).map((position) => {
    const module = spec.modules[position]!;
    const source = module.foreach?.source;
    const mayChange = source !== undefined && 'module' in source && mayRun(source.module);
    return { module, added: mayChange ? 'any' : noItems, unkept: unkept.get(position) };
  });
}

/** @param positions The effects of `spec`, which resumes `base`. */
export function* effectsOfResume(
  base: RunRecord,
  spec: RunSpec,
  positions: readonly number[],
  index: RunIndex,
  slice: Slice,
): Generator<undefined, Effect[]> {
  const entries = new Map(spec.resumes!.modules.map((entry) => [entry.module, entry]));
  const { reused, kept, settled, changed } = yield* predictReuse(base, spec, entries, index, slice);
  // An answer is reused only if nothing before it runs again.
  const approvedAgain = yield* withDependents(
    spec,
    (module, at) => isApproval(module) && changed.has(at),
    slice,
  );
  const effects: Effect[] = [];
  for (const position of positions) {
    if (settled.has(position)) continue;
    const [module, entry] = [spec.modules[position]!, entries.get(position)];
    if (yield* index.isNamed(spec.resumes!, position, module, entry, base)) continue;
    const added = (yield* hasListOf(base, spec, module, reused, index))
      ? noItems
      : yield* listedItems(module, entry, slice);
    const isSafe =
      kept.has(position) || isCleanup(module) || (approvedAgain.has(position) && !module.effectful);
    const unkept = isSafe ? undefined : yield* listedSuccess(base, module, index, slice);
    effects.push({ module, added, unkept });
  }
  return effects;
}

/** What is certain about the modules of a resume, by position. */
interface Reuse {
  /** The modules that take over all their results. */
  readonly reused: Set<number>;
  /** The modules that repeat none of their successes, unless an image has changed or files are lost. */
  readonly kept: Set<number>;
  /** The modules that execute nothing. An effectful one fails if it cannot be reused. */
  readonly settled: Set<number>;
  /** The modules that do not take over all their results, and everything downstream of those. */
  readonly changed: Set<number>;
}

function* predictReuse(
  base: RunRecord,
  spec: RunSpec,
  entries: ReadonlyMap<number, ResumedModule>,
  index: RunIndex,
  slice: Slice,
): Generator<undefined, Reuse> {
  const reuse: Reuse = {
    reused: new Set(),
    kept: new Set(),
    settled: new Set(),
    changed: new Set(),
  };
  const { reused, kept, settled, changed } = reuse;
  const bypassed = new Set(spec.repeats?.map(({ module }) => module));
  for (const position of yield* orderInSlices(spec.modules, slice)) {
    const [module, entry] = [spec.modules[position]!, entries.get(position)];
    const earlier = yield* index.moduleIn(base, module);
    const producers = earlier === undefined ? [] : producersOf(base, earlier.index);
    if (slice.spent(1 + module.needs.length + producers.length)) yield undefined;
    const followsChange = module.needs.some((need) => changed.has(need));
    if (followsChange) changed.add(position);
    const asksAgain = module.wait?.approvers !== undefined;
    if (
      entry === undefined ||
      earlier?.index !== entry.earlier ||
      bypassed.has(position) ||
      asksAgain
    ) {
      const maySkip = module.condition !== undefined && earlier?.phase === 'skipped';
      if (!maySkip) changed.add(position);
      continue;
    }
    const hasNewItems = module.condition === undefined && entry.items?.includes(0) === true;
    if (hasNewItems || producers.some(({ phase }) => phase === 'failed')) changed.add(position);
    const isGuarded = module.effectful && spec.resumes!.isRerun !== true;
    const hasSameInputs = entry.forced || module.needs.every((need) => reused.has(need));
    const hasSameImages = entry.forced || module.effectful || !usesPins(module);
    if (isGuarded || hasSameInputs || !followsChange) kept.add(position);
    const results = resultsFor(module, entry, earlier, reused);
    if (results?.every(({ phase }) => phase === 'succeeded') !== true) continue;
    if (hasSameInputs && hasSameImages && results.every(isIntact)) reused.add(position);
    if (isGuarded || reused.has(position)) settled.add(position);
  }
  return reuse;
}

/** Returns a success of `base` that is the module itself, or may be one of its items. */
function* listedSuccess(
  base: RunRecord,
  module: ModuleSpec,
  index: RunIndex,
  slice: Slice,
): Generator<undefined, ModuleRecord | undefined> {
  const listed = yield* listedItems(module, undefined, slice);
  for (const success of yield* index.successesIn(base, module))
    if (yield* index.mayBeAmong(success, listed)) return success;
  return undefined;
}

/** Returns the items of a list that `entry` does not reuse. A computed list may have any. */
export function* listedItems(
  module: ModuleSpec,
  entry: ResumedModule | undefined,
  slice: Slice,
): Generator<undefined, Effect['added']> {
  const keys = yield* keysOfList(module, slice);
  if (keys === undefined) return 'any';
  const added = new Set<string>();
  for (const [at, key] of keys.entries()) {
    if (slice.spent(1)) yield undefined;
    if ((entry?.items?.[at] ?? 0) !== 0) continue;
    if (key === undefined) return 'any';
    added.add(key);
  }
  return added;
}

/** Returns the earlier records for a module and all its items, or undefined if it may have others. */
function resultsFor(
  { foreach }: ModuleSpec,
  { items }: ResumedModule,
  { run, index }: ModuleRecord,
  reused: ReadonlySet<number>,
): readonly ModuleRecord[] | undefined {
  if (run.expansions.has(index) !== (foreach !== undefined)) return undefined;
  const producers = producersOf(run, index);
  if (foreach === undefined) return producers;
  const { source } = foreach;
  if ('module' in source) return reused.has(source.module) ? producers : undefined;
  const results = items?.flatMap((item) => producers[item - 1] ?? []);
  return results?.length === items?.length ? results : undefined;
}

function isIntact(result: ModuleRecord): boolean {
  const { outcome, holders } = result;
  if (outcome === null || outcome.valuesCut === true || isUnreusable(result)) return false;
  return outcome.files === undefined || holders.length > 0;
}

/** Whether a module iterates over the same computed list as it did in `base`. */
function* hasListOf(
  base: RunRecord,
  spec: RunSpec,
  module: ModuleSpec,
  reused: ReadonlySet<number>,
  index: RunIndex,
): Generator<undefined, boolean> {
  const source = module.foreach?.source;
  if (source === undefined || !('module' in source) || !reused.has(source.module)) return false;
  const template = yield* index.moduleIn(base, module);
  if (template === undefined || !base.expansions.has(template.index)) return false;
  const earlier = (yield* index.specOf(base)).modules[template.index]!.foreach?.source;
  if (earlier === undefined || !('module' in earlier)) return false;
  const producer = yield* index.moduleIn(base, spec.modules[source.module]!);
  return earlier.module === producer?.index && earlier.output === source.output;
}
