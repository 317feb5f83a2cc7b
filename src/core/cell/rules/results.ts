/**
 * The `results` command. A result is recorded once per run, module and generation. A late result
 * from a node that was unreachable is accepted where that is safe, since the work is done. The
 * rules follow the order of src/core/cell/README.md.
 */
import type { ImagePin } from '../../../records/image-pin.ts';
import { mutant } from '../../lib/mutants.ts';
import { foreignImage, isMixed, recordUse, REUSE_REQUESTED } from '../images/pins.ts';
import { isForWorkers, liveFences, sessionOf, specOf } from '../state/accessors.ts';
import { worksInRounds } from '../streams/receivers.ts';
import { readRoundReport, ROUND_OUTPUT, type RoundReport } from '../streams/round-report.ts';
import { endRound } from './streams/round-result.ts';
import {
  declineClaim,
  failAttempt,
  keepLateLog,
  keepExecutionLog,
  missedInput,
  requeueClaim,
  undoLoss,
} from './executions/attempts.ts';
import { byPosition, isCached, storeResult } from './reuse/cache.ts';
import { keepHolders, lacksCopies } from '../state/files/copies.ts';
import { claimEnded } from './executions/claim-ended.ts';
import { endModule } from './finish.ts';
import { failRun } from './endings/stop-run.ts';
import { maybeEndRun } from './endings/end-run.ts';
import { endOneOfTwo, isOneOfTwo, stopOtherOfTwo } from './executions/hedges.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import { learnDuration } from '../state/history/duration-history.ts';
import { ERROR_MESSAGE_LENGTH_MAX, ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { clip, dropClaim, editModule, keepPast, setOutcome } from '../state/mutate.ts';
import { keptOutcome, ownFailure, type KeptOutcome } from './executions/outcome.ts';
import { type Applied, rejected } from '../spec/reply.ts';
import { isNeverRetried } from './executions/retry.ts';
import { takeForImages } from './reuse/reuse.ts';
import { keepStoppedValues } from './executions/stopped-values.ts';
import { correctRateStart, endingIsOver } from '../state/scheduling/permits.ts';
import {
  isFinal,
  isRunFinal,
  moduleAt,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../state/state.ts';
import type { CellEvent, Outcome, ResultItem, ResultVerdict } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import type { Lookup, CommandOf } from '../spec/commands.ts';
import { bypassesCache } from '../cache/bypass.ts';
import { getsTypes } from '../spec/python-number-types.ts';
import { providesFixedPath, NUMBER_TYPES_TOOL, sharesInstalls } from '../spec/builtin-tools.ts';
import { NOTE_CODES, type Note } from '../state/notes/note-codes.ts';
import { recordStart } from './start-ahead.ts';
import { isPackagePin, requestText } from '../images/package-pins.ts';
import { passesFailedFiles } from '../state/failed-files/rule.ts';
import { postpone, postponementOf } from './executions/postpone.ts';

/** A result with the leader's lookup for it, if it has one. */
type KeyedResult = ResultItem & { readonly lookup?: Lookup };

export function results(state: CellState, command: CommandOf<'results'>): Applied {
  const { items, jitter } = command;
  if (items.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} results in one entry`);
  const events: CellEvent[] = [];
  const verdicts: ResultVerdict[] = [];
  const lookups = byPosition(command.lookups);
  for (const reported of items) {
    const lookup = lookups.get(verdicts.length);
    const item = lookup === undefined ? reported : { ...reported, lookup };
    // Any result proves that its execution has ended, even if the result is rejected.
    endingIsOver(state, item, events);
    const module = moduleAt(state, item.run, item.module);
    verdicts.push(module === undefined ? 'unknown' : result(state, module, item, jitter, events));
  }
  return { reply: { type: 'results', verdicts }, events };
}

function result(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  jitter: number,
  events: CellEvent[],
): ResultVerdict {
  if (item.fence === module.fence) {
    const { durationMs, beginning } = item.outcome;
    recordStart(state, module, durationMs + (beginning?.beganMs ?? 0), events);
  }
  if (isFinal(module.phase)) return endedBefore(state, module, item, events);
  if (item.generation !== module.generation || item.fence <= module.staleFence) return 'stale';
  // After a takeover, a round may report to a cell that does not know yet that the run streams.
  const isRound =
    worksInRounds(module) ||
    (specOf(module).publishes !== undefined && ROUND_OUTPUT in item.outcome.values);
  if (item.outcome.ok && isRound) return roundResult(state, module, item, jitter, events);
  if (
    (item.fence !== 0 && item.fence === module.fence) ||
    isOneOfTwo(module, item.fence) ||
    mutant(state.hooks, 'stale-fence-accepted')
  )
    return underLastFence(state, module, item, jitter, events);
  return underEarlierFence(state, module, item, events);
}

/** Handles the success of a publisher in a run that streams. Only its last round ends the module. */
function roundResult(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  jitter: number,
  events: CellEvent[],
): ResultVerdict {
  if (item.fence === 0 || item.fence !== module.fence) return 'stale';
  if (item.fence === module.countedFence) return 'duplicate';
  // A claim from before the run began to stream has no report, and has published everything.
  const report = readRoundReport(item.outcome.values) ?? WHOLE_PUBLICATION;
  dropClaim(state, module, item.fence, true);
  undoLoss(state, module);
  if (!endRound(state, module, report, events)) return 'accepted';
  const outcome = { ...item.outcome, values: {} };
  return underLastFence(state, module, { ...item, outcome }, jitter, events);
}

const WHOLE_PUBLICATION: RoundReport = {
  isLast: true,
  published: [],
  missing: [],
  isShareFull: false,
};

/**
 * Handles a result for a module that has already ended. The result is ignored, but the log and the
 * output values of an execution that was stopped by a cancel or by fail-fast are kept.
 */
function endedBefore(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  events: CellEvent[],
): ResultVerdict {
  const stopped =
    module.acceptedFence === 0 &&
    item.generation === module.generation &&
    item.fence !== 0 &&
    item.fence === module.fence;
  if (stopped) {
    keepExecutionLog(state, module, item.fence, item.outcome);
    keepStoppedValues(state, module, item, events);
  }
  return recordAgain(state, module, item) ? 'accepted' : 'duplicate';
}

/**
 * Overwrites a recorded result, but only under a test mutant (`mutants.ts`). Normally the first
 * result is kept.
 */
function recordAgain(state: CellState, module: ModuleRecord, item: ResultItem): boolean {
  if (!mutant(state.hooks, 'result-recorded-twice')) return false;
  setOutcome(state, module, item.outcome, 0);
  return true;
}

/**
 * Handles a result with the latest fence. It is accepted even if its session has ended or the
 * module is effectful, because no other node has run the module since.
 */
function underLastFence(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  jitter: number,
  events: CellEvent[],
): ResultVerdict {
  const counted =
    item.fence === module.countedFence && !mutant(state.hooks, 'failure-counted-twice');
  if (!item.outcome.ok && counted) return 'duplicate';
  const kept = currentOutcome(state, module, item);
  if (kept.outcome.ok && lacksCopies(state, module, item)) return 'needCopies';
  // An execution that the leader already counted as timed out may still succeed, but cannot fail a
  // second time.
  if (!kept.outcome.ok && counted) return 'duplicate';
  if (isCopiedFailure(module, item, kept) && lacksCopies(state, module, item)) return 'needCopies';
  if (isOneOfTwo(module, item.fence)) {
    if (
      !kept.outcome.ok &&
      !endsBoth(module, kept.outcome) &&
      !mutant(state.hooks, 'hedge-failure-counted')
    ) {
      endOneOfTwo(
        state,
        module,
        item.fence,
        false,
        `it failed with ${kept.outcome.error?.code ?? ''}`,
        events,
      );
      keepPast(state, module, item.fence, 'failed', kept.outcome);
      return 'accepted';
    }
    stopOtherOfTwo(state, module, item.fence, events);
  }
  correctRateStart(state, module, kept.outcome.durationMs);
  // Any claim that is still live belongs to the execution that reported this result.
  for (const fence of liveFences(module)) dropClaim(state, module, fence, true);
  if (kept.outcome.ok) {
    undoLoss(state, module);
    succeed(state, module, item, kept, events);
  } else failed(state, module, item, kept, jitter, events);
  return 'accepted';
}

/**
 * Whether a result is a failure whose files another module may get. One that names no holders
 * is not copied first.
 */
function isCopiedFailure(
  { run, template }: ModuleRecord,
  { holders = [] }: ResultItem,
  { outcome }: KeptOutcome,
): boolean {
  if (outcome.ok || outcome.files === undefined) return false;
  return holders.length > 0 && passesFailedFiles(run.spec, template);
}

/**
 * Whether a failure ends both executions of a hedged module. A failure listed in `retry.never`
 * does, because the other execution would fail in the same way.
 */
function endsBoth(module: ModuleRecord, outcome: Outcome): boolean {
  return isNeverRetried(specOf(module).retry, outcome);
}

/**
 * Returns the outcome to record. A success is accepted while one of the module's inputs is still
 * being rebuilt. It becomes a failure if the rebuilt input has already been recorded and differs,
 * because dependants would see inconsistent data. The same holds for a success in another image
 * than the run's. An effectful module always keeps its result, since its effects have happened.
 */
function currentOutcome(state: CellState, module: ModuleRecord, item: ResultItem): KeptOutcome {
  const kept = keptOutcome(state, module, item.outcome);
  if (!kept.outcome.ok || specOf(module).effectful) return kept;
  const foreign = foreignImage(state, module, item.outcome.images);
  if (foreign !== undefined) {
    const message = clip(
      isPackagePin(foreign)
        ? sentence('packagesChanged')
        : sentence('imageChanged', { image: foreign.name }),
      ERROR_MESSAGE_LENGTH_MAX,
    );
    return { outcome: ownFailure('INPUT_MISSING', message), valuesBytes: 0 };
  }
  if (module.run.remade === 0) return kept;
  const current = inputsHashOfModule(state, module);
  // The cached result that a success must replace cannot be found without the module's inputs.
  const replaces = isCached(specOf(module)) && bypassesCache(module);
  // A publisher must write the rebuilt files, which may differ.
  const needsInputs = replaces || specOf(module).publishes !== undefined;
  if (current === '' ? !needsInputs : item.inputsHash === current) return kept;
  return {
    outcome: ownFailure('INPUT_MISSING', sentence('inputsChanged')),
    valuesBytes: 0,
  };
}

/**
 * Error codes which mean that the node stopped the module or ran out of resources. The module is
 * requeued without counting an attempt.
 */
const requeueCodes: ReadonlySet<string> = new Set([
  'NODE_STOPPING',
  'MODULE_CANCELLED',
  'MODULE_FENCED',
  'NODE_EXHAUSTED',
]);

function failed(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  kept: KeptOutcome,
  jitter: number,
  events: CellEvent[],
): void {
  const code = kept.outcome.error?.code ?? '';
  if (code === REUSE_REQUESTED) return reuseOrRequeue(state, module, item, events);
  if (requeueCodes.has(code)) {
    // MODULE_FENCED confirms that the node lost contact with the leader, so do not undo a node loss
    // that was already counted.
    if (code !== 'MODULE_FENCED') undoLoss(state, module);
    keepExecutionLog(state, module, item.fence, kept.outcome);
    editModule(state, module).countedFence = item.fence;
    if (code === 'NODE_EXHAUSTED')
      return declineClaim(state, module, events, kept.outcome.error?.message);
    return requeueClaim(
      state,
      module,
      sentence(code === 'MODULE_FENCED' ? 'fenced' : 'released'),
      events,
      kept.outcome,
    );
  }
  undoLoss(state, module);
  const delayMs = postponementOf(state, module, item.outcome);
  if (delayMs !== undefined)
    return postpone(state, module, { fence: item.fence, outcome: kept.outcome, delayMs }, events);
  // If the outputs were lost before they were recorded, the module is requeued, unless it is
  // effectful and must not run twice.
  const lost = code === 'OUTPUT_LOST' && !specOf(module).effectful;
  if (code === 'INPUT_MISSING' || lost)
    return missedInput(state, module, item.fence, kept.outcome, events);
  // The values of a success that was rejected are invalid or outdated.
  const reported = item.outcome.ok ? undefined : item.outcome;
  const isCopied = isCopiedFailure(module, item, kept);
  failAttempt(state, module, item.fence, kept.outcome, jitter, false, events, reported);
  // The files of a worker's failure are on the node that received them.
  const hasHolders = isForWorkers(module) || isCopied;
  if (hasHolders && module.phase === 'failed' && module.outcome?.files !== undefined)
    keepHolders(state, module, item.holders ?? []);
}

/** Ends a claim that never started, because the leader found a result for its images or packages. */
function reuseOrRequeue(
  state: CellState,
  module: ModuleRecord,
  { fence, inputsHash, outcome, lookup }: KeyedResult,
  events: CellEvent[],
): void {
  undoLoss(state, module);
  editModule(state, module).countedFence = fence;
  const session = module.nodeId === '' ? undefined : sessionOf(state, module.nodeId);
  const isCurrent = session !== undefined && inputsHash === inputsHashOfModule(state, module);
  if (!isCurrent || !takeForImages(state, module, session, outcome.images ?? [], lookup, events))
    requeueClaim(state, module, sentence('released'), events);
}

/**
 * Handles a result from an execution that was presumed lost. It is accepted only if it succeeded,
 * used the current inputs, and the module is not effectful. The newer claim is then cancelled.
 */
function underEarlierFence(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  events: CellEvent[],
): ResultVerdict {
  const claim = module.earlier.find((earlier) => earlier.fence === item.fence);
  const once = specOf(module).effectful && !mutant(state.hooks, 'effectful-late-result');
  if (claim !== undefined && !item.outcome.ok) keepLateLog(state, module, item.fence, item.outcome);
  if (claim === undefined || !item.outcome.ok || once || isForWorkers(module)) return 'stale';
  if (item.inputsHash !== inputsHashOfModule(state, module)) return 'stale';
  if (foreignImage(state, module, item.outcome.images) !== undefined) return 'stale';
  const kept = keptOutcome(state, module, item.outcome);
  if (!kept.outcome.ok) return 'stale';
  if (lacksCopies(state, module, item)) return 'needCopies';
  stopOtherOfTwo(state, module, module.fence, events);
  const { fence } = module;
  const session = dropClaim(state, module, fence, false);
  if (session !== 0) {
    keepPast(state, module, fence, 'stopped');
    events.push(claimEnded(module, fence, session, 'superseded'));
  }
  editModule(state, module).nodeId = claim.nodeId;
  succeed(state, module, item, kept, events);
  return 'accepted';
}

/** Warns if a node without number types has run a Python function that was given whole floats. */
function withUntypedWarning(state: CellState, module: ModuleRecord, remark = ''): string {
  if (module.nodeId === '' || !getsTypes(module.run.spec, specOf(module))) return remark;
  const session = sessionOf(state, module.nodeId);
  if (session === undefined || NUMBER_TYPES_TOOL in session.capabilities.tools) return remark;
  const warning = sentence('warning', { warning: sentence('untypedNode', { node: session.name }) });
  return remark === '' ? warning : `${warning}; ${remark}`;
}

function withInstallWarning(state: CellState, module: ModuleRecord, remark: string): string {
  if (module.nodeId === '') return remark;
  const session = sessionOf(state, module.nodeId);
  if (session === undefined || !sharesInstalls(specOf(module), session.capabilities)) return remark;
  const warning = sentence('warning', {
    warning: sentence('sharedInstalls', { node: session.name }),
  });
  return remark === '' ? warning : `${warning}; ${remark}`;
}

/** Returns the note of a success. Only a node of the previous release runs without a fixed path. */
function successNote(state: CellState, module: ModuleRecord, remark: string): Note {
  const { nodeId } = module;
  const session =
    specOf(module).fixedPath === true && nodeId !== '' ? sessionOf(state, nodeId) : undefined;
  if (session === undefined || providesFixedPath(session.capabilities))
    return clip(remark, ERROR_MESSAGE_LENGTH_MAX);
  const warning = sentence('warning', { warning: sentence('noFixedPath', { node: session.name }) });
  const note = clip(remark === '' ? warning : `${warning}; ${remark}`, ERROR_MESSAGE_LENGTH_MAX);
  return { note, noteCodes: NOTE_CODES.noFixedPath };
}

function succeed(
  state: CellState,
  module: ModuleRecord,
  item: KeyedResult,
  kept: KeptOutcome,
  events: CellEvent[],
): void {
  setOutcome(state, module, kept.outcome, kept.valuesBytes);
  if (kept.outcome.files !== undefined) keepHolders(state, module, item.holders ?? []);
  editModule(state, module).acceptedFence = item.fence;
  const { spec } = module.run;
  learnDuration(state, spec.name, specOf(module).name, kept.outcome.durationMs);
  recordUse(state, module, item.outcome.images);
  storeResult(state, module, item.lookup);
  const remark = withInstallWarning(
    state,
    module,
    withUntypedWarning(state, module, item.outcome.remark),
  );
  endModule(state, module, 'succeeded', successNote(state, module, remark), events);
  if (item.outcome.images !== undefined)
    failIfMixed(state, module.run, item.outcome.images, events);
  maybeEndRun(state, module.run, events);
}

/** Fails a live run that has results from two different images for one of these names. */
export function failIfMixed(
  state: CellState,
  run: RunRecord,
  images: readonly ImagePin[],
  events: CellEvent[],
): void {
  if (isRunFinal(run.phase) || (run.flow?.ending ?? null) !== null) return;
  const mixed = images.find((image) => isMixed(run, image));
  if (mixed === undefined || mutant(state.hooks, 'mixed-images-merged')) return;
  const reason = isPackagePin(mixed)
    ? sentence('packagesDiffer', { packages: requestText(mixed) })
    : sentence('imagesDiffer', { image: mixed.name });
  failRun(state, run, reason, events);
}
