/**
 * Decides whether a module takes its result from the run that its run resumes. `rules/reuse/resume.ts`
 * finds that result, and rejects it if a dependency has done other work. What the dependencies give
 * the module is then compared by the parts of its cache key.
 */
import type { ImagePin } from '../../../records/image-pin.ts';
import { ALL_CONTEXT_BITS, isIndexUnread, CONTEXT_BITS } from '../cache/context-bits.ts';
import type { CachePart } from '../cache/parts.ts';
import { receivedParts } from '../cache/run-parts.ts';
import { mayUseIndex, cacheScope } from '../cache/scope.ts';
import { earlierResult, entryOf, type EarlierResult } from '../rules/reuse/resume.ts';
import { specOf } from '../state/accessors.ts';
import { itemsOf } from '../state/foreach.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import { namesOfModule } from '../../../upgrade/state/legacy-names.ts';
import type { CellState, Expansion, ModuleRecord, RunRecord } from '../state/state.ts';
import { filesOf } from '../spec/files/files.ts';
import { scriptOf } from '../../../records/actions.ts';
import { hasSameTable } from '../spec/lists/rows.ts';

/** Returns the result that a module could take from the run that its run resumes. */
export function resumedResult(
  state: CellState,
  module: ModuleRecord,
  images?: readonly ImagePin[],
): EarlierResult {
  const entry = entryOf(module);
  if (entry === undefined) return undefined;
  const { run, template } = module;
  const source = earlierResult(
    state,
    module,
    images,
    ({ outcome }) => mayUseIndex(run.spec, template, isIndexUnread(outcome)),
    (earlier, need) => ignoresOtherRows(module, earlier, need),
  );
  if (typeof source !== 'object' || entry.forced || specOf(module).wait !== undefined)
    return source;
  // An effect stands even if its function has looked at how other items ended.
  const unread = specOf(module).effectful ? ALL_CONTEXT_BITS : (source.outcome?.unread ?? 0);
  const counts = ({ unless }: CachePart): boolean => (unless & unread) === 0;
  return changedParts(state, run.modules[template]!, source).some(counts) ? 'unusable' : source;
}

/**
 * Whether a row has the same table as a dependency, and reads nothing of that one's other rows.
 * @param source The earlier result of `row`.
 */
function ignoresOtherRows(row: ModuleRecord, source: ModuleRecord, need: number): boolean {
  const { run, template } = row;
  const [spec, needed] = [specOf(row), run.spec.modules[need]!];
  if (!hasSameTable(spec, needed)) return false;
  const seesOthers =
    cacheScope(run.spec, template).namesNeeds ||
    filesOf(spec).inputs.some((input) => 'module' in input && input.module === need) ||
    (scriptOf(spec.action) === undefined &&
      ((source.outcome?.unread ?? 0) & CONTEXT_BITS.needs) === 0);
  return !seesOthers;
}

/** Memoises the comparison of a module, which all its items share. */
const comparisons = new WeakMap<ModuleRecord, { stamp: string; changed: readonly CachePart[] }>();

function changedParts(
  state: CellState,
  record: ModuleRecord,
  source: ModuleRecord,
): readonly CachePart[] {
  const stamp = `${source.run.revision} ${inputsHashOfModule(state, record)} ${record.run.remade}`;
  const known = comparisons.get(record);
  if (known?.stamp === stamp) return known.changed;
  const before = receivedParts(state, withEarlierNeeds(record, source));
  // One spec describes both sides, so they have the same parts in the same order.
  const changed = receivedParts(state, record).filter(({ text }, at) => text !== before[at]?.text);
  comparisons.set(record, { stamp, changed });
  return changed;
}

/**
 * Returns a copy of a module whose dependencies have the results that those of `source` had. The
 * earlier run cannot be used itself, because it has only the summary of its spec.
 */
function withEarlierNeeds(record: ModuleRecord, source: ModuleRecord): ModuleRecord {
  const { spec } = record.run;
  const before = source.run;
  const earlierNeeds = new Map(
    specOf(source).needs.map((need) => [before.spec.modules[need]!.name, need]),
  );
  // Only the positions of the dependencies and their items are filled.
  const modules: ModuleRecord[] = [];
  const expansions = new Map<number, Expansion>();
  // Without a flow, every dependency would count as a success.
  const flow = { statuses: new Uint8Array(), answers: new Map<number, number>(), ending: null };
  const run: RunRecord = { ...record.run, modules, expansions, flow };
  const place = (old: ModuleRecord, index: number, template: number): void => {
    // Memos are keyed by the outcomes of `foreach` modules, so only those of items can be shared.
    const isShared = old.item !== -1 && old.phase === 'succeeded' && !old.outcome?.valuesCut;
    const outcome = isShared ? old.outcome : old.outcome && { ...old.outcome };
    const valuesDigest = isShared ? old.valuesDigest : null;
    modules[index] = { ...old, run, index, template, outcome, valuesDigest };
  };
  let next = spec.modules.length;
  for (const need of specOf(record).needs) {
    const [earlier] = namesOfModule(spec.modules[need]!).flatMap(
      (name) => earlierNeeds.get(name) ?? [],
    );
    place(before.modules[earlier!]!, need, need);
    const expansion = before.expansions.get(earlier!);
    if (expansion === undefined) continue;
    expansions.set(need, { ...expansion, template: need, first: next });
    for (const item of itemsOf(before, expansion)) place(item, next++, need);
  }
  return { ...record, run };
}
