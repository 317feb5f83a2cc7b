/** Takes back failures of a run, and everything that was decided because of them. */
import { mutant } from '../../lib/mutants.ts';
import { wholeBytes } from '../../lib/patched-bytes.ts';
import { runToCompletion } from '../../lib/slice.ts';
import { ALL_STATUSES_MASK } from '../spec/limits.ts';
import { topologicalOrder } from '../spec/needs.ts';
import { specProblem } from '../spec/run-spec.ts';
import type { CellEvent, RunSpec } from '../spec/types.ts';
import { isRejected, liveFences, specOf } from '../state/accessors.ts';
import {
  countUnmet,
  FAILURE,
  isFault,
  statusOfEnded,
  statusWhileOpen,
} from '../state/conditions.ts';
import { storedLength } from '../state/files/execution-log.ts';
import { appendItems, expansionOf, producersOf } from '../state/foreach.ts';
import { joinGroup, lastTurn } from '../state/scheduling/groups.ts';
import { originOf } from '../state/lineage/lineage.ts';
import { dropClaim, editModule, editRun, keepPast, setPhase } from '../state/mutate.ts';
import { raiseMemory } from '../state/scheduling/raised-memory.ts';
import { newRun } from '../state/run-record.ts';
import { isFinal, type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import { nextWave, restPhase } from '../state/waves.ts';
import { forgetResult } from './reuse/cache.ts';
import { claimEnded } from './executions/claim-ended.ts';
import { expandFirst, resumeItems } from './finish.ts';
import { moduleEvent } from './endings/close-module.ts';
import {
  forgetDerived,
  isOutdated,
  keepResult,
  resultOf,
  retireOwnExecution,
} from './partitions/foreign-results.ts';
import { needsFiles } from './reuse/reuse.ts';
import { valuesBytes } from './summary.ts';
import { unlistFinished } from './retention.ts';
import { isUnreached } from '../state/lists/node-lists.ts';
import { wasBlocked } from '../state/lists/matching-items.ts';
import { hasRowCondition, rowNeeds } from '../spec/lists/rows.ts';
import { indexLiveRun } from '../state/scheduling/live-runs.ts';
import { dependsOnAny, hasSeparateRows } from '../state/lists/dependencies.ts';

/** Returns the full spec of a run, unless it has finished and its stored spec is gone or invalid. */
export function fullSpecOf({ hooks }: CellState, run: RunRecord): RunSpec | undefined {
  const { source, summary } = run;
  if (source === null) return summary ? undefined : run.spec;
  const spec = runToCompletion((slice) => hooks.decodeSubmit(wholeBytes(source), slice));
  const isValid = spec?.modules.length === run.spec.modules.length && !specProblem(spec);
  return isValid ? spec : undefined;
}

/** Stops the executions of a module whose result is no longer wanted. */
export function supersedeClaims(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  for (const fence of liveFences(module)) {
    const session = dropClaim(state, module, fence, false);
    keepPast(state, module, fence, 'stopped');
    events.push(claimEnded(module, fence, session, 'superseded'));
  }
}

/** Makes a run continue as if the `overruled` failures had not happened. It may have finished. */
export function reopenRun(
  state: CellState,
  run: RunRecord,
  spec: RunSpec,
  overruled: ReadonlySet<number>,
  events: CellEvent[],
): void {
  if (run.summary) restoreSpec(state, run, spec);
  const { flow, waves, modules } = run;
  const wasEnding = (flow?.ending ?? null) !== null;
  if (flow !== null) flow.ending = null;
  const faults = modules.filter((module) => isFault(module) && !overruled.has(module.index));
  const failedGroups = new Set(faults.flatMap((module) => specOf(module).together ?? []));
  const failedLists = new Set(faults.map(({ template }) => template));
  const undone = new Set<number>();
  waves?.open.fill(0);
  for (const at of topologicalOrder(spec.modules)) {
    const template = modules[at]!;
    const { needs, together, effectful, condition, foreach } = spec.modules[at]!;
    const inputs = needs.map((need) => modules[need]!);
    const isBehind = dependsOnAny(run, spec, at, (position) => undone.has(position));
    const isByRow = hasSeparateRows(run, spec, at);
    const isCleanUp = wasEnding && ((condition?.under ?? 0) & FAILURE) !== 0;
    const isBlocked =
      flow === null
        ? inputs.some(({ phase }) => isFinal(phase) && phase !== 'succeeded')
        : together?.some((name) => failedGroups.has(name)) === true;
    const asksAgain = hasRowCondition(spec, at);
    const isVoid = (module: ModuleRecord): boolean => {
      if (module.phase === 'failed') return overruled.has(module.index) && !isRejected(module);
      if (module.phase === 'cancelled')
        return !failedLists.has(at) || (isByRow && !foreach!.failFast);
      // A module that ran on no node has no failed item to take back.
      if (module.phase === 'skipped' && isUnreached(template)) return overruled.has(at);
      if (rowNeeds(spec, at).length > 0 && wasBlocked(module) && isBehind(module)) return true;
      if (asksAgain && module.phase === 'skipped' && isBehind(module)) return true;
      if (module.phase === 'skipped')
        return (
          template.phase === 'skipped' &&
          (isBehind(template) ||
            together !== undefined ||
            inputs.some(({ generation }) => generation > 1))
        );
      if (effectful && (module.fence !== 0 || isFinal(module.phase))) return false;
      return isOutdated(module) || isCleanUp || (flow !== null && isBehind(module));
    };
    const voided = isBlocked ? [] : producersOf(run, at).filter(isVoid);
    // A stage ends after the earlier ones, even if none of its own rows is affected.
    const endsAgain =
      isByRow && !isBlocked && (isBehind(template) || template.phase === 'cancelled');
    if (voided.length > 0 || endsAgain) {
      for (const module of new Set([template, ...voided])) reset(state, module, events);
      for (const { index } of [template, ...voided]) undone.add(index);
      if (!run.expansions.has(at)) flow?.answers.delete(at);
      else if (asksAgain)
        for (const { index } of [template, ...producersOf(run, at)]) flow?.answers.delete(index);
      else if (flow?.answers.has(at) === false) flow.answers.set(at, ALL_STATUSES_MASK);
    }
    editModule(state, template).waitingOn = countUnmet(template);
    if (flow !== null)
      flow.statuses[at] = isFinal(template.phase)
        ? statusOfEnded(template, flow)
        : statusWhileOpen(template, flow);
    if (waves !== null && !isFinal(template.phase)) waves.open[waves.of[at]!]!++;
  }
  if (waves !== null) nextWave(Object.assign(waves, { current: 0 }));
  for (const module of modules) {
    if (module.phase === 'expanded') resumeItems(state, module, events);
    if (module.phase !== 'ready' || restPhase(module) === 'ready') continue;
    setPhase(state, module, 'waiting', '');
    events.push(moduleEvent(state, module));
  }
  expandFirst(state, run, events);
}

/** Makes a finished run live, with everything that is derived from its full spec. */
function restoreSpec(state: CellState, run: RunRecord, spec: RunSpec): void {
  unlistFinished(state, run);
  indexLiveRun(state, run);
  state.liveModules += run.modules.length;
  const fresh = newRun(originOf(state, run.number), run.number, spec, run.requestKey, 0, 0);
  for (const [at, expansion] of run.expansions) {
    const { limits } = appendItems(fresh, fresh.modules[at]!, expansion.count, expansion.nodes);
    Object.assign(expansion, { limits });
  }
  const { flow, waves } = fresh;
  const phase = run.startedAt === 0 ? 'queued' : 'running';
  Object.assign(editRun(state, run), { spec, flow, waves, summary: false, source: null });
  Object.assign(run, { phase, finishedAt: 0, reason: '', shared: true });
  for (const module of run.modules) {
    editModule(state, module).requirement = fresh.modules[module.index]!.requirement;
    if (module.memoryRaised > 0) raiseMemory(module, module.memoryRaised);
    // A failed run stops waiting for the files of its reused results.
    if (
      module.phase === 'succeeded' &&
      module.reusedFrom !== 0 &&
      needsFiles(module, module) &&
      !mutant(state.hooks, 'reopened-files-trusted')
    )
      run.unconfirmed.add(module.index);
    if (module.item === -1) forgetDerived(state, module);
  }
  editRun(state, run).turn = spec.concurrency === undefined ? 0 : lastTurn(state, run) + 1;
  joinGroup(state, run);
}

/** Makes a module wait again, in a new generation. Its executions move to its history. */
function reset(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const { run, phase, outcome, index } = module;
  if (phase === 'expanded' || (phase === 'waiting' && module.startedAt === 0)) return;
  const result = resultOf(module, false);
  supersedeClaims(state, module, events);
  retireOwnExecution(state, module, 0);
  if (result?.fence) keepPast(state, module, result.fence, 'succeeded', result.outcome);
  forgetResult(state, module);
  forgetDerived(state, module);
  run.unconfirmed.delete(index);
  if (module.item !== -1 && isFinal(phase)) expansionOf(module).open++;
  if (module.item !== -1 && phase === 'failed') expansionOf(module).failed--;
  const totals = editRun(state, run);
  totals.valuesBytes -= valuesBytes(outcome);
  totals.tailsLength -= storedLength(outcome);
  raiseGeneration(state, module, module.generation + 1);
  const failures = Math.min(module.failures, specOf(module).retry.attempts - 1);
  const writable = editModule(state, module);
  Object.assign(writable, {
    outcome: null,
    holders: [],
    acceptedFence: 0,
    reusedFrom: 0,
    failures,
  });
  Object.assign(writable, { countedFence: module.fence, finishedAt: 0, notBefore: 0 });
  if (specOf(module).wait !== undefined) writable.startedAt = 0;
  setPhase(state, module, run.expansions.has(index) ? 'expanded' : 'waiting', '');
  events.push(moduleEvent(state, module));
  if (result !== undefined) keepResult(state, run, result);
}

export function raiseGeneration(state: CellState, module: ModuleRecord, generation: number): void {
  if (generation <= module.generation) return;
  editRun(state, module.run).remade += generation - module.generation;
  // A snapshot has only the phase of a module without any timestamp.
  const readyAt = module.readyAt || module.startedAt || state.now;
  Object.assign(editModule(state, module), { generation, readyAt });
}
