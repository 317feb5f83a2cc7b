/**
 * The commands `submit` and `submitPart`, which create at most one run per request key. The slow
 * work for a large run (decoding, validating, building the records) happens first, in slices,
 * without changing the state. The state then changes in a single step.
 */
import { assert } from '../../lib/assert.ts';
import { concatInSlices } from '../../lib/bytes.ts';
import { Hasher } from '../../lib/hash.ts';
import { type LogIndex } from '../../lib/ids.ts';
import { runToCompletion, type Slice } from '../../lib/slice.ts';
import type { CommandOf } from '../spec/commands.ts';
import { auditStart } from './audit.ts';
import { cancelRun } from './endings/stop-run.ts';
import { expandFirst } from './finish.ts';
import { moduleEvent } from './endings/close-module.ts';
import {
  firstOf,
  joinGroup,
  lastTurn,
  waitingIn,
  waitsForTurn,
} from '../state/scheduling/groups.ts';
import { touchPipeline } from '../state/history/duration-history.ts';
import { GROUP_WAITING_MAX, LIVE_MODULES_MAX, LIVE_RUNS_MAX } from '../spec/limits.ts';
import { reclaimId } from '../state/lineage/lineage.ts';
import { editRun } from '../state/mutate.ts';
import { refuse, type Applied, type Refusal } from '../spec/reply.ts';
import {
  addPart,
  answerForKey,
  dropUnfinished,
  lastPartOf,
  rememberKey,
} from '../state/requests/requests.ts';
import { prepareRerun } from './rerun/rerun.ts';
import { recordKeptApprovals } from './rerun/approvals.ts';
import { newRunInSlices } from '../state/run-record.ts';
import { checkInSlices, type SpecProblem } from '../spec/run-spec.ts';
import { isFinal, timeAfter, type CellState, type RunRecord } from '../state/state.ts';
import type { CellEvent, Reply, RunSpec } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { withDueTime } from '../waits/due-time.ts';
import { isApproval, openWaitsOf } from '../waits/status.ts';
import { notifyReplaced } from '../../../features/notifications/core/causes.ts';
import { owePendingStatus } from '../../../features/notifications/core/statuses.ts';
import { oversizedProblem } from '../state/users/slots.ts';
import { setStarter } from '../state/users/user.ts';
import { actor, type Actor, type Change } from '../../../records/access.ts';
import { fitOf } from '../spec/record-check.ts';
import { tokenIdOf } from '../submitter.ts';
import { buildRefusal, resumeProblem } from '../secrets/builds.ts';
import { secretsProblem } from '../secrets/lookup.ts';
import { withAlignedValues } from '../state/failed-values/rule.ts';
import { indexRun } from '../state/requests/duplicates.ts';
import { earlierRunsOf, hasFacts } from '../state/requests/facts.ts';
import { settleRequest } from './requests/duplicates.ts';
import { recordRerun, type RerunKind } from './requests/reruns.ts';
import { supersedeUpload } from './requests/uploads.ts';
import { noteReusedKey } from '../state/lineage/tombstones.ts';
import { isBackfilled, isOnHold } from '../state/trigger-runs.ts';
import { isNewerPush, waitsForPush } from '../occasions/replacement.ts';
import { findRun } from '../state/accessors.ts';
import { recordRepeat, withOccasion } from '../../../features/triggers/core/occasions/results.ts';
import { repeatProblem } from '../../../features/triggers/core/occasions/stand-ins.ts';
import { indexLiveRun } from '../state/scheduling/live-runs.ts';
import { replaceDelayed } from './requests/debounce.ts';
import { joinUnfinishedJob } from './requests/unique.ts';
import { unlessRepaired, withRepairs } from '../state/requests/repairs.ts';
import { withKeysOfResume } from './rerun/continued-keys.ts';
import { lastNumber, numberOfEntry } from '../state/lineage/run-numbers.ts';

/** A new run that is not part of the state yet, or the reason why it is refused. */
export type PreparedRun = RunRecord | SpecProblem;

type Submit = CommandOf<'submit'>;
type SubmitPart = CommandOf<'submitPart'>;
type Rerun = CommandOf<'rerun'>;

const isValidActor = fitOf(actor);

function refused(reply: Reply): Applied {
  return { reply, events: [] };
}

/**
 * Builds the run that log entry `index` creates, without changing the state. `state` must stay
 * unchanged until the entry is applied.
 * @returns undefined if the entry creates no run, or can be refused without decoding it.
 */
export function* prepareSubmit(
  state: CellState,
  index: LogIndex,
  command: Submit | SubmitPart | Rerun,
  slice: Slice,
): Generator<undefined, PreparedRun | undefined> {
  if (
    state.cellId === '' ||
    state.closedFor !== '' ||
    answerForKey(state, command.requestKey) !== undefined
  )
    return undefined;
  if (command.type === 'rerun') return yield* prepareRerun(state, index, command, slice);
  if (command.type === 'submit')
    return yield* prepareSpec(state, index, command, command.spec, slice);
  const parts = lastPartOf(state, command);
  return parts === undefined ? undefined : yield* prepareParts(state, index, command, parts, slice);
}

function* prepareParts(
  state: CellState,
  index: LogIndex,
  command: SubmitPart,
  parts: readonly Uint8Array[],
  slice: Slice,
): Generator<undefined, PreparedRun> {
  const spec = yield* state.hooks.decodeSubmit(yield* concatInSlices(parts, slice), slice);
  if (spec === undefined)
    return { code: 'REQUEST_INVALID', message: 'the parts of the submit cannot be decoded' };
  return yield* prepareSpec(state, index, command, spec, slice);
}

function* prepareSpec(
  state: CellState,
  index: LogIndex,
  { requestKey, now, agreedWall, shift }: Submit | SubmitPart,
  spec: RunSpec,
  slice: Slice,
): Generator<undefined, PreparedRun> {
  assert(state.cellId !== '', 'the cell must be initialised before a submit');
  const checked = yield* checkInSlices(spec, slice);
  if ('code' in checked) return checked;
  const before = spec.resumes && findRun(state, spec.resumes.run);
  const unrepeatable = before && (repeatProblem(before) ?? resumeProblem(before));
  if (unrepeatable !== undefined) return unrepeatable;
  const keyed = yield* withKeysOfResume(state, spec, requestKey, before, slice);
  const number = numberOfEntry(state, index, { shift });
  return yield* newRunInSlices(
    {
      home: { cell: state.cellId, number },
      number,
      spec: withAlignedValues(
        state.level,
        withOccasion(
          state,
          withRepairs(state, withDueTime(keyed, agreedWall), unlessRepaired(state, before)),
          before,
        ),
      ),
      requestKey,
      at: timeAfter(state, now),
      revision: index,
    },
    checked,
    slice,
  );
}

/**
 * Adds a prepared run to the state. The key of a refused request may be used again.
 * With `replaces`, the run cancels those that it replaces in its concurrency group. With `isHeld`,
 * it sets no commit status yet, because the commit may have a result from before a restore.
 */
export function submit(
  state: CellState,
  command: Submit | SubmitPart | Rerun,
  prepared: PreparedRun | undefined,
  { replaces = true, isHeld = false, mayJoin = command.type !== 'rerun' } = {},
): Applied {
  const { type, requestKey, legacyKeys, by } = command;
  const stored = answerForKey(state, requestKey);
  if (stored !== undefined) return refused(stored);
  assert(prepared !== undefined, 'a submit with a new request key must have been prepared');
  if ('code' in prepared) return refused(refuse(prepared.code, prepared.message));
  const run = prepared;
  assert(
    run.number === lastNumber(state) && run.submittedAt === state.now,
    'a run must be prepared for the entry that adds it',
  );
  const joined = mayJoin ? joinUnfinishedJob(state, run.spec, requestKey) : undefined;
  if (joined !== undefined) return refused(joined);
  if (state.runs.size - state.finished.size >= LIVE_RUNS_MAX)
    return refused(
      refuse(
        'LIMIT_EXCEEDED',
        `the cluster has reached its limit of ${LIVE_RUNS_MAX} unfinished runs`,
      ),
    );
  if (state.liveModules + run.modules.length > LIVE_MODULES_MAX) {
    return refused(
      refuse(
        'LIMIT_EXCEEDED',
        `this run would exceed the limit of ${LIVE_MODULES_MAX} modules in unfinished runs`,
      ),
    );
  }
  const { concurrency } = run.spec;
  if (concurrency?.queue === 'max' && waitingIn(state, concurrency) >= GROUP_WAITING_MAX)
    return refused(
      refuse(
        'LIMIT_EXCEEDED',
        `concurrency group ${concurrency.group} has reached its limit of ${GROUP_WAITING_MAX} waiting runs`,
      ),
    );
  const refusal = refusalOf(state, run, by);
  if (refusal !== undefined) return refused(refusal);
  editRun(state, run).earlierRuns = earlierRunsOf(state, requestKey);
  state.runs.set(run.number, run);
  indexRun(state, run);
  indexLiveRun(state, run);
  reclaimId(state, run.number);
  const writable = editRun(state, run);
  writable.turn = lastTurn(state, run);
  if (legacyKeys === true) writable.legacyKeyPrefix = run.runId;
  if (by !== undefined) {
    const change = submissionOf(run, by, type === 'rerun' ? 'runs.rerun' : 'runs.submit');
    if (auditStart(state, change, run.spec.name))
      setStarter(writable, by, tokenIdOf(state, by.name));
  }
  state.liveModules += run.modules.length;
  state.established = true;
  rememberKey(state, requestKey, run.number);
  noteReusedKey(state, run);
  if (command.type === 'rerun' || command.awaitsFiles !== true) supersedeUpload(state, requestKey);
  touchPipeline(state, run.spec.name);
  recordRepeat(state, run);
  if (!isHeld) owePendingStatus(state, run);
  if (type === 'rerun') recordKeptApprovals(state, run);
  const events: CellEvent[] = [
    { type: 'runSubmitted', run: run.number, runId: run.runId, at: state.now },
    ...takenOver(state, run),
  ];
  joinGroup(state, run);
  if (replaces) replaceOthers(state, run, events);
  replaceDelayed(state, run, events);
  expandFirst(state, run, events);
  recordRerun(state, run, events, kindOf(command));
  // An interrupted merge may have brought a cancel or a pause without its run.
  if (hasFacts(state, requestKey)) settleRequest(state, run, events);
  return { reply: { type: 'run', run: run.number, runId: run.runId, duplicate: false }, events };
}

/** Applies one job of `submitJobs`. Its run is small, and so needs no slices. */
export function submitAtOnce(state: CellState, command: Submit): Applied {
  const prepared = runToCompletion((slice) =>
    prepareSubmit(state, state.appliedIndex, command, slice),
  );
  return submit(state, command, prepared);
}

/** Returns why a new run must be refused, however few others there are. */
export function refusalOf(state: CellState, run: RunRecord, by?: Actor): Refusal | undefined {
  // An actor that cannot be recorded is ignored, which must not drop a slot limit.
  if (by?.cap !== undefined && !isValidActor(by))
    return refuse('REQUEST_INVALID', 'the slot limit of the token cannot be recorded');
  const invalid = oversizedProblem(run.spec, by) ?? buildRefusal(run.spec);
  if (invalid !== undefined) return refuse('REQUEST_INVALID', invalid);
  const unusable = secretsProblem(state, run);
  return unusable === undefined ? undefined : refuse('SECRET_UNAVAILABLE', unusable);
}

/** Returns the audit entry for the start of a run. */
export function submissionOf(
  { runId, requestKey }: Pick<RunRecord, 'runId' | 'requestKey'>,
  by: Actor,
  action: string,
): Change {
  // After a split, two cells may give the same id to different runs.
  const id = new Hasher().text(runId).text(requestKey).hex();
  return { id, by, action, target: runId, isAdmin: false };
}

/** Says how a new run continues an earlier one, if it does. */
function kindOf(command: Submit | SubmitPart | Rerun): RerunKind {
  if (command.type !== 'rerun') return 'resume';
  return command.failedOnly && command.modules.length === 0 ? 'failed' : 'explicit';
}

/**
 * Cancels the runs that a new run replaces in its concurrency group. These are the waiting runs
 * (by default, only the older builds of a pushed ref) and, with `cancel-in-progress`, the running
 * one, whose clean-up modules still run. The newest run is cancelled first, so that no run starts
 * only to be cancelled.
 */
function replaceOthers(state: CellState, run: RunRecord, events: CellEvent[]): void {
  const { concurrency } = run.spec;
  if (concurrency === undefined || run.group === null) return;
  const { group: name, cancelInProgress, queue } = concurrency;
  const holder = firstOf(state, run.group) ?? run;
  const names = { run: run.shortId, group: name };
  const approval = cancelInProgress ? undefined : openWaitsOf(holder).find(isApproval);
  const reason =
    approval !== undefined
      ? sentence('replacedBehindApproval', { ...names, holder: holder.shortId })
      : sentence('replaced', names);
  for (const other of [...run.group.runs].toReversed()) {
    if (other === run || isOnHold(state, other) || isBackfilled(other)) continue;
    if (waitsForPush(state, run, other)) continue;
    const waits = waitsForTurn(state, other);
    const isCancelled = other.flow?.ending?.cancelled === true;
    const replacesWaiting =
      run.spec.waitsInOrder === true ? isNewerPush(run, other) : queue === 'single';
    if (waits && replacesWaiting && approval !== undefined) notifyReplaced(state, other, approval);
    if (waits ? replacesWaiting : cancelInProgress && !isCancelled)
      cancelRun(state, other, reason, events, true, 'replaced');
  }
}

/**
 * Stores one part of a large submit, and creates the run after the last part.
 * @param prepared Set for the last part.
 */
export function submitPart(
  state: CellState,
  command: SubmitPart,
  prepared: PreparedRun | undefined,
): Applied {
  const stored = answerForKey(state, command.requestKey);
  if (stored !== undefined) {
    dropUnfinished(state, command.requestKey);
    return refused(stored);
  }
  const added = addPart(state, command);
  if (added !== 'whole') return refused(added.reply);
  return submit(state, command, prepared);
}

/** Returns the events for the items and results that a rerun reused from the previous run. */
function takenOver(state: CellState, run: RunRecord): CellEvent[] {
  if (run.rerunOf === 0) return [];
  const expanded = Array.from(run.expansions.values(), ({ template, first, count }): CellEvent => ({
    type: 'expanded',
    run: run.number,
    runId: run.runId,
    module: template,
    first,
    count,
    at: state.now,
  }));
  return [
    ...expanded,
    ...run.modules
      .filter(({ phase }) => isFinal(phase))
      .map((module) => moduleEvent(state, module)),
  ];
}
