/**
 * The log command `fire`, which starts the run for one occasion of a trigger or records why there is
 * none. See src/features/triggers/DESIGN.md.
 */
import { SEEN_FILES_MAX, seenFile } from '../../../records/automation/files.ts';
import type { Build } from '../../../records/automation/repository.ts';
import {
  CATCH_UP_DEFAULT_MS,
  FAILED_JOBS_MAX,
  FETCHING_PER_TRIGGER_MAX,
  HELD_RUNS_PER_TRIGGER_MAX,
  LIVE_RUNS_PER_TRIGGER_MAX,
  OCCASION_LENGTH_MAX,
  TRIGGER_TIME_MAX,
} from '../../../records/automation/trigger-limits.ts';
import type { Occasion, SkipReason, Subject } from '../../../records/automation/trigger.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { type CellId, type RunId } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { oweFinalStatus, owePendingStatus } from '../../notifications/core/statuses.ts';
import { fitWords } from '../../../core/text/phrase.ts';
import { notifySkipped } from '../../notifications/core/unstarted.ts';
import { cancelRun } from '../../../core/cell/rules/endings/stop-run.ts';
import { runPause } from '../../../core/cell/rules/pause.ts';
import { joinUnfinishedJob } from '../../../core/cell/rules/requests/unique.ts';
import { submit } from '../../../core/cell/rules/submit.ts';
import { withTrust } from '../../../core/cell/secrets/trust.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { fitOf } from '../../../core/cell/spec/record-check.ts';
import { ok, refuse, type Applied, type Reply } from '../../../core/cell/spec/reply.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import { cancelledFor, findRun } from '../../../core/cell/state/accessors.ts';
import type { Origin } from '../../../core/cell/state/lineage/lineage-state.ts';
import {
  isInTransit,
  numberOf,
  setOrigins,
  TRIGGER_ORIGIN_MIN,
} from '../../../core/cell/state/lineage/lineage.ts';
import { answerForKey } from '../../../core/cell/state/requests/requests.ts';
import { isGeneratedKey } from '../../../core/cell/state/requests/key-eviction.ts';
import { earlierRunsOf } from '../../../core/cell/state/requests/facts.ts';
import { findTombstone } from '../../../core/cell/state/lineage/tombstones.ts';
import { newRun } from '../../../core/cell/state/run-record.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import {
  holdCapacity,
  liveRunsOf,
  refOf,
  fillsTrigger,
} from '../../../core/cell/state/trigger-runs.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { withDueTime } from '../../../core/cell/waits/due-time.ts';
import { isFullOfFailures } from './alerts.ts';
import { holdReason, heldUntil } from './holds.ts';
import { closeFetch, isTrusted, progressOf } from './occasions/progress.ts';
import { olderPreparerProblem, olderWorkerProblem } from '../../../upgrade/state/older-node.ts';
import {
  enqueue,
  queuedBuild,
  repositoryStateOf,
  spaceIn,
} from '../../repositories/core/build-queue.ts';
import { followedWork } from '../../repositories/core/known-refs.ts';
import { outlineOf } from './outline.ts';
import { advance, record } from './progress.ts';
import {
  isTriggerPaused,
  leavesSchedules,
  overlapOf,
  triggerRow,
  triggerValueOf,
} from '../../../core/cell/occasions/rows.ts';
import { isProtectedPush, isPushBuild } from '../../../core/cell/occasions/replacement.ts';
import { hasSeen, rememberFile, seenCount } from './seen-files.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { workOfOccasion } from '../../../core/cell/occasions/subject.ts';
import { withAlignedValues } from '../../../core/cell/state/failed-values/rule.ts';
import { endPauses, withdrawTime } from './withdrawals.ts';
import { fitsLane, laneOfRun, storeJob } from '../../../core/cell/rules/backlog/accept.ts';
import { firedRun } from '../../../core/cell/occasions/fired-run.ts';
import { withJobSettings } from '../../../core/cell/spec/job-settings.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import { admissionOf, ownRunOf, storedJobOf } from './jobs.ts';
import { answerForKeptKey, keepKey } from './keep-keys.ts';
import { countBesideKept, keepDelivery, keepsDeliveries } from './kept-deliveries.ts';
import { failDelivery } from './problem-runs.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { rememberJob, startedJob } from '../../../core/cell/state/requests/started-jobs.ts';
import { lastNumber } from '../../../core/cell/state/lineage/run-numbers.ts';
import { applyEach } from '../../../core/cell/batches/apply.ts';
import { firesOf } from '../../../core/cell/batches/commands.ts';
import { Lane } from '../../../core/cell/state/backlog/lane.ts';

const isSeenFile = fitOf(seenFile);

export interface Fire extends CommandOf<'fire'> {
  /** Is shared by the jobs of one entry. `lane` is where the latest record of them was stored. */
  readonly batch?: { lane?: Lane };
  /** Set if a backfill asks for the run, which then leaves the trigger's other runs alone. */
  readonly isBackfill?: true;
  /** Set for a delivery during a pause, whose run waits for the resume. */
  readonly isKept?: true;
  /** The run that `parent` names. */
  readonly caller?: RunRecord;
  /** Set for a revision of a followed repository. `since` is that of its entry in the queue. */
  readonly repository?: {
    readonly build: Build;
    readonly overlap: ReturnType<typeof overlapOf>;
    readonly since: number;
  };
}

export function fire(state: CellState, command: Fire): Applied {
  const { name, row: id, file } = command;
  const parent = command.parent === undefined ? undefined : findRun(state, command.parent);
  if (parent !== undefined) return fireForTask(state, command, parent);
  if (file === undefined || triggerRow(state, name, id) === undefined)
    return fireOccasion(state, command);
  if (!isSeenFile(file)) return only(refuse('REQUEST_INVALID', 'the file is not valid'));
  // The trigger remembers a file for longer than it remembers the ID of the file's run.
  if (hasSeen(state, id, file.digest))
    return only(
      earlierRun(state, command) ?? { type: 'run', run: 0, runId: '' as RunId, duplicate: true },
    );
  if (seenCount(state, id) >= SEEN_FILES_MAX)
    return skip(state, command, 'refused', { detail: `${SEEN_FILES_MAX} files have been seen` });
  const applied = fireOccasion(state, command);
  if (applied.reply.type === 'run' && !mutant(state.hooks, 'seen-file-not-recorded'))
    rememberFile(state, id, file);
  return applied;
}

export function fireJobs(state: CellState, batch: CommandOf<'fireJobs'>): Applied {
  const shared: Fire['batch'] = {};
  const jobs = firesOf(batch).map((job) => Object.assign(job, { batch: shared }));
  return applyEach(state, jobs, fire);
}

/** Starts a job for a task, unless its run or one that this repairs has already started it. */
function fireForTask(state: CellState, command: Fire, parent: RunRecord): Applied {
  const key = occasionKey(command.row, command.kind, command.occasion);
  const runId = startedJob(state, parent, key);
  if (runId !== undefined) return only({ type: 'run', run: 0, runId, duplicate: true });
  const applied = fireOccasion(state, { ...command, caller: parent });
  if (applied.reply.type === 'run') rememberJob(state, parent, key, applied.reply.runId);
  return applied;
}

function fireOccasion(state: CellState, command: Fire): Applied {
  const { name, row: id, version, kind, occasion } = command;
  const row = triggerRow(state, name, id);
  if (row === undefined) return only({ type: 'skipped', reason: 'removed', detail: '' });
  if (kind === 'schedule' && !(/^[1-9]\d*$/.test(occasion) && Number(occasion) <= TRIGGER_TIME_MAX))
    return only(refuse('REQUEST_INVALID', 'the occasion of a schedule must be a time'));
  if (!occasion.isWellFormed()) return only(refuse('REQUEST_INVALID', 'the occasion is not valid'));
  const earlier = kind === 'schedule' ? undefined : earlierRun(state, command);
  if (earlier !== undefined && !(command.batch && mutant(state.hooks, 'job-of-batch-repeated'))) {
    closeFetch(state, id, { kind, id: occasion });
    return only(earlier);
  }
  if (row.versions[0].id !== version)
    return only({ type: 'skipped', reason: 'changed', detail: '' });
  if (kind === 'schedule') return fireScheduled(state, row, command);
  const isPaused = kind !== 'manual' && isTriggerPaused(state, id);
  const isKept = isPaused && kind === 'webhook' && keepsDeliveries(state);
  if (isPaused && !isKept) return skip(state, command, 'paused');
  const applied = start(state, row, isKept ? { ...command, isKept } : command);
  keepKey(state, row, command, applied.reply);
  return applied;
}

function only(reply: Reply): Applied {
  return { reply, events: [] };
}

/** The occasion of a failed time that a backfill repeats has a suffix. */
function timeOf({ kind, occasion, wall }: Fire): number {
  return kind === 'schedule' ? Number.parseInt(occasion, 10) : wall;
}

/** Returns the reply for an occasion that already has a run. The history outlasts request keys. */
export function earlierRun(state: CellState, { row, kind, occasion }: Fire): Reply | undefined {
  const key = occasionKey(row, kind, occasion);
  const known = answerForKey(state, key) ?? answerForKeptKey(state, key);
  if (known !== undefined) return known;
  const fired = firedEntry(state, row, { kind, occasion });
  return fired && { type: 'run', run: 0, runId: fired.run as RunId, duplicate: true };
}

function firedEntry(
  state: CellState,
  id: string,
  { kind, occasion }: Pick<Fire, 'kind' | 'occasion'>,
): Occasion | undefined {
  return progressOf(state, id).history.find(
    (entry) => entry.outcome === 'fired' && entry.kind === kind && entry.id === occasion,
  );
}

function fireScheduled(state: CellState, row: Row, command: Fire): Applied {
  const { wall, missed } = command;
  const time = timeOf(command);
  if (command.withdraws === true) return withdrawTime(state, row.id, time);
  const { firedUpTo } = progressOf(state, row.id);
  const doneUpTo = isTrusted(firedUpTo, wall) ? firedUpTo : 0;
  if (time <= doneUpTo)
    return command.withheld?.reason === 'failed' && isPassedOver(state, row.id, time)
      ? skip(state, command, 'failed', command.withheld)
      : only(ok);
  // The leader expected a skip. The time stays due, and the leader now compiles its run.
  if (command.spec === '' && command.withheld === undefined && needsCompiling(state, row, command))
    return only(ok);
  const reason = scheduleSkip(state, row, command);
  const earlier = earlierRun(state, command);
  if (missed !== undefined && missed.last > doneUpTo && missed.first <= missed.last) {
    const outcome = reason === 'paused' || reason === 'elsewhere' ? reason : 'late';
    const range = { id: String(missed.last), time: missed.last, since: missed.first };
    // If this time is late too, one notification covers all of them.
    const isCovered = reason === 'late' && earlier === undefined;
    recordSkip(state, command, { ...entryOf(command), ...range, outcome }, !isCovered);
  }
  // A time that is left to another cell stays due, because that cell may not fire it either.
  if (reason !== 'elsewhere') advance(state, row.id, time, wall);
  if (earlier !== undefined && reason !== 'elsewhere') return only(earlier);
  return reason === undefined ? start(state, row, command) : skip(state, command, reason);
}

/** Whether a time is no longer due and has no entry, as when a new schedule overtakes its listing. */
export function isPassedOver(state: CellState, id: string, time: number): boolean {
  const { firedUpTo, history } = progressOf(state, id);
  return (
    time <= firedUpTo &&
    !history.some((entry) => entry.kind === 'schedule' && entry.since <= time && time <= entry.time)
  );
}

export function isCompiledEachRun(row: Row): boolean {
  return outlineOf(row).isCompiledEachRun;
}

/** Whether a scheduled time has to bring its own run. One that is skipped anyway does not. */
export function needsCompiling(state: CellState, row: Row, command: Fire): boolean {
  return isCompiledEachRun(row) && mayStartRun(state, row, command);
}

/** Whether the leader compiles the run of a scheduled time, which the reducer may not require. */
export function wantsCompiling(state: CellState, row: Row, command: Fire): boolean {
  return isCompiledByLeader(row) && mayStartRun(state, row, command);
}

export function isCompiledByLeader(row: Row): boolean {
  return isCompiledEachRun(row) || outlineOf(row).isCheckedEachRun;
}

function mayStartRun(state: CellState, row: Row, command: Fire): boolean {
  if ((scheduleSkip(state, row, command) ?? earlierRun(state, command)) !== undefined) return false;
  return (
    overlapOf(triggerValueOf(row.versions[0]).on, 'schedule') !== 'skip' ||
    timeOf(command) <= heldUntil(state, row.id) ||
    liveRunsOf(state, row.id).every(
      (run) =>
        isInTransit(state, run.number) || (ignoresJobs(state, row, command) && isJobRun(run)),
    )
  );
}

/** Whether a scheduled time of a task overlaps its jobs, as these overlap each other by default. */
function ignoresJobs(state: CellState, row: Row, { kind }: Fire): boolean {
  const isDefault = triggerValueOf(row.versions[0]).on.overlap === 'default';
  return kind === 'schedule' && isDefault && supports(state.level, 'schedulesBesideJobs');
}

function isJobRun({ spec }: RunRecord): boolean {
  const isManual = spec.trigger!.kind === 'manual' && spec.occasion?.build === undefined;
  return isManual && submittedTaskOf(spec) !== undefined;
}

function scheduleSkip(state: CellState, row: Row, command: Fire): SkipReason | undefined {
  const { catchUpMs } = triggerValueOf(row.versions[0]).on;
  if (leavesSchedules(state)) return 'elsewhere';
  if (isTriggerPaused(state, row.id) && !mutant(state.hooks, 'trigger-pause-ignored'))
    return 'paused';
  if (command.wall - timeOf(command) > (catchUpMs || CATCH_UP_DEFAULT_MS)) return 'late';
  return hasEqualTrigger(state, row, command) ? 'duplicate' : undefined;
}

/**
 * Whether another trigger with the same name, schedule and run fires this time. That is the oldest
 * one that is not paused, unless a newer one has already fired in its own cell.
 */
function hasEqualTrigger(state: CellState, row: Row, command: Fire): boolean {
  const rows = state.tables.triggers.rows.get(command.name)!;
  if (rows.length === 1 || mutant(state.hooks, 'equal-triggers-both-fire')) return false;
  const work = (one: Row): string => {
    const { on, spec } = triggerValueOf(one.versions[0]);
    return JSON.stringify(on.schedule) + followedWork(one) + spec;
  };
  return rows.some((other, position) => {
    if (other === row || work(other) !== work(row)) return false;
    const isFirst = position < rows.indexOf(row) && !isTriggerPaused(state, other.id);
    return isFirst || firedEntry(state, other.id, command) !== undefined;
  });
}

function entryOf(command: Fire, known?: Subject): Occasion {
  const { kind, occasion: id, push } = command;
  const time = timeOf(command);
  const hasSubject = kind === 'webhook' || command.repository !== undefined;
  const subject = hasSubject ? (known ?? (push && { file: '', ...push })) : undefined;
  const entry = { kind, id, time, since: time, outcome: 'fired', run: '', detail: '' } as const;
  return { ...entry, ...(subject && { subject }), ...(command.isBackfill && { backfill: true }) };
}

export function skip(
  state: CellState,
  command: Fire,
  reason: SkipReason,
  { run = '', detail = '' }: { readonly run?: string; readonly detail?: string } = {},
): Applied {
  const failure = reason === 'failed' || reason === 'refused' ? reason : undefined;
  const failed = failure && failAcceptedDelivery(state, command, failure, detail);
  // The refusal of a commit's pipeline gets a run of its own.
  if (reason !== 'refused' || command.repository?.build.role !== 'pipeline')
    recordSkip(state, command, { ...entryOf(command), outcome: reason, run, detail });
  return {
    reply: { type: 'skipped', reason, detail: run || detail },
    events: failed?.events ?? [],
  };
}

/** Returns the open entry of a delivery that was accepted before its fetch. */
function acceptedFetch(state: CellState, command: Fire): Occasion | undefined {
  if (command.kind !== 'webhook' || !supports(state.level, 'keptDeliveries')) return undefined;
  return progressOf(state, command.row).history.find(
    ({ outcome, id }) => outcome === 'fetching' && id === command.occasion,
  );
}

function failAcceptedDelivery(
  state: CellState,
  command: Fire,
  reason: 'failed' | 'refused',
  problem: string,
): Applied | undefined {
  const fetch = acceptedFetch(state, command);
  if (fetch === undefined || mutant(state.hooks, 'unprepared-delivery-has-no-run'))
    return undefined;
  const { name } = command;
  const row = triggerRow(state, name, command.row)!;
  const code = reason === 'failed' ? 'SOURCE_FETCH_FAILED' : 'REQUEST_INVALID';
  return failDelivery(state, { name, row }, fetch, { code, problem });
}

function recordSkip(state: CellState, command: Fire, entry: Occasion, notifies = true): void {
  const { history } = progressOf(state, command.row);
  record(state, command.row, { ...entry, detail: fitWords(entry.detail, OCCASION_LENGTH_MAX) });
  if (notifies) notifySkipped(state, command, entry, history);
}

/** Whether the history has room for another open delivery, which it must not forget. */
function canFetch(state: CellState, { row, occasion }: Fire): boolean {
  const { history } = progressOf(state, row);
  const others = history.filter(({ outcome, id }) => outcome === 'fetching' && id !== occasion);
  return others.length < FETCHING_PER_TRIGGER_MAX;
}

/** Queues a scheduled time of a followed repository. Its stored run never starts. */
function queueTime(state: CellState, row: Row, command: Fire): Applied {
  if (command.kind !== 'schedule' || command.isBackfill === true)
    return skip(state, command, 'refused', {
      detail: 'the trigger follows a repository; use `skein trigger run` on an up-to-date node',
    });
  if (spaceIn(repositoryStateOf(state, row).queue).build <= 0)
    return skip(state, command, 'refused', { detail: 'too many commits wait to be built' });
  enqueue(state, row, queuedBuild({ ref: 'HEAD', commit: '' }, timeOf(command), command.occasion));
  return only(ok);
}

/** Whether `overlap` applies to a run. A schedule and a push neither skip nor replace each other. */
function overlaps({ repository, kind }: Fire, run: RunRecord): boolean {
  if (repository === undefined) return true;
  const isAlike = (kind === 'schedule') === (run.spec.trigger!.kind === 'schedule');
  return isAlike && refOf(run) === repository.build.revision.ref;
}

export function start(state: CellState, row: Row, command: Fire): Applied {
  const { name, kind, occasion, legacyKeys, by, job, isBackfill = false, isKept = false } = command;
  const withheld = mutant(state.hooks, 'withheld-delivery-fires') ? undefined : command.withheld;
  if (withheld?.reason === 'failed') return skip(state, command, 'failed', withheld);
  const { on, spec: stored } = triggerValueOf(row.versions[0]);
  const build = command.repository?.build;
  if (on.repository !== undefined && (build === undefined || command.spec === ''))
    return queueTime(state, row, command);
  const overlap = isBackfill ? 'allow' : (command.repository?.overlap ?? overlapOf(on, kind));
  const base = command.spec ? decodeStoredRun(command.spec) : ownRunOf(row);
  if (job !== undefined && (kind !== 'manual' || command.spec || !base || !submittedTaskOf(base)))
    return skip(state, command, 'refused', { detail: 'only a task takes the settings of a job' });
  const given = base && job ? withJobSettings(base, job) : base;
  const requestKey = occasionKey(row.id, kind, occasion);
  // A request that starts no run is not subject to `overlap` or to any limit.
  const joined =
    given && joinUnfinishedJob(state, given, requestKey, isGeneratedKey(occasion), command.caller);
  if (joined !== undefined) return only(joined);
  if (isFullOfFailures(state, row.id))
    return skip(state, command, 'full', { detail: String(FAILED_JOBS_MAX) });
  const held = isBackfill ? undefined : holdReason(state, command, given);
  if (held !== undefined && holdCapacity(state, row.id) <= 0)
    return skip(state, command, 'full', { detail: String(HELD_RUNS_PER_TRIGGER_MAX) });
  // A held run is not skipped and replaces nothing. It waits for the others once it is resumed.
  const isHeld = held !== undefined || isKept;
  const isAlone = isBackfill || isHeld || (build?.role ?? 'pipeline') !== 'pipeline';
  const isJob = kind === 'manual' && overlap === 'allow' && !build;
  const admission = isJob ? admissionOf(state, command, given, held !== undefined) : 'run';
  if (typeof admission === 'number')
    return skip(state, command, 'full', { detail: String(admission) });
  const known = admission === 'record' ? command.batch?.lane : undefined;
  if (known !== undefined && fitsLane(state, known, job!))
    return store(state, known, command, requestKey);
  const live = isAlone || isJob ? [] : liveRunsOf(state, row.id);
  const isBesideJobs = ignoresJobs(state, row, command);
  const earlier =
    live
      .filter((run) => !isBesideJobs || !isJobRun(run))
      .find((run) => overlaps(command, run) && !isInTransit(state, run.number))?.runId ??
    (isAlone || isJob || isBesideJobs ? undefined : storedJobOf(state, row.id));
  if (overlap === 'skip' && earlier !== undefined && !mutant(state.hooks, 'overlap-ignored'))
    return skip(state, command, 'overlap', { run: earlier });
  const replaceable = live
    .filter((run) => overlaps(command, run) && cancelledFor(run) === undefined)
    .filter((run) => isPushBuild(build) || !isProtectedPush(state, run));
  const staying =
    overlap === 'replace'
      ? live.length - replaceable.length
      : live.filter((run) => fillsTrigger(run)).length;
  const runsMax = (kind === 'webhook' && on.webhook?.runsMax) || LIVE_RUNS_PER_TRIGGER_MAX;
  const unfinished = isKept ? countBesideKept(state, row.id, command.push) : staying;
  // The sender of a delivery that was being fetched has been answered, and does not try again.
  if (unfinished >= runsMax && acceptedFetch(state, command) === undefined)
    return skip(state, command, 'full', { detail: String(runsMax) });
  if (withheld !== undefined)
    return canFetch(state, command)
      ? skip(state, command, withheld.reason, withheld)
      : skip(state, command, 'full', { detail: String(FETCHING_PER_TRIGGER_MAX) });

  if (command.spec === '' && isCompiledEachRun(row))
    return skip(state, command, 'refused', {
      detail: 'it was not compiled with its current files',
    });
  const unsupported = olderWorkerProblem(command, stored);
  if (unsupported !== undefined) return skip(state, command, 'refused', { detail: unsupported });
  if (given === undefined)
    return skip(state, command, 'refused', { detail: 'the run cannot be decoded' });
  const registered = command.spec ? decodeStoredRun(stored) : base;
  const lost = registered && olderPreparerProblem(command, { on }, registered, given);
  if (lost !== undefined) return skip(state, command, 'refused', { detail: lost });
  // A replacing run waits too, because the run that it cancels may still be cleaning up.
  const queued = overlap === 'skip' ? isHeld : overlap !== 'allow';
  const work = workOfOccasion(command, given, registered);
  const time = timeOf(command);
  const firing = { name, trigger: row.id, kind, occasion, time, work, queued, build, isBackfill };
  const made = firedRun(given, { ...firing, version: row.versions[0] });
  const isPush =
    kind === 'webhook' && !build && command.push && supports(state.level, 'keptDeliveries');
  const spec = withTrust(state, isPush ? { ...made, isDeliveredPush: true } : made, row);
  const problem = specProblem(spec);
  if (problem !== undefined) return skip(state, command, 'refused', { detail: problem.message });

  const number = lastNumber(state);
  const origin = sharedOrigin(state, command);
  const home = origin ?? { cell: state.cellId as CellId, number };
  // A record is ordered by the wall clock, even if the nodes have not agreed on one yet.
  const wall = command.agreedWall ?? (admission === 'record' ? command.wall : undefined);
  const aligned = withAlignedValues(state.level, withDueTime(spec, wall));
  const run = newRun(home, number, aligned, requestKey, state.now, state.appliedIndex);
  if (admission === 'record') {
    const hasLegacyKeys = legacyKeys === true;
    const request = { base: base!, settings: job!, version: row.versions[0], by, hasLegacyKeys };
    const lane = laneOfRun(state, run, request);
    if (lane instanceof Lane) return store(state, lane, command, requestKey);
    return skip(state, command, 'refused', { detail: lane.message });
  }
  const shared = kind !== 'manual' && !mutant(state.hooks, 'triggered-run-not-shared');
  if (origin !== undefined) setOrigins(state, number, [origin]);
  const request = { requestKey, spec, ...(legacyKeys && { legacyKeys }), ...(by && { by }) };
  const { reply, events } = submit(
    state,
    { type: 'submit', now: state.now, ...request },
    Object.assign(run, { shared }),
    { replaces: !isAlone, isHeld, mayJoin: false },
  );
  if (reply.type === 'error') {
    setOrigins(state, number, []);
    return skip(state, command, 'refused', { detail: reply.message });
  }
  if (build?.role !== 'approval')
    record(state, row.id, { ...entryOf(command, work.subject), run: run.runId });
  // A pause that was ended by a clock far ahead must not cover the times that fire after it.
  if (kind === 'schedule' && !isBackfill && !build) endPauses(state, row.id, timeOf(command) - 1);
  if (held !== undefined) {
    const pause = { now: state.now, run: number, on: true, reason: held };
    events.push(...runPause(state, { type: 'runPause', ...pause }).events);
  }
  if (isKept) keepDelivery(state, run, events);
  // A run that has ended at once, with all modules skipped, is not held after all.
  if (isHeld && isRunFinal(run.phase)) {
    owePendingStatus(state, run);
    oweFinalStatus(state, run);
  }
  if (overlap === 'replace')
    for (const other of replaceable.toReversed())
      if (!isRunFinal(other.phase) && cancelledFor(other) === undefined)
        cancelRun(
          state,
          other,
          sentence('replacedByTrigger', { run: run.shortId }),
          events,
          true,
          'replaced',
        );
  return { reply, events };
}

function store(state: CellState, lane: Lane, command: Fire, requestKey: string): Applied {
  const { row, occasion, job, by, batch, wall: time, agreedWall: wall = time } = command;
  const applied = storeJob(state, lane, { requestKey, occasion, settings: job!, by, time, wall });
  if (batch !== undefined) batch.lane = lane;
  record(state, row, { ...entryOf(command), run: applied.reply.runId });
  return applied;
}

/**
 * Derives the origin that every cell gives to the run of this occasion, so that a merge finds one
 * run. It covers everything that the spec is made from, because a merge pairs the modules of two
 * records by position. The cell is the same for all runs of a trigger.
 * @returns undefined if the run needs an origin of this cell.
 */
function sharedOrigin(state: CellState, command: Fire): Origin | undefined {
  const { row, version, kind, occasion, spec, name } = command;
  if (kind === 'manual' || mutant(state.hooks, 'trigger-origin-local')) return undefined;
  // A problem is not part of the run's text, and two cells may have found different ones.
  if (command.repository?.build.role === 'problem') return undefined;
  // A removed run of this occasion had that origin, and its tombstone and cancel still name it.
  const key = occasionKey(row, kind, occasion);
  if (findTombstone(state, key) !== undefined || earlierRunsOf(state, key).length > 0)
    return undefined;
  const { value } = triggerRow(state, name, row)!.versions[0];
  const hasher = new Hasher().text(version).text(value).text(kind).text(occasion).text(spec);
  const origin = {
    cell: new Hasher().text('trigger').text(row).hex() as CellId,
    number:
      TRIGGER_ORIGIN_MIN + Number.parseInt(hasher.number(timeOf(command)).hex().slice(0, 9), 16),
  };
  return numberOf(state, origin) === undefined ? origin : undefined;
}
