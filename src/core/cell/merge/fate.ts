/**
 * Weighs two records of one run against each other. Nothing here changes a record, and the rules for
 * the run's fate apply to both in the same way. See src/core/cell/merge/DESIGN.md.
 */
import { mutant } from '../../lib/mutants.ts';
import { isMixed } from '../images/pins.ts';
import { fullSpecOf } from '../rules/reopen.ts';
import { cancelledFor, isRejected, specOf } from '../state/accessors.ts';
import { isValidSuccess } from '../rules/partitions/foreign-results.ts';
import { supports } from '../spec/level.ts';
import { topologicalOrder } from '../spec/needs.ts';
import type { ModuleSpec, RunSpec } from '../spec/types.ts';
import { FAILURE, isExcused, isFault, SUCCESS } from '../state/conditions.ts';
import { producersOf } from '../state/foreach.ts';
import { isReplacedByRerun } from '../rules/requests/reruns.ts';
import {
  isFinal,
  type CancelCode,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import { ancestorsOfAll, waitsOf } from '../waits/status.ts';
import { outlives } from './executions.ts';
import { counterpart, hasBegun, isInProgress, lastFence, sameResults } from './pairs.ts';
import { hasUsedOwnResult, type EffectFilter } from './used-results.ts';
import { isUnreached } from '../state/lists/node-lists.ts';
import { hasNoteCode } from '../state/notes/note-codes.ts';
import {
  dependenciesOfAll,
  dependsOnAny,
  hasSeparateRows,
  unitOf,
} from '../state/lists/dependencies.ts';

export interface Fate {
  /** The record that is kept. */
  readonly base: RunRecord;
  readonly other: RunRecord;
  readonly spec: RunSpec;
  readonly hasFullSpec: boolean;
  /** If the base has to continue, the positions of its modules whose failures are taken back. */
  readonly reopened: ReadonlySet<number> | undefined;
  /** The positions of the modules in the other record whose failures do not count. */
  readonly overruled: ReadonlySet<number>;
  readonly spared: readonly number[];
  readonly cancel: { reason: string; code: CancelCode; cleansUp: boolean } | undefined;
}

/** Decides how two records merge. `own` is the base only where either would give the same fate. */
export function fateOf(state: CellState, own: RunRecord, foreign: RunRecord): Fate {
  const runs = [own, foreign];
  const isOver = runs.every(({ summary, phase }) => summary && phase !== 'failed');
  const full = isOver ? undefined : (fullSpecOf(state, own) ?? fullSpecOf(state, foreign));
  const spec = full ?? own.spec;
  const isCancelIgnored = (one: RunRecord): boolean =>
    one.cancelCode === 'duplicate' ||
    (one.cancelCode === 'debounced' && runs.some((copy) => copy.cancelCode !== 'debounced'));
  const cancelled = runs.find((one) => !isCancelIgnored(one) && cancelledFor(one) !== undefined);
  const isRerun =
    runs.every((one) => isReplacedByRerun(state, one)) &&
    !mutant(state.hooks, 'rerun-original-reopened');
  const [ours, theirs] = [weigh(state, own, foreign, spec), weigh(state, foreign, own, spec)];
  // Replacing this cell's record stops its executions, and an effect cannot be started again.
  const isActing =
    own.modules.some((module) => module.session !== 0 && specOf(module).effectful) &&
    !mutant(state.hooks, 'effect-stopped-for-result');
  const keepsUsedResult = (one: Verdict, rival: Verdict, counts?: EffectFilter): boolean =>
    (one.run === own || !isActing) &&
    !mutant(state.hooks, 'used-result-dropped') &&
    hasUsedOwnResult(one.run, rival.run, spec, counts);
  const merits = (one: Verdict, rival: Verdict): boolean[] => [
    waitsOf(one.run).some((module) => isRejected(module) && hasNoPlace(module, rival.run)),
    one.run.phase === 'succeeded',
    !isCancelIgnored(one.run),
    cancelled === undefined && isRerun && one.run.summary,
    cancelled === undefined && one.prevails && !rival.fails,
    // A list or a condition that could not be evaluated would fail again with the same inputs.
    cancelled === undefined &&
      !mutant(state.hooks, 'unevaluable-inputs-kept') &&
      !one.run.modules.some((module) => one.overruled.has(module.index) && isUnevaluable(module)),
    cancelled === undefined && !isAborted(one.run) && keepsUsedResult(one, rival),
    // If effects in both records have used differing results, one that waits to run again yields.
    cancelled === undefined &&
      supports(state.level, 'waitingEffectsYield') &&
      !isAborted(one.run) &&
      keepsUsedResult(one, rival, hasBegun),
    cancelled === undefined
      ? !one.run.summary && rival.continues && !rival.run.modules.some(isInProgress)
      : one.run.flow !== null &&
        rival.run.summary &&
        (rival.run.phase === 'failed' || hasGoneFurther(one.run, rival.run)),
    // A cancelled run repeats nothing, so only the further of two results can still complete it.
    cancelled !== undefined &&
      rival.run.flow === null &&
      !mutant(state.hooks, 'further-result-dropped') &&
      leadOf(one.run, rival.run, spec) > leadOf(rival.run, one.run, spec),
    cancelled !== undefined && keepsUsedResult(one, rival),
  ];
  const [ourMerits, theirMerits] = [merits(ours, theirs), merits(theirs, ours)];
  const isTheirs = theirMerits.find((merit, at) => merit !== ourMerits[at]) === true;
  const [base, other] = isTheirs ? [theirs, ours] : [ours, theirs];
  const continues = base.continues && full !== undefined && cancelled === undefined && !isRerun;
  return {
    base: base.run,
    other: other.run,
    spec,
    hasFullSpec: full !== undefined && !mutant(state.hooks, 'foreign-spec-dropped'),
    reopened: continues && base.run.phase !== 'cancelled' ? base.overruled : undefined,
    overruled: other.overruled,
    spared: [...new Set([...base.run.spared, ...sparedBy(other.run, base.run, spec)])],
    cancel: cancelled && {
      reason: cancelledFor(cancelled)!,
      code: cancelled.cancelCode,
      cleansUp: !cancelled.summary || hasGoneFurther(base.run, cancelled),
    },
  };
}

/** What remains of a record's failures, given the executions in another record. */
interface Verdict {
  readonly run: RunRecord;
  readonly overruled: ReadonlySet<number>;
  /** Whether the record has more work to do than it knew. */
  readonly continues: boolean;
  readonly fails: boolean;
  /** Whether a failure stands that the other record could not take. */
  readonly prevails: boolean;
}

function weigh({ hooks }: CellState, run: RunRecord, other: RunRecord, spec: RunSpec): Verdict {
  const effects = run.modules.filter(
    (one) => spec.modules[one.template]!.effectful && lastFence(one) !== 0,
  );
  const cleanUps = effects.filter(({ template }) => followsFailure(spec.modules[template]!));
  const started = new Set(effects);
  const actedOn = dependenciesOfAll(run, spec, (module) => started.has(module));
  const cleanedUp = ancestorsOfAll(cleanUps);
  const spared = new Set(sparedBy(other, run, spec));
  // A module that fails although its record has spared it has had its second chance.
  for (const at of run.spared) spared.delete(at);
  const [overruled, behind] = [new Set<number>(), new Set<number>()];
  const standing: ModuleRecord[] = [];
  for (const position of topologicalOrder(spec.modules)) {
    const { effectful, foreach } = spec.modules[position]!;
    const template = run.modules[position]!;
    const isBehind = dependsOnAny(run, spec, position, (at) => behind.has(at) || overruled.has(at));
    const rows = hasSeparateRows(run, spec, position) ? producersOf(run, position) : [];
    for (const { index } of [template, ...rows].filter(isBehind)) behind.add(index);
    const failed = producersOf(run, position).filter(({ phase }) => phase === 'failed');
    for (const module of failed.length === 0 && template.phase === 'failed' ? [template] : failed) {
      const theirs = counterpart(module, other);
      const isActedOn =
        (isExcused(module) ? actedOn.has(unitOf(module, spec)) : cleanedUp.has(position)) &&
        !mutant(hooks, 'cleaned-up-failure-overruled');
      const isSealed = isRejected(module) || isActedOn || mutant(hooks, 'one-failure-ends-run');
      const isRepeatable = !effectful || (foreach !== undefined && !run.expansions.has(position));
      const isMoot =
        (isRepeatable &&
          (isBehind(module) || spared.has(position) || theirs?.phase === 'expanded')) ||
        (isUnreached(module) && mayReach(module, other)) ||
        (isUnsent(module) && theirs !== undefined && !isFinal(theirs.phase));
      if (!isSealed && (isMoot || (theirs !== undefined && outlives(theirs, module))))
        overruled.add(module.index).add(position);
      else if (isFault(module)) standing.push(module);
    }
  }
  const abortStands =
    isAborted(run) && cleanUps.some((one) => lastFence(one) !== lastFence(counterpart(one, other)));
  const isAbortMoot =
    !abortStands &&
    !other.summary &&
    !isAborted(other) &&
    !run.images.some((image) => isMixed(run, image));
  return {
    run,
    overruled,
    continues: isAborted(run) ? isAbortMoot : overruled.size > 0 && run.phase !== 'succeeded',
    fails: abortStands || standing.length > 0,
    prevails: abortStands || standing.some((module) => hasNoPlace(module, other)),
  };
}

/** Whether a module failed without running, because its side did not hear of its files' upload. */
function isUnsent({ outcome, acceptedFence }: ModuleRecord): boolean {
  return outcome?.error?.code === 'MODULE_INPUT' && acceptedFence === 0;
}

/**
 * Whether the other side may have the nodes that a module failed for, or knows that they do not
 * match. The merged cell then decides again.
 */
function mayReach(module: ModuleRecord, other: RunRecord): boolean {
  const theirs = counterpart(module, other);
  if (theirs !== undefined) return !isFinal(theirs.phase) || hasNoteCode(theirs, 'nodeUnmatched');
  return other.expansions.has(module.template) || !isFinal(other.modules[module.template]!.phase);
}

function isUnevaluable({ run, index, outcome }: ModuleRecord): boolean {
  const code = outcome?.error?.code;
  return code === 'MODULE_CONDITION' || (code === 'MODULE_FOREACH' && !run.expansions.has(index));
}

/** Whether a module has ended in the other record, or has another list or condition there. */
function hasNoPlace(module: ModuleRecord, other: RunRecord): boolean {
  const { run, template } = module;
  const differs = (at: number): boolean =>
    isFinal(other.modules[at]!.phase) && !sameResults(run, other, at);
  if (isUnevaluable(module) && specOf(module).needs.some(differs)) return true;
  const theirs = other.expansions.has(template)
    ? counterpart(module, other)
    : other.modules[template];
  return theirs === undefined || isFinal(theirs.phase);
}

function followsFailure({ condition, after }: ModuleSpec): boolean {
  return ((condition?.under ?? 0) & FAILURE) !== 0 || after !== undefined;
}

/** Whether a run was failed as a whole, for example over lost files, and not by a module. */
function isAborted({ phase, flow, modules }: RunRecord): boolean {
  return phase === 'failed' ? !modules.some(isFault) : flow?.ending?.phase === 'failed';
}

/** Returns the positions of the modules that were skipped by a condition, and not for a failure. */
function skippedByCondition(run: RunRecord, { modules }: RunSpec): Set<number> {
  const [troubled, skipped] = [new Set<number>(), new Set<number>()];
  for (const at of topologicalOrder(modules)) {
    const { needs, together, condition } = modules[at]!;
    const { phase, generation } = run.modules[at]!;
    const isBehind = needs.some((need) => troubled.has(need));
    if (isBehind || phase === 'failed' || phase === 'cancelled' || generation > 1) troubled.add(at);
    else if (phase === 'skipped') {
      const hasCause = condition !== undefined || needs.some((need) => skipped.has(need));
      (hasCause && together === undefined ? skipped : troubled).add(at);
    }
  }
  return skipped;
}

/** Returns the positions at which `run` took another path than `other` (`RunRecord.spared`). */
function sparedBy(run: RunRecord, other: RunRecord, spec: RunSpec): number[] {
  const found = new Set(run.spared);
  for (const at of skippedByCondition(run, spec))
    if (other.modules[at]!.phase !== 'skipped') found.add(at);
  for (const [at, { count, nodes }] of run.expansions) {
    // What one node does is no second chance for another.
    if (nodes !== undefined) continue;
    const items = producersOf(run, at);
    if (items.some(isFault)) found.delete(at);
    else if (count !== other.expansions.get(at)?.count && (count === 0 || items.some(hasBegun)))
      found.add(at);
  }
  return [...found].filter((at) => run.modules[at]!.phase !== 'failed');
}

/** Counts the modules that only `run` has completed, from results that differ in `other`. */
function leadOf(run: RunRecord, other: RunRecord, spec: RunSpec): number {
  const skipped = skippedByCondition(run, spec);
  const diverged = new Set<number>();
  let lead = 0;
  for (const at of topologicalOrder(spec.modules)) {
    const [ours, theirs] = [isValidSuccess(run.modules[at]!), isValidSuccess(other.modules[at]!)];
    const isBehind = spec.modules[at]!.needs.some((need) => diverged.has(need));
    if (ours && theirs ? !sameResults(run, other, at) : isBehind) diverged.add(at);
    if (isBehind && (ours || skipped.has(at)) && !theirs) lead++;
  }
  return lead;
}

/** Whether `run` has done work that the cleanup of `other` cannot have covered. */
function hasGoneFurther(run: RunRecord, other: RunRecord): boolean {
  if (other.startedAt === 0) return run.startedAt !== 0;
  return run.modules.some((module) => {
    const theirs = counterpart(module, other);
    if (theirs === undefined || theirs.phase === 'succeeded') return false;
    if (module.phase === 'succeeded') return module.acceptedFence !== 0;
    return (
      isInProgress(module) && [theirs, ...theirs.past].every(({ fence }) => fence !== module.fence)
    );
  });
}

/** Whether a finished record has every result that the run needs in order to succeed. */
export function isComplete(run: RunRecord, spec: RunSpec): boolean {
  if (run.images.some((image) => isMixed(run, image))) return false;
  const skipped = skippedByCondition(run, spec);
  const isDone = (module: ModuleRecord): boolean =>
    isValidSuccess(module) || (module.phase === 'failed' && isExcused(module));
  return spec.modules.every((module, at) => {
    if (((module.condition?.under ?? SUCCESS) & SUCCESS) === 0 || skipped.has(at)) return true;
    // A cleanup that ran after a failure or a cancel does not stand in for one after a success.
    return !followsFailure(module) && isDone(run.modules[at]!) && !lacksRow(run, spec, at);
  });
}

/** Whether a stage has skipped a row because of a failure that a merge has since replaced. */
function lacksRow(run: RunRecord, spec: RunSpec, at: number): boolean {
  if (!hasSeparateRows(run, spec, at)) return false;
  const isReplaced = (position: number): boolean =>
    run.modules[position]!.phase === 'succeeded' && run.modules[position]!.generation > 1;
  const followsReplaced = dependsOnAny(run, spec, at, isReplaced);
  return producersOf(run, at).some((row) => row.phase === 'skipped' && followsReplaced(row));
}
