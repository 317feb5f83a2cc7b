/** Finds the effects that a rerun or a resume may execute, as opposed to those that it reuses. */
import { usesPins } from '../../../core/cell/images/pins.ts';
import { isUnreusable } from '../../../core/cell/rules/foreign-results.ts';
import { orderInSlices } from '../../../core/cell/spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../../../core/cell/spec/types.ts';
import { producersOf } from '../../../core/cell/state/foreach.ts';
import type { ModuleRecord, RunRecord } from '../../../core/cell/state/state.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { ResumedModule } from '../../../records/run.ts';
import { effectsOf, unsettledOf } from './effects.ts';
import type { Effect } from './obstacles.ts';
import { keysOfList, type RunIndex } from './run-index.ts';

const noItems: ReadonlySet<string> = new Set();

/** @param spec The whole spec of `base`. */
export function* effectsOfRerun(
  base: RunRecord,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, Effect[]> {
  const { unfinished, downstream } = yield* unsettledOf(base, slice);
  const mayRun = (position: number): boolean =>
    unfinished.has(position) || downstream.has(position);
  return (yield* effectsOf(spec, new Set(), slice)).filter(mayRun).map((position) => {
    const module = spec.modules[position]!;
    const source = module.foreach?.source;
    const mayChange = source !== undefined && 'module' in source && mayRun(source.module);
    return { module, added: mayChange ? 'any' : noItems };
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
  const reused = new Set<number>();
  /** The effectful modules that fail if they cannot be reused. */
  const guarded = new Set<number>();
  const mayRepeat = spec.resumes!.isRerun === true;
  const bypassed = new Set(spec.repeats?.map(({ module }) => module));
  for (const position of yield* orderInSlices(spec.modules, slice)) {
    const [module, entry] = [spec.modules[position]!, entries.get(position)];
    if (slice.spent(1 + module.needs.length)) yield undefined;
    const earlier = entry && (yield* index.moduleIn(base, module));
    if (entry === undefined || earlier?.index !== entry.earlier || bypassed.has(position)) continue;
    const results = resultsFor(module, entry, earlier, reused);
    if (slice.spent(results?.length ?? 0)) yield undefined;
    if (results?.every(({ phase }) => phase === 'succeeded') !== true) continue;
    if (module.effectful && !mayRepeat) guarded.add(position);
    const hasSameInputs = entry.forced || module.needs.every((need) => reused.has(need));
    const hasSameImages = entry.forced || module.effectful || !usesPins(module);
    const asksAgain = module.wait?.approvers !== undefined;
    if (hasSameInputs && hasSameImages && !asksAgain && results.every(isIntact))
      reused.add(position);
  }
  const effects: Effect[] = [];
  for (const position of positions) {
    if (reused.has(position) || guarded.has(position)) continue;
    const [module, entry] = [spec.modules[position]!, entries.get(position)];
    if (yield* index.isNamed(spec.resumes!, position, module, entry, base)) continue;
    const added = (yield* hasListOf(base, spec, module, reused, index))
      ? noItems
      : yield* listedItems(module, entry, slice);
    effects.push({ module, added });
  }
  return effects;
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
