/** Builds the API's views of runs and modules from the state, on demand. */
import { rebuildRefOf } from '../../../features/triggers/core/occasions/stand-ins.ts';
import { jobOf } from './job-view.ts';
import { usageFields } from './usage.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { moduleName, runsNewestFirst, specOf } from '../../../core/cell/state/accessors.ts';
import { isExcused, isFault, conditionFieldsOf } from '../../../core/cell/state/conditions.ts';
import {
  itemName,
  moduleTitle,
  titleField,
  prepareShownNames,
} from '../../../core/cell/state/names/item-names.ts';
import { runToCompletion, type Slice } from '../../../core/lib/slice.ts';
import { hiddenIn, shownTotal } from '../../../core/cell/state/foreach.ts';
import { aheadOf } from '../../../core/cell/state/scheduling/groups.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';
import { paramSummary } from '../../../core/cell/spec/param-text.ts';
import { modulePolicy, runPolicy } from '../../../core/cell/spec/policy.ts';
import {
  countOf,
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import type { LogRef, ModulePhase, RunPhase } from '../../../core/cell/spec/types.ts';
import { shownReason } from '../../../core/cell/spec/sentences.ts';
import { passthroughFieldsOf } from '../../../records/module.ts';
import { priorityOf } from '../../../core/plan/explain/competition.ts';
import { groupReason } from '../../../core/plan/explain/reasons.ts';
import type {
  ModulePhaseShown,
  ModuleView,
  NodeWork,
  RunSummary,
  RunView,
  Status,
} from '../../api.ts';
import { isTailWhole } from '../../logs/whole-tail.ts';
import { NODE_MODULES_SHOWN_MAX } from '../../limits.ts';
import { runWaitText } from '../../../core/plan/explain/waits.ts';
import { approvalsField, waitsForField } from '../../waits/views.ts';
import { fallbackName } from '../../../core/lib/worker-ids.ts';
import {
  LOG_INDEX_INLINE_LENGTH_MAX,
  SUMMARY_TAILS_LENGTH_MAX,
  TAIL_LENGTH_MAX,
} from '../../../core/cell/spec/limits.ts';
import { storedLength } from '../../../core/cell/state/files/execution-log.ts';
import { isIndexUnread } from '../../../core/cell/cache/context-bits.ts';
import {
  hasLostQueuedClaim,
  isQueued,
  isUnstarted,
  queuedCount,
} from '../../../core/cell/state/scheduling/queued-ahead.ts';
import { isDeletedElsewhere, isKept, keepOf } from '../../../core/cell/retention/kept.ts';
import {
  isPackagePin,
  pinnedPackages,
  withoutLock,
} from '../../../core/cell/images/package-pins.ts';
import { prepareShownValues, shownValues } from '../../../core/lib/values/shown-values.ts';
import type { LoadedPacks } from '../../../core/cell/state/packs/contents.ts';
import type { ValuesOwner } from '../../../core/cell/state/packs/unavailable.ts';
import { MappedList } from '../../../core/lib/json-pieces.ts';
import { LazyAnswer, type Lazy } from './lazy-answer.ts';
import { ShownRun } from './shown-run.ts';
import {
  commandField,
  inUserTerms,
  isGeneratedRun,
  shownErrorOf,
} from '../../../core/cell/state/names/exec-names.ts';
import { reportedNote } from '../../../core/cell/state/names/titled-note.ts';
import { awaitsFirstRow } from '../../../core/cell/state/lists/row-waits.ts';
import { rerunsOf } from '../../../core/cell/state/requests/facts.ts';
import { failureIdOf, repairOf } from '../../../core/cell/state/requests/repairs.ts';
import { delayedUntil, stateOfRun } from './run-state.ts';

export function statusOfRun(phase: RunPhase): Status {
  switch (phase) {
    case 'queued':
      return 'pending';
    case 'running':
    case 'paused':
      return 'running';
    case 'succeeded':
      return 'completed';
    case 'failed':
    case 'cancelled':
      return 'failed';
  }
}

export function statusOfModule(phase: ModulePhaseShown): Status {
  switch (phase) {
    case 'waiting':
    case 'ready':
      return 'pending';
    case 'claimed':
    case 'running':
      return 'running';
    case 'succeeded':
    case 'cached':
    case 'skipped':
      return 'completed';
    case 'failed':
    case 'cancelled':
      return 'failed';
  }
}

/**
 * Maps an internal phase to the one shown to users. A claim is sent to its node as soon as it
 * commits, so it is shown as running unless it waits in the node's queue.
 */
export function shownPhase(phase: ModulePhase, record?: ModuleRecord): ModulePhaseShown {
  if (phase === 'succeeded' && record !== undefined && record.reusedFrom !== 0) return 'cached';
  // Clients take `ready` in a paused run for proof that a module cannot start.
  if (phase === 'claimed' && record !== undefined && isQueued(record))
    return record.run.paused === null ? 'ready' : 'claimed';
  if (phase === 'expanded' && record !== undefined && awaitsFirstRow(record)) return 'waiting';
  return phase === 'claimed' || phase === 'expanded' ? 'running' : phase;
}

/** Returns the node of a module's last execution, or '' if the module was only queued there. */
export function shownNode(module: ModuleRecord): ModuleRecord['nodeId'] {
  return isUnstarted(module) && module.reusedFrom === 0 ? '' : module.nodeId;
}

/** Counts the modules in a phase. A `foreach` module is not counted in addition to its items. */
export function shownCount(run: RunRecord, phase: ModulePhase): number {
  const count = countOf(run, phase) - hiddenIn(run, phase);
  if (phase === 'ready') return count + queuedCount(run);
  return phase === 'claimed' ? count - queuedCount(run) : count;
}

/** @param now The current log time in Unix milliseconds. */
export function runSummary(state: CellState, run: RunRecord, now = state.now): RunSummary {
  const count = (phase: ModulePhase): number => shownCount(run, phase);
  return {
    runId: run.runId,
    shortId: run.shortId,
    name: run.spec.name,
    ...commandField(run.spec),
    ...(run.spec.watched === true && { watched: true }),
    ...(run.streams && { streams: true }),
    phase: run.phase,
    ...stateFields(state, run, now),
    status: statusOfRun(run.phase),
    submittedAt: run.submittedAt,
    startedAt: run.startedAt,
    finishedAt: run.finishedAt,
    modules: {
      total: shownTotal(run),
      succeeded: count('succeeded'),
      failed: count('failed'),
      claimed: count('claimed'),
      ready: count('ready'),
      waiting: count('waiting'),
      cancelled: count('cancelled'),
      skipped: count('skipped'),
    },
    reason: inUserTerms(run, reasonOf(state, run)),
    priority: runPolicy(run.spec).priority,
    paused: run.paused,
    rerunOf: run.rerunOfId,
    ...repairFields(state, run),
    ...starterOf(run),
    ...paramFields(run),
    ...failureOf(run),
    ...approvalsField(run),
    ...concurrencyOf(state, run),
    ...gitOf(run),
    ...rebuildOf(run),
    ...jobOf(state, run),
    ...(isKept(state, run) && {
      kept: { ...keepOf(state, run)!, ...(isDeletedElsewhere(state, run) && { isDeleted: true }) },
    }),
  };
}

function stateFields(
  state: CellState,
  run: RunRecord,
  now: number,
): Pick<RunSummary, 'state' | 'dueAt'> {
  const shown = stateOfRun(state, run, now);
  if (shown === run.phase) return {};
  return { state: shown, ...(shown === 'delayed' && { dueAt: delayedUntil(run) }) };
}

function repairFields(state: CellState, run: RunRecord): Pick<RunSummary, 'failureId' | 'repair'> {
  const repair = repairOf(state, run);
  if (run.phase !== 'failed' && run.phase !== 'cancelled') return repair ? { repair } : {};
  const isInChain = run.spec.repairs !== undefined || rerunsOf(state, run).length > 0;
  return { ...(isInChain && { failureId: failureIdOf(state, run) }), ...(repair && { repair }) };
}

function paramFields({ spec }: RunRecord): Pick<RunSummary, 'paramSummary' | 'generatedParams'> {
  const summary = paramSummary(spec);
  if (summary === '') return {};
  return { paramSummary: summary, ...(isGeneratedRun(spec) && { generatedParams: true }) };
}

const FAILURE_LENGTH_MAX = 200;

function failureOf(run: RunRecord): Pick<RunSummary, 'failure'> {
  if (run.phase !== 'failed') return {};
  // The error of an item says more than that of its `foreach` module.
  let failed: ModuleRecord | undefined;
  for (const module of run.modules) {
    if (!isFault(module) || (run.expansions.get(module.index)?.failed ?? 0) > 0) continue;
    if (failed === undefined || module.finishedAt < failed.finishedAt) failed = module;
  }
  if (failed === undefined) return {};
  const error = shownErrorOf(failed);
  if (error === null) return {};
  const message = error.message.slice(0, FAILURE_LENGTH_MAX).toWellFormed();
  return { failure: { module: moduleTitle(failed), code: error.code, message } };
}

function starterOf({ startedBy, spec }: RunRecord): Pick<RunSummary, 'startedBy' | 'trigger'> {
  if (spec.trigger === undefined) return startedBy === '' ? {} : { startedBy };
  const { name, kind, time } = spec.trigger;
  return { startedBy: startedBy || `trigger ${name}`, trigger: { name, kind, time } };
}

/** A run that reads `git.*` outside a checkout records empty values, which are not shown. */
export function gitOf({ spec: { git } }: RunRecord): Pick<RunSummary, 'git'> {
  if (git === undefined || git.commit + git.branch === '') return {};
  const { branch, tag, commit, dirty, event, pullRequest } = git;
  const built = { ...(event && { event }), ...(pullRequest && { pullRequest }) };
  const [message = ''] = (git.message ?? '').split('\n', 1);
  return { git: { branch, tag, commit, dirty, ...(message !== '' && { message }), ...built } };
}

function rebuildOf({ spec }: RunRecord): Pick<RunSummary, 'rebuildRef'> {
  const build = spec.occasion?.build;
  return build === undefined || build.role === 'pipeline'
    ? {}
    : { rebuildRef: rebuildRefOf(build) };
}

function concurrencyOf(state: CellState, run: RunRecord): Pick<RunSummary, 'concurrency'> {
  const { concurrency } = run.spec;
  if (concurrency === undefined) return {};
  const ahead = aheadOf(state, run);
  const waitsFor = ahead === undefined ? '' : publicIdOf(state, ahead.run);
  return { concurrency: { group: concurrency.group, waitsFor } };
}

/** Returns why the run did not succeed, why it is cleaning up, or what it is waiting for. */
function reasonOf(state: CellState, run: RunRecord): string {
  const ending = run.flow?.ending ?? null;
  if (ending !== null) return `${shownReason(ending.reason)}; cleaning up`;
  return groupReason(state, run)[0]?.text ?? (runWaitText(run) || shownReason(run.reason));
}

export function nodeName(state: CellState, node: NodeId | ''): string {
  return node === '' ? '' : (state.nodeNames.get(node) ?? fallbackName(node));
}

/**
 * Building a module's view counts as VIEW_STEPS steps of a `Slice`, the work budget for one event
 * loop turn. Explaining an unfinished module adds EXPLAINED_STEPS.
 */
const VIEW_STEPS = 50;
const EXPLAINED_STEPS = 100;
/** Checking a module's values and log counts as this many steps. */
const CHECK_STEPS = 5;

export type LazyRunView = Lazy<RunView, 'moduleList'>;

/**
 * Returns a run's view, whose modules are built on demand. It shows the run as it was at the time
 * of the call, even if the run changes in the meantime.
 * @param explain Describes why an unfinished module is in its current phase.
 */
export function* lazyRunView(
  state: CellState,
  run: RunRecord,
  explain: (module: ModuleRecord) => string,
  slice: Slice,
  packs?: LoadedPacks,
): Generator<undefined, LazyAnswer<RunView, 'moduleList'>> {
  const summary = runSummary(state, run);
  const shown = new ShownRun(run, packs);
  const seen = shown.run;
  yield* shown.fillLists(seen.spec, slice);
  yield* prepareShownNames(seen, slice);
  const lackingValues: ValuesOwner[] = [];
  let logsLength = 0;
  let valueSteps = 0;
  for (const { index, outcome } of seen.modules) {
    const lacking = shown.lackingValues(index);
    if (lacking !== undefined) lackingValues.push(lacking);
    const large = shown.largeValues(index);
    if (large !== undefined) valueSteps += yield* prepareShownValues(large, slice);
    logsLength += storedLength(outcome?.packedLog ? shown.module(index).outcome : outcome);
    if (slice.spent(CHECK_STEPS)) yield undefined;
  }
  // `explain` needs the live record, so skip the explanation if the module's phase has changed.
  const explainUnmoved = (module: ModuleRecord): string => {
    const current = run.modules[module.index]!;
    return current.phase === module.phase ? explain(current) : '';
  };
  const { params, origin, unplaceable, tableWarnings } = seen.spec;
  const images = seen.images.filter((pin) => !isPackagePin(pin)).map(withoutLock);
  const packages = pinnedPackages(seen.images);
  const spelledParams = origin?.written ?? {};
  const value: LazyRunView = {
    ...summary,
    policy: runPolicy(seen.spec),
    params,
    ...(Object.keys(spelledParams).length > 0 && { spelledParams }),
    ...(images.length > 0 && { images }),
    ...(packages.length > 0 && { packages }),
    ...(tableWarnings && { tableWarnings }),
    ...(unplaceable && { unplaceable }),
    ...(areManyWholeLogs(logsLength) && { logsComplete: true }),
    moduleList: new MappedList(seen.modules, ({ index }) =>
      moduleView(state, seen, shown.module(index), explainUnmoved),
    ),
  };
  const entrySteps = VIEW_STEPS + (isRunFinal(seen.phase) ? 0 : EXPLAINED_STEPS);
  return new LazyAnswer<RunView, 'moduleList'>({
    value,
    entrySteps: entrySteps + valueSteps / (seen.modules.length || 1),
    lackingValues,
    close: () => shown.close(),
  });
}

/** A stored run may have had logs dropped. It has then filled its budget to within one log. */
function areManyWholeLogs(length: number): boolean {
  const room = SUMMARY_TAILS_LENGTH_MAX - length;
  const mayBeCut = room >= 0 && room < TAIL_LENGTH_MAX + LOG_INDEX_INLINE_LENGTH_MAX;
  return length > SUMMARY_TAILS_LENGTH_MAX / 16 && !mayBeCut;
}

/** Builds all of a run's view over several event loop turns. */
export function* runViewInSlices(
  state: CellState,
  run: RunRecord,
  explain: (module: ModuleRecord) => string,
  slice: Slice,
): Generator<undefined, RunView> {
  const view = yield* lazyRunView(state, run, explain, slice);
  return yield* view.whole(slice);
}

export function runView(
  state: CellState,
  run: RunRecord,
  explain: (module: ModuleRecord) => string,
): RunView {
  return runToCompletion((slice) => runViewInSlices(state, run, explain, slice));
}

export function moduleView(
  state: CellState,
  run: RunRecord,
  module: ModuleRecord,
  explain: (module: ModuleRecord) => string,
): ModuleView {
  const spec = specOf(module);
  const phase = shownPhase(module.phase, module);
  const { outcome } = module;
  const open = phase === 'waiting' || phase === 'ready' || module.phase === 'expanded';
  const nodeId = shownNode(module);
  const note = reportedNote(run, module.note);
  return {
    name: moduleName(module),
    item: module.item === -1 ? null : { of: spec.name, index: module.item, name: itemName(module) },
    items: run.expansions.get(module.index)?.count ?? null,
    phase,
    status: statusOfModule(phase),
    needs: spec.needs.map((need) => run.spec.modules[need]!.name),
    node: nodeName(state, nodeId),
    nodeId,
    attempt: module.attempt,
    losses: module.losses,
    ...requeuesField(module),
    // Use the fence of the accepted execution, which is not always the last one claimed.
    fence: module.acceptedFence !== 0 ? module.acceptedFence : module.fence,
    startedAt: module.startedAt,
    ...usageFields(module),
    ...shownValues(outcome?.values),
    exitCode: outcome?.exitCode ?? null,
    error: shownErrorOf(module),
    tail: outcome?.tail ?? '',
    ...(isTailWhole(module) && { tailIndex: outcome!.logIndex ?? '' }),
    ...(outcome?.packedValues && { valuesUnavailable: true }),
    ...(outcome?.packedLog && { tailOmitted: true }),
    log: shownLog(outcome?.log),
    // Clients take 0 for proof that a waiting module has never run.
    earlierExecutions: module.executions.length + (hasLostQueuedClaim(module) ? 1 : 0),
    files: outcome?.files ?? {},
    ...(outcome?.delivery && { delivered: outcome.delivery.outputs }),
    holders: module.holders.map((holder) => ({
      node: nodeName(state, holder),
      nodeId: holder,
      alive: state.sessionOfNode.has(holder),
    })),
    ...(isIndexUnread(outcome) && { indexUnread: true as const }),
    generation: module.generation,
    note:
      open && !isRunFinal(run.phase)
        ? [note, explain(module)].filter((text) => text !== '').join('; ')
        : note,
    priority: priorityOf(run.spec, spec),
    limits: modulePolicy(spec).limits,
    copy: hedgeView(state, module),
    ...passthroughFieldsOf(spec),
    ...conditionFieldsOf(spec, isExcused(module)),
    ...waitsForField(module),
    ...(module.item === -1 && spec.independentRows && { independentRows: true as const }),
  };
}

function requeuesField({ past }: ModuleRecord): Pick<ModuleView, 'requeues'> {
  const requeues = past.filter(({ end }) => end === 'returned').length;
  return requeues === 0 ? {} : { requeues };
}

/** Omits the log's index, which readers get through the log itself. */
function shownLog(log: LogRef | undefined): LogRef | null {
  if (log === undefined) return null;
  const { index: _index, ...shown } = log;
  return shown;
}

function hedgeView(state: CellState, { hedge }: ModuleRecord): ModuleView['copy'] {
  if (hedge === null) return null;
  const { nodeId, fence, startedAt } = hedge;
  return { node: nodeName(state, nodeId), nodeId, fence, startedAt };
}

/** Lists the modules running on a node, longest-running first. */
export function nodeWork(state: CellState, node: string): NodeWork {
  const session = state.sessions.get(state.sessionOfNode.get(node as NodeId) ?? 0);
  const started = [...(session?.claims ?? [])].filter(([, module]) => !isQueued(module));
  const claims = started.map(([fence, module]) => ({
    module,
    startedAt: module.hedge?.fence === fence ? module.hedge.startedAt : module.startedAt,
  }));
  claims.sort(
    (a, b) =>
      a.startedAt - b.startedAt ||
      a.module.run.number - b.module.run.number ||
      a.module.index - b.module.index,
  );
  return {
    count: claims.length,
    modules: claims.slice(0, NODE_MODULES_SHOWN_MAX).map(({ module, startedAt }) => ({
      runId: module.run.runId,
      shortId: module.run.shortId,
      run: module.run.spec.name,
      ...commandField(module.run.spec),
      module: moduleName(module),
      ...titleField(module),
      attempt: module.attempt,
      startedAt,
    })),
  };
}

/** Lists runs, newest first. */
export function listRuns(
  state: CellState,
  options: { readonly limit: number; readonly phase?: RunPhase },
): RunSummary[] {
  const out: RunSummary[] = [];
  for (const run of runsNewestFirst(state)) {
    if (options.phase !== undefined && run.phase !== options.phase) continue;
    out.push(runSummary(state, run));
    if (out.length >= options.limit) break;
  }
  return out;
}
