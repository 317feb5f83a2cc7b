/**
 * Reruns a finished run as a new run with the same spec, optionally reusing the results of
 * succeeded modules.
 */
import { repeatProblem } from '../../../../features/triggers/core/occasions/stand-ins.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { hasStoredFiles } from '../../state/files/copies.ts';
import { isDelivered } from '../../state/files/delivery.ts';
import { storedLength } from '../../state/files/execution-log.ts';
import { assert } from '../../../lib/assert.ts';
import { type LogIndex } from '../../../lib/ids.ts';
import type { Slice } from '../../../lib/slice.ts';
import { wholeBytes } from '../../../lib/patched-bytes.ts';
import { inheritedPins, mixedUsers } from '../../images/pins.ts';
import { specOf } from '../../state/accessors.ts';
import { needsDecision, SUCCESS, countUnmet } from '../../state/conditions.ts';
import { withInheritedDelivery } from '../../streams/marks.ts';
import { isUnreusable } from '../partitions/foreign-results.ts';
import { valuesBytes } from '../summary.ts';
import { appendItems, countItems, itemsOf, producersOf } from '../../state/foreach.ts';
import { orderInSlices } from '../../spec/needs.ts';
import { cachedNote, reused } from '../reuse/reuse.ts';
import { needsEvaluation, newRunInSlices } from '../../state/run-record.ts';
import { checkInSlices, type SpecProblem } from '../../spec/run-spec.ts';
import {
  countOf,
  isRunFinal,
  phaseOrdinal,
  timeAfter,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
  isFinal,
} from '../../state/state.ts';
import type { ModuleSpec, RunSpec } from '../../spec/types.ts';
import { nextWave, restPhase } from '../../state/waves.ts';
import { withAlignedValues } from '../../state/failed-values/rule.ts';
import { spentApprovals } from './approvals.ts';
import { withGuardedEffects } from './effects.ts';
import { withRepeats } from './repeats.ts';
import { hasPackedValues } from '../../state/packs/refs.ts';
import { hasNoteCode } from '../../state/notes/note-codes.ts';
import { initPhase } from '../../state/mutate.ts';
import { unfinishedLists, uploadOf } from '../../state/requests/uploads.ts';
import { withOccasion } from '../../../../features/triggers/core/occasions/results.ts';
import { withCodeOfRerun } from '../../job-code/update.ts';
import { withTrustOfRerun } from '../../secrets/trust.ts';
import { isSkippedOffline } from '../../state/lists/node-lists.ts';
import { ancestorsOfAll } from '../../waits/status.ts';
import { hasRowCondition } from '../../spec/lists/rows.ts';
import { sameRows } from '../../state/lists/matching-items.ts';
import { lackingNeed } from '../../state/lists/same-row.ts';
import { changed } from '../../../../records/level.ts';
import { independentNeeds } from '../../spec/lists/independent-rows.ts';
import { repairedProblem, unlessRepaired, withRepairs } from '../../state/requests/repairs.ts';
import { withContinuedKeys, withOwnKeys } from './continued-keys.ts';
import { numberOfEntry } from '../../state/lineage/run-numbers.ts';
import { DURATION_MS_MAX } from '../../../../records/limits.ts';
import type { Wait } from '../../../../records/automation/wait.ts';
import { isDelay, waitOf, waitsOf } from '../../waits/status.ts';

type Rerun = CommandOf<'rerun'>;

/** Considering one module's result for reuse costs this many `Slice` steps. */
const MODULE_STEPS = 20;

/**
 * Builds the record of a rerun without changing the state.
 * @param asked The positions of approvals that must be given again.
 */
export function* prepareRerun(
  state: CellState,
  index: LogIndex,
  command: Rerun,
  slice: Slice,
  asked: ReadonlySet<number> = new Set(),
): Generator<undefined, RunRecord | SpecProblem> {
  assert(state.cellId !== '', 'the cell must be initialised before a rerun');
  const before = state.runs.get(command.run);
  if (before === undefined)
    return { code: 'RUN_NOT_FOUND', message: `run ${command.run} does not exist` };
  if (!isRunFinal(before.phase))
    return {
      code: 'RUN_LIVE',
      message: `run ${before.shortId} has not finished yet; only finished runs can be rerun`,
    };
  const repaired = command.skipRepaired === true ? repairedProblem(state, before) : undefined;
  if (repaired !== undefined) return repaired;
  const unrepeatable = repeatProblem(before);
  if (unrepeatable !== undefined) return unrepeatable;
  if (
    uploadOf(state, before.requestKey)?.windows !== undefined &&
    unfinishedLists(state, before).length > 0
  )
    return {
      code: 'RUN_SPEC_GONE',
      message: `run ${before.shortId} did not fit on the nodes, so they have not kept its input files; run \`skein exec --resume\` in the directory in which it was started`,
    };
  if (unfinishedLists(state, before).length > 0)
    return {
      code: 'PARAM_INVALID',
      message: `some files of run ${before.shortId} were never uploaded; repeat its command with \`--resume ${before.shortId}\``,
    };
  const spec =
    before.source === null
      ? undefined
      : yield* state.hooks.decodeSubmit(wholeBytes(before.source), slice);
  if (spec === undefined)
    return {
      code: 'RUN_SPEC_GONE',
      message: `the spec of run ${before.shortId} is no longer stored; submit its pipeline again`,
    };
  const checked = yield* checkInSlices(spec, slice);
  if ('code' in checked) return checked;
  const repeated = withOccasion(
    state,
    withRepairs(
      state,
      specOfRerun(withOwnKeys(spec), before, command),
      unlessRepaired(state, before),
    ),
    before,
  );
  const run: Writable<RunRecord> = yield* newRunInSlices(
    {
      home: { cell: state.cellId, number: numberOfEntry(state, index, command) },
      number: numberOfEntry(state, index, command),
      spec: withAlignedValues(
        state.level,
        withCodeOfRerun(state, withTrustOfRerun(state, repeated, before), before),
      ),
      requestKey: command.requestKey,
      at: timeAfter(state, command.now),
      revision: index,
    },
    checked,
    slice,
  );
  run.rerunOf = before.number;
  run.rerunOfId = before.runId;
  const again = new Set(command.modules);
  if (!command.failedOnly && again.size === 0) {
    run.spec = withRepeats(run, before, again);
    return run;
  }
  const unknown = [...again].find((position) => before.modules[position] === undefined);
  if (unknown !== undefined)
    return { code: 'MODULE_NOT_FOUND', message: `run ${before.shortId} has no module ${unknown}` };
  // The leader loads the values when it gets this reply, and proposes the rerun again.
  if (hasPackedValues(before))
    return {
      code: 'BLOB_NOT_FOUND',
      message: `cannot read the output values of run ${before.shortId}`,
    };
  yield* takeOver(state, run, { before, again, asked, mixed: mixedUsers(before) }, slice);
  if (before.images.length > 0) {
    const kept = run.modules.filter(({ phase }) => phase === 'succeeded');
    run.images = inheritedPins(before, new Set(kept.map(({ template }) => template)));
  }
  const isDone =
    run.flow !== null &&
    before.phase === 'succeeded' &&
    countOf(before, 'failed') === 0 &&
    !before.modules.some(isSkippedOffline);
  if (countOf(run, 'succeeded') === run.modules.length || (isDone && again.size === 0))
    return {
      code: 'RUN_SUCCEEDED',
      message: `run ${before.shortId} has no failed modules to rerun`,
    };
  const spent = yield* spentApprovals(state, run, before, slice);
  // Without these approvals, the results behind them cannot be taken over either.
  if (spent.length > 0)
    return yield* prepareRerun(state, index, command, slice, new Set([...asked, ...spent]));
  run.spec = withRepeats(run, before, again);
  // A new cached result must not build on work from before the request.
  for (const module of run.modules as readonly Writable<ModuleRecord>[]) {
    if (module.checkpoint === null || specOf(module).cache !== true) continue;
    const isNamed = again.has(module.template) || again.has(oldOf(before, module)!.index);
    if (isNamed || command.noCache === true) module.checkpoint = null;
  }
  const guarded = yield* withGuardedEffects(run, before, again, slice);
  if ('code' in guarded) return guarded;
  const named = Array.from(again, (position) => before.modules[position]!);
  const repair = { requestKey: command.requestKey, before, earlierSpec: spec, named };
  run.spec = yield* withContinuedKeys(state, guarded, repair, slice);
  return run;
}

/**
 * A rerun of a resumed run takes results only from that run, so it keeps no more of `resumes` than
 * the record of which results are out of date.
 */
function specOfRerun(spec: RunSpec, before: RunRecord, command: Rerun): RunSpec {
  const {
    resumes,
    noCache: _noCache,
    repeats: _repeats,
    readerNode: _readerNode,
    isReaderLocal: _isReaderLocal,
    oneCopy: _oneCopy,
    watched: _watched,
    delivers: _delivers,
    debounce: _debounce,
    ...same
  } = spec;
  const rest = {
    ...same,
    modules: changed(spec.modules, (module) =>
      withDelay(
        module,
        command.keepsDueTime === true ? dueTimeAhead(before, command.now) : undefined,
      ),
    ),
    ...(command.keepFailed === true && { keepFailed: true }),
    ...(command.noCache === true && { noCache: true }),
  };
  if (resumes?.stale === undefined || (!command.failedOnly && command.modules.length === 0))
    return rest;
  const wasReused = (position: number): boolean =>
    position < spec.modules.length &&
    producersOf(before, position).some(({ reusedFrom }) => reusedFrom !== 0);
  const { oldSource, oldParams, params } = resumes.stale;
  const ignored = (resumes.stale.ignored ?? [])
    .map((part) => ({ ...part, modules: [...new Set(part.modules)].filter(wasReused) }))
    .filter(({ modules }) => modules.length > 0);
  const stale = {
    oldSource: [...new Set(oldSource)].filter(wasReused),
    oldParams: [...new Set(oldParams)].filter(wasReused),
    params,
    ...(ignored.length > 0 && { ignored }),
  };
  return { ...rest, resumes: { run: resumes.run, modules: [], stale } };
}

/** Returns what remains of the delay of a job that ended before it was due. */
function dueTimeAhead(before: RunRecord, now: number): Delay | undefined {
  const module = waitsOf(before).find(isDelay);
  if (module === undefined || module.phase === 'succeeded') return undefined;
  const { dueAt, durationMs } = waitOf(module)!;
  const remainingMs = Math.ceil(before.submittedAt + durationMs - now);
  // The wall clock decides if there is a due time, so log time must not remove the delay.
  if (dueAt !== undefined) return { durationMs: Math.max(1, remainingMs), dueAt };
  return remainingMs > 0 ? { durationMs: remainingMs } : undefined;
}

type Delay = Pick<Wait, 'durationMs' | 'dueAt'>;

/** Without a delay the module stays, because a rerun pairs its modules with the earlier ones by position. */
function withDelay(module: ModuleSpec, delay: Delay = { durationMs: 0 }): ModuleSpec {
  const { wait } = module;
  if (wait?.isDelay !== true) return module;
  const { dueAt: _dueAt, ...rest } = wait;
  // A module's expected duration has a lower maximum than a delay.
  const durationMs = Math.min(delay.durationMs, DURATION_MS_MAX);
  return { ...module, durationMs, wait: { ...rest, ...delay } };
}

interface Earlier {
  readonly before: RunRecord;
  /**
   * The positions of modules and items in the previous run that must run again even if they
   * succeeded.
   */
  readonly again: ReadonlySet<number>;
  /** The positions of approvals that must be given again. */
  readonly asked: ReadonlySet<number>;
  /** The positions of modules whose results may come from either of two images of one name. */
  readonly mixed: ReadonlySet<number>;
}

/**
 * Reuses every succeeded result that is still complete and depends only on other reused results.
 * The new records are not part of the state yet, so they are written directly instead of through
 * `mutate.ts`.
 */
function* takeOver(
  state: CellState,
  run: Writable<RunRecord>,
  earlier: Earlier,
  slice: Slice,
): Generator<undefined, void> {
  const { before, again, asked, mixed } = earlier;
  const taken = new Uint8Array(run.modules.length);
  const order = yield* orderInSlices(run.spec.modules, slice, run);
  // Named approvers have agreed to one execution of the modules behind them, not to a repetition.
  const ahead = run.spec.modules.some(({ wait }) => wait?.approvers)
    ? ancestorsOfAll(repeatedModules(run, earlier, order))
    : undefined;
  for (const index of order) {
    const source = before.modules[index]!;
    const own = run.spec.modules[index]!;
    const { needs } = own;
    const hasAllNeeds = needs.every((need) => taken[need] === 1);
    const byRow = independentNeeds(run.spec, index).filter((need) => run.expansions.has(need));
    const standing =
      !again.has(index) &&
      !asked.has(index) &&
      own.publishes === undefined &&
      !(own.wait?.approvers !== undefined && ahead?.has(index) === true) &&
      (own.effectful || !mixed.has(index)) &&
      needs.every((need) => taken[need] === 1 || byRow.includes(need)) &&
      holdsAgain(own, before);
    const items = standing ? yield* takeItems(state, run, earlier, index, slice) : 0;
    if (standing && hasAllNeeds && isWhole(source, own) && items === 'all') {
      taken[index] = 1;
      take(state, run, run.modules[index]!, source);
    }
    if (slice.spent(MODULE_STEPS + needs.length)) yield undefined;
  }
  if (run.waves !== null) nextWave(run.waves);
  for (const { template } of run.expansions.values())
    if (taken[template] === 0) initPhase(run.modules[template]!, 'expanded');
  for (const module of run.modules) {
    if (specOf(module).independentRows !== undefined)
      (module as Writable<ModuleRecord>).waitingOn = countUnmet(module);
    if (module.phase === 'succeeded' || module.phase === 'skipped') continue;
    (module as Writable<ModuleRecord>).checkpoint = oldOf(before, module)?.checkpoint ?? null;
    const looked = module.item === -1 && needsEvaluation(specOf(module));
    if (module.phase === 'expanded') (module as Writable<ModuleRecord>).startedAt = run.submittedAt;
    else initPhase(module, looked ? 'waiting' : restPhase(module));
    if (slice.spent(1)) yield undefined;
  }
}

/**
 * Returns the modules of a rerun that are named wholly or in part, and everything downstream.
 * @param order The positions of the modules, with dependencies first.
 */
function repeatedModules(
  { spec, modules }: RunRecord,
  { before, again }: Earlier,
  order: Iterable<number>,
): ModuleRecord[] {
  const found = new Set(Array.from(again, (position) => before.modules[position]!.template));
  for (const at of order) {
    const { needs, publishes } = spec.modules[at]!;
    // A publisher also depends on unrelated modules that have the same destination.
    if (publishes === undefined && needs.some((need) => found.has(need))) found.add(at);
  }
  return Array.from(found, (at) => modules[at]!);
}

/** Returns the corresponding module of the previous run. */
function oldOf(
  before: RunRecord,
  { index, template, item }: ModuleRecord,
): ModuleRecord | undefined {
  return item === -1
    ? before.modules[index]
    : before.modules[(before.expansions.get(template)?.first ?? 0) + item];
}

/**
 * Whether a module's condition is certain to let it run in the rerun too. It is not certain if the
 * condition is false when all dependencies succeed, or if the leader evaluated it and the previous
 * run was cancelled.
 */
function holdsAgain({ condition }: ModuleSpec, before: RunRecord): boolean {
  if (condition === undefined || condition.under === SUCCESS) return true;
  return (condition.under & SUCCESS) !== 0 && !(condition.open && before.phase === 'cancelled');
}

/**
 * Whether a result is complete enough to reuse. A module whose files are known to be lost runs
 * again, unless it is effectful.
 */
function isWhole(module: ModuleRecord, { effectful }: ModuleSpec): boolean {
  const { phase, outcome, holders } = module;
  // An item with outdated inputs may belong to a different list, so it runs again even if it is
  // effectful.
  const mayRepeat = !effectful || module.item !== -1;
  if (mayRepeat && isUnreusable(module)) return false;
  if (phase !== 'succeeded' || outcome === null || outcome.valuesCut === true) return false;
  return outcome.files === undefined || holders.length > 0 || effectful || isDelivered(module);
}

/**
 * Reuses the succeeded items of a `foreach` module. Its dependencies were reused, so the list is
 * the same, unless it was rebuilt after the items had started.
 * @returns `all` if no item has to run again, or the module had none.
 */
function* takeItems(
  state: CellState,
  run: Writable<RunRecord>,
  { before, again }: Earlier,
  template: number,
  slice: Slice,
): Generator<undefined, 'all' | 'some'> {
  const old = before.expansions.get(template);
  if (old === undefined) return 'all';
  // A list of nodes is kept, unless the module ran on none of them.
  const isStale =
    old.nodes === undefined
      ? countItems(run, run.spec.modules[template]!) !== old.count
      : itemsOf(before, old).every(({ phase }) => phase === 'skipped');
  if (isStale) return 'some';
  const expansion = appendItems(run, run.modules[template]!, old.count, old.nodes);
  if (old.leftOut !== undefined) expansion.leftOut = old.leftOut;
  run.counts[phaseOrdinal.ready]! += old.count;
  // Copy the condition's result from the previous run. The dependencies are the same, so the
  // result is too. After a merge, however, a row may have been cancelled before it had a result.
  const { condition } = run.spec.modules[template]!;
  const isAnswered = needsDecision(condition);
  const openStages = independentNeeds(run.spec, template).filter(
    (need) => run.modules[need]!.phase !== 'succeeded',
  );
  const asksAgain =
    hasRowCondition(run.spec, template) &&
    (openStages.length > 0 || itemsOf(before, old).some(({ phase }) => phase === 'cancelled'));
  if (isAnswered && !asksAgain) run.flow!.answers.set(template, condition.under);
  for (let item = 0; item < old.count; item++) {
    if (slice.spent(MODULE_STEPS)) yield undefined;
    const source = before.modules[old.first + item]!;
    const module = run.modules[expansion.first + item]!;
    // The result of an independent row stands unless one of its own earlier rows runs again.
    if (openStages.some((need) => sameRows(module, need).some(({ phase }) => !isFinal(phase))))
      continue;
    const isLeftOut =
      (isAnswered && hasNoteCode(source, 'conditionFalse')) || lackingNeed(module) !== undefined;
    if (source.phase === 'skipped' && (isLeftOut || hasNoteCode(source, 'nodeUnmatched'))) {
      initPhase(module, 'skipped');
      Object.assign(module, {
        finishedAt: run.submittedAt,
        note: source.note,
        noteCodes: source.noteCodes,
      });
      expansion.open--;
      continue;
    }
    if (again.has(source.index) || !isWhole(source, run.spec.modules[template]!)) continue;
    take(state, run, run.modules[expansion.first + item]!, source);
    expansion.open--;
  }
  return expansion.open === 0 ? 'all' : 'some';
}

function take(
  state: CellState,
  run: Writable<RunRecord>,
  module: ModuleRecord,
  source: ModuleRecord,
): void {
  const outcome = source.outcome && withInheritedDelivery(module, source.outcome, source.outcome);
  if (outcome?.delivery !== undefined) run.streams = true;
  initPhase(module, 'succeeded');
  Object.assign(module, {
    // The items of a `foreach` module are memoised by its outcome, so two runs must not share one.
    outcome: outcome !== null && run.expansions.has(module.index) ? { ...outcome } : outcome,
    finishedAt: run.submittedAt,
    note: cachedNote(state, source),
    valuesDigest: module.item === -1 ? null : source.valuesDigest,
    ...reused(source, run.submittedAt),
  });
  run.valuesBytes += valuesBytes(outcome);
  run.tailsLength += storedLength(outcome);
  // An effectful module never runs again, so there is no need to confirm that its files still
  // exist.
  if (hasStoredFiles(outcome) && !isDelivered(module) && !specOf(module).effectful)
    run.unconfirmed.add(module.index);
  if (module.item !== -1) return;
  if (run.flow !== null) run.flow.statuses[module.index] = SUCCESS;
  if (run.waves !== null) run.waves.open[run.waves.of[module.index]!]!--;
  const { childStart, childList, modules } = run;
  for (let c = childStart[module.index]!; c < childStart[module.index + 1]!; c++)
    (modules[childList[c]!] as Writable<ModuleRecord>).waitingOn--;
}
