/**
 * Notifies the receivers of the occasions of a trigger that will have no result: they were missed,
 * skipped or refused, or their runs are replaced each time or by other work. All of them are the
 * event `failure`. `notify-skipped-occasion.ts` and `notify-replaced-run.ts` decide which are sent.
 */
import type { UnstartedCause } from '../../../records/automation/notifications.ts';
import type { Occasion } from '../../../records/automation/trigger.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { formatCount } from '../../../core/text/count.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { parseRunId } from '../../../core/cell/spec/run-id.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { runsOfKey } from '../../../core/cell/state/requests/duplicates.ts';
import { isFired, liveRunsOf, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import { blockedOccasions } from '../../triggers/core/occasions/blocked.ts';
import { pipelineNameOf } from '../../triggers/core/occasions/pipeline-name.ts';
import { progressOf } from '../../triggers/core/occasions/progress.ts';
import { entryOfRun } from '../../triggers/core/occasions/results.ts';
import { overlapOf, triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { supersedes } from '../../../core/cell/occasions/replacement.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import {
  occasionText,
  workOf,
  workOfOccasion,
  type Work,
} from '../../../core/cell/occasions/subject.ts';
import { decideReplacedRun } from './notify-replaced-run.ts';
import { decideSkippedOccasion } from './notify-skipped-occasion.ts';
import { describe } from './occurrences.ts';
import { owe } from './outbox.ts';
import { receiversOf, type Subject } from './receivers.ts';
import { extendStreak, type Fault } from './streaks.ts';
import { FAILED_JOBS_MAX } from '../../../records/automation/trigger-limits.ts';

const faults: Readonly<Record<Occasion['outcome'] | UnstartedCause, Fault | undefined>> = {
  fired: undefined,
  fetching: undefined,
  paused: undefined,
  elsewhere: undefined,
  duplicate: undefined,
  ignored: undefined,
  refused: 'failed',
  failed: 'failed',
  late: 'late',
  overlap: 'blocked',
  full: 'blocked',
  replaced: 'blocked',
};

const fates: Readonly<Record<UnstartedCause, string>> = {
  refused: 'refused',
  failed: 'could not start',
  late: 'missed',
  overlap: 'skipped',
  full: 'skipped',
  replaced: 'replaced',
};

type Fire = CommandOf<'fire'> & { readonly isBackfill?: boolean };

/** One occasion without a result, or several scheduled times. */
interface Unstarted extends Pick<Occasion, 'kind' | 'id' | 'since' | 'time'>, Work {
  readonly trigger: string;
  readonly triggerId: string;
  readonly cause: UnstartedCause;
  readonly reason: string;
  /** The default is the fault of `cause`. */
  readonly fault?: Fault;
  /** The fault from which the notification's ID is derived. The default is `fault`. */
  readonly idFault?: Fault;
  /** Whether it is reported even if the same work has failed recently. */
  readonly isNew?: boolean;
  /** The commit that is never built. The default is that of `subject`. */
  readonly commit?: string;
  /** When its fetch began, which tells a redelivery from the attempts before it. */
  readonly fetchedAt?: number | undefined;
}

/**
 * Reports an occasion that has started no run, unless a user chose that or it will be tried again.
 * @param entry The entry that was just added to the history, with its full `detail`.
 * @param before The history without it.
 */
export function notifySkipped(
  state: CellState,
  command: Fire,
  entry: Occasion,
  before: readonly Occasion[],
): void {
  const { kind, outcome } = entry;
  const fault = faults[outcome];
  if (fault !== undefined && isMuted(state, fault)) return;
  let blocked: Occasion[] | undefined;
  const blockedTimes = (): Occasion[] =>
    (blocked ??= blockedOccasions(progressOf(state, command.row).history, kind));
  const decision = decideSkippedOccasion({
    kind,
    outcome,
    isRepeat: () =>
      before.some((one) => isSameOccasion(one, entry) && faults[one.outcome] === fault),
    isScheduleBlocked: () => blockedTimes().length > 0,
  });
  switch (decision) {
    case 'reportOccasion':
      return reportSkipped(state, command, entry, before, [entry]);
    case 'reportBlockedTimes':
      return reportSkipped(state, command, entry, before, blockedTimes());
    case 'silent':
      return;
  }
}

function isSameOccasion(a: Occasion, b: Occasion): boolean {
  return a.kind === b.kind && a.id === b.id;
}

/** @param lost The occasions that the notification stands for, newest first. */
function reportSkipped(
  state: CellState,
  command: Fire,
  entry: Occasion,
  before: readonly Occasion[],
  lost: readonly Occasion[],
): void {
  const { name: trigger, row: triggerId } = command;
  const row = triggerRow(state, trigger, triggerId)!;
  const text = triggerValueOf(row.versions[0]).spec;
  const stored = decodeStoredRun(text);
  const given = command.spec === '' ? stored : decodeStoredRun(command.spec);
  const isValid = stored !== undefined && specProblem(stored) === undefined;
  const cause = entry.outcome as UnstartedCause;
  const fetchedAt = before.find(
    (one) => isSameOccasion(one, entry) && one.outcome === 'fetching',
  )?.time;
  report(
    state,
    { spec: isValid ? stored : { name: '' }, standsFor: pipelineNameOf(state, row) },
    {
      ...entry,
      ...workOfOccasion(command, given, stored),
      since: Math.min(lost.at(-1)!.since, (cause === 'late' && command.missed?.first) || Infinity),
      trigger,
      triggerId,
      cause,
      reason: reasonOf(entry, lost.length),
      // The sender may have been told that the delivery is pending, and its commit is never built.
      isNew: fetchedAt !== undefined,
      fetchedAt,
    },
  );
}

function reasonOf({ kind, outcome, run, detail }: Occasion, count: number): string {
  const what = kind === 'schedule' ? formatCount(count, 'scheduled time') : 'a delivery';
  switch (outcome) {
    case 'late':
      return 'the cluster was off, asleep or without a leader; only the last missed time is made up, and only within the catch-up window';
    case 'overlap':
      return `${what} ${count === 1 ? 'was' : 'were'} skipped, because run ${parseRunId(run).short} has not finished`;
    case 'full':
      if (detail === String(FAILED_JOBS_MAX))
        return `${what} was skipped, because the failed jobs of the task fill its share`;
      return `${what} was skipped, because the trigger has reached its limit of ${detail} unfinished runs`;
    default:
      return detail;
  }
}

/**
 * Reports a run that a newer one has replaced, if no newer run does its work, or if the runs before
 * it were replaced too.
 */
export function notifyLostRun(state: CellState, run: RunRecord): void {
  if (!isFired(run) || isMuted(state, 'blocked')) return;
  const { name: trigger, kind, time } = run.spec.trigger!;
  // The history may have dropped the entry while the run cleaned up.
  const entry = entryOfRun(state, run);
  const id = run.spec.occasion?.id ?? entry?.id;
  if (id === undefined) return;
  const triggerId = triggerIdOf(run);
  const { history } = progressOf(state, triggerId);
  let blocked: Occasion[] | undefined;
  const lostInRow = (): Occasion[] => (blocked ??= blockedOccasions(history, kind));
  const outcome = decideReplacedRun({
    kind,
    isLostBuild: () => isLostBuild(state, run),
    replacesOnOverlap: () => replacesOnOverlap(state, run),
    isFollowedByOtherWork: () => isFollowedByOtherWork(state, run, history),
    isRepeatedlyReplaced: () => entry !== undefined && lostInRow().includes(entry),
  });
  if (outcome === 'silent') return;
  const occasion = { trigger, triggerId, kind, id, time, since: time };
  const what = { ...occasion, ...workOf(run.spec), cause: 'replaced' } as const;
  switch (outcome) {
    case 'reportLostBuild': {
      const reason = `run ${run.shortId} was ${run.reason}, so its commit has no result; repeat it with \`skein runs rerun ${run.shortId}\`, and give the group \`git.ref-key\` or \`queue: max\``;
      // The other side of a partition may report the same run as one of several in a row.
      return report(state, run, {
        ...what,
        fault: 'displaced',
        idFault: 'blocked',
        reason,
        isNew: true,
      });
    }
    case 'reportDisplaced': {
      const reason = `a run for other work has replaced run ${run.shortId}; use \`overlap: queue\` to run everything, or a \`concurrency\` group to say which runs may replace each other`;
      return report(state, run, { ...what, fault: 'displaced', reason, isNew: true });
    }
    case 'reportRepeated': {
      const lost = lostInRow();
      const reason = `newer runs have replaced ${formatCount(lost.length, 'unfinished run')} in a row, most recently run ${run.shortId}`;
      return report(state, run, { ...what, since: lost.at(-1)!.since, reason, commit: '' });
    }
  }
}

/** Whether a run builds a followed repository, and neither a duplicate nor a later build does its work. */
function isLostBuild(state: CellState, run: RunRecord): boolean {
  if (run.spec.occasion?.build === undefined) return false;
  if (mutant(state.hooks, 'group-cancel-not-notified')) return false;
  const doesItsWork = (other: RunRecord): boolean => {
    if (other.requestKey === run.requestKey) return other.phase === 'succeeded';
    // A merge gives imported runs new numbers, so the numbers only break a tie.
    const isLater = (other.submittedAt - run.submittedAt || other.number - run.number) > 0;
    return isLater && supersedes(other, run);
  };
  return ![...state.runs.values()].some(doesItsWork);
}

/** Whether the trigger of a run still exists, and has `overlap: replace` for runs of its kind. */
function replacesOnOverlap(state: CellState, run: RunRecord): boolean {
  const { name, kind } = run.spec.trigger!;
  const row = triggerRow(state, name, triggerIdOf(run));
  return row !== undefined && overlapOf(triggerValueOf(row.versions[0]).on, kind) === 'replace';
}

/** Whether the trigger of a run has later runs, and none of them does the same work. */
function isFollowedByOtherWork(
  state: CellState,
  run: RunRecord,
  history: readonly Occasion[],
): boolean {
  const { time } = run.spec.trigger!;
  const id = triggerIdOf(run);
  const fired = history
    .filter((entry) => entry.outcome === 'fired' && entry.time >= time)
    .flatMap((entry) => runsOfKey(state, occasionKey(id, entry.kind, entry.id)));
  const later = [...fired, ...liveRunsOf(state, id)]
    .filter(({ number, requestKey }) => number > run.number && requestKey !== run.requestKey)
    .map(({ spec }) => workOf(spec));
  const { work, subject } = workOf(run.spec);
  return (
    later.length > 0 &&
    later.every((other) => other.work !== work || other.subject.branch !== subject.branch)
  );
}

function isMuted({ hooks }: CellState, fault: Fault): boolean | undefined {
  if (fault === 'failed') return mutant(hooks, 'refused-run-not-notified');
  if (fault === 'late') return mutant(hooks, 'missed-time-not-notified');
  return mutant(hooks, 'blocked-schedule-not-notified');
}

function report(state: CellState, run: Subject, what: Unstarted): void {
  const {
    trigger,
    triggerId,
    kind,
    id,
    cause,
    since,
    time,
    subject,
    work,
    reason,
    isNew = false,
    commit = subject.commit,
    fetchedAt,
  } = what;
  const pipeline = run.spec.name;
  const fault = what.fault ?? faults[cause]!;
  const streak = {
    pipeline: run.standsFor ?? pipeline,
    trigger,
    branch: subject.branch,
    work,
    fault,
  };
  const named = { trigger, triggerId, pipeline, occasion: `${kind} ${id}` };
  const details = { reason, subject, unstarted: { ...named, cause, since, time } };
  const ending = fault === 'failed' ? 'unstarted' : (what.idFault ?? fault);
  const attempt = fetchedAt !== undefined ? [fetchedAt] : [];
  const occasion = JSON.stringify([triggerId, named.occasion, ending, ...attempt]);
  const failure = {
    time,
    commit,
    occasion: named.occasion,
    label: `${occasionText(what, subject)}: ${fates[cause]}`,
    isAutomatic: kind !== 'manual',
    isNew,
  };
  for (const receiver of receiversOf(state, run)) {
    const counts = extendStreak(state, streak, receiver, failure);
    if (counts === undefined || !receiver.on.includes('failure')) continue;
    owe(state, receiver, occasion, describe('failure', state.now, { ...details, ...counts }));
  }
}
