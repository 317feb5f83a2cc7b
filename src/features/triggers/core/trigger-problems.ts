/**
 * Finds what keeps triggers from doing their work. The leader records the result in the log, from
 * where it reaches the receivers, the status, the API and the metrics. A message contains no age or
 * count, because each change of it is a log entry.
 */
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../records/automation/trigger-limits.ts';
import { REJECTIONS_MAX, type ProblemCode } from '../../../records/automation/trigger-problems.ts';
import type { Occasion } from '../../../records/automation/trigger.ts';
import { describeLimit, isWithheld } from '../../../core/cell/secrets/limits.ts';
import { describeUnusable } from '../../../core/cell/secrets/lookup.ts';
import { trustedName } from '../../../core/cell/secrets/trust.ts';
import { absentNodes } from '../../../core/cell/rules/partitions/diverged-cells.ts';
import { isUnlisted, joinedNode } from '../../../core/cell/rules/joined-nodes.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import {
  isHeldForOtherSide,
  leavesTriggeredWork,
} from '../../../core/cell/state/lineage/triggered-work.ts';
import { formatList } from '../../../core/text/list.ts';
import { type CellState, type ModuleRecord } from '../../../core/cell/state/state.ts';
import {
  isApprovalRun,
  isBackfilled,
  isOnHold,
  triggerIdOf,
  fillsTrigger,
} from '../../../core/cell/state/trigger-runs.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { openAlertsOf } from './alerts.ts';
import { blockedOccasions } from './occasions/blocked.ts';
import { laneOf, repositoryStateOf } from '../../repositories/core/build-queue.ts';
import { dismissedAt, rejectionsOf } from './marks.ts';
import { outlineOf } from './outline.ts';
import { isTrusted, progressOf } from './occasions/progress.ts';
import {
  isTriggerPaused,
  leavesSchedules,
  triggerValueOf,
} from '../../../core/cell/occasions/rows.ts';
import { hasOneWatcher } from '../../../core/cell/spec/watched-directory.ts';
import { watchersOf } from './watchers.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { wallText } from '../../../core/lib/wall-text.ts';
import { formatDuration } from '../../../core/text/duration.ts';
import { keyAdvice } from '../../../core/text/health.ts';
import { shellQuote } from '../../../core/text/shell-quote.ts';
import { PlacementCheck } from '../../../core/plan/placement-check.ts';
import { whyStuck, type RunsOfTrigger } from './stuck-runs.ts';
import { failureLoadOf } from '../../../core/cell/retention/failed-jobs.ts';

export interface Problem {
  readonly code: ProblemCode;
  /** Says what is wrong and what to do, without a full stop. */
  readonly message: string;
  /** How long the cause must last with the default timing profile. Other profiles scale it. */
  readonly graceMs: number;
}

const NO_GRACE_MS = 0;
/** Queued commits are not lost, so a burst of them may take an hour. */
const QUEUED_COMMITS_GRACE_MS = 3_600_000;
const UNPLACEABLE_GRACE_MS = 120_000;
/** Every run is idle for a moment between two modules. */
const STUCK_GRACE_MS = 60_000;
/** A cable that is plugged in again this soon needs no notification. */
const HELD_GRACE_MS = 15_000;
const WATCH_FAILED_GRACE_MS = 15_000;
const POLL_FAILED_GRACE_MS = 120_000;
const UNWATCHED_GRACE_MS = 60_000;
/** This leaves another node time to encrypt a secret again after a key rotation. */
const SECRET_GRACE_MS = 15_000;

/** A task is reported when its failed jobs take this much of its share. */
const MANY_FAILURES_LOAD = 0.02;
const JUDGED_WHILE_YIELDING: ReadonlySet<ProblemCode> = new Set<ProblemCode>([
  'elsewhere',
  'many-failures',
  'failures-full',
]);

export interface ProblemFacts {
  /** The time on the log's clock. */
  readonly now: number;
  /** The time of day that most nodes agree on. */
  readonly wall: number;
  /** The names of the secrets that cannot be decrypted. */
  readonly unreadableSecrets: ReadonlySet<string>;
  /** Whether a node's address responds but rejects the handshake, as it does with another key. */
  readonly isRejectedBy?: ((node: NodeId) => boolean) | undefined;
}

export interface ProblemsOfTrigger {
  readonly name: string;
  readonly row: Row;
  readonly problems: readonly Problem[];
}

/** A trigger, with what its checks need. */
interface Subject extends RunsOfTrigger, ProblemFacts {
  readonly state: CellState;
  readonly placement: PlacementCheck;
  readonly row: Row;
  readonly name: string;
  /** The trigger's name, quoted for a shell. */
  readonly quoted: string;
  /** When a user last dismissed the trigger's problems, or 0. */
  readonly dismissedAt: number;
}

type Check = (subject: Subject) => Problem | undefined;

const checks: readonly Check[] = [
  missed,
  (subject) => blocked(subject) ?? refused(subject) ?? lacksFixedPath(subject),
  replaced,
  waitingRuns,
  watchFailed,
  unwatched,
  badSignatures,
  secretUnavailable,
  overdue,
  pollFailed,
];

/** Returns every trigger with its current problems. A paused trigger still takes jobs, and has only their problems. */
export function triggerProblems(state: CellState, facts: ProblemFacts): ProblemsOfTrigger[] {
  const placement = new PlacementCheck(state);
  const unfinished = [...state.live].filter((run) => !isBackfilled(run) && !isApprovalRun(run));
  unfinished.sort((a, b) => a.number - b.number);
  const runs = Map.groupBy(unfinished, triggerIdOf);
  const problemsOf = (name: string, row: Row): Problem[] => {
    const failures = failedJobs(state, name, facts.now);
    if (isTriggerPaused(state, row.id)) return failures;
    const dismissed = dismissedAt(state, row.id);
    const subject: Subject = {
      ...facts,
      state,
      placement,
      row,
      name,
      quoted: shellQuote(name),
      on: triggerValueOf(row.versions[0]).on,
      history: progressOf(state, row.id).history,
      runs: runs.get(row.id) ?? [],
      dismissedAt: isTrusted(dismissed, facts.wall) ? dismissed : 0,
    };
    const others = leavesSchedules(state)
      ? whileYielding(subject)
      : checks.flatMap((check) => check(subject) ?? []);
    return [...others, ...failures];
  };
  return [...state.tables.triggers.rows].flatMap(([name, rows]) =>
    rows.map((row) => ({ name, row, problems: problemsOf(name, row) })),
  );
}

function problem(code: ProblemCode, message: string, graceMs = NO_GRACE_MS): Problem {
  return { code, message: clip(message.toWellFormed(), NOTIFICATION_TEXT_LENGTH_MAX), graceMs };
}

/** The side of a partition that yields cannot judge the other's work, so it keeps what is recorded. */
function whileYielding({ state, row, history, isRejectedBy }: Subject): Problem[] {
  const recorded = openAlertsOf(state, row.id).flatMap(({ code, message }) =>
    JUDGED_WHILE_YIELDING.has(code) ? [] : problem(code, message),
  );
  if (history.find(isScheduled)?.outcome !== 'elsewhere') return recorded;
  const rejecting = absentNodes(state).filter((node) => isRejectedBy?.(node) === true);
  const advice =
    rejecting.length > 0
      ? keyAdvice(rejecting.map((node) => state.nodeNames.get(node) ?? node))
      : 'start them, or if they are off, run `skein cluster recover --vouch`';
  const message = `its scheduled times are left to nodes that this one cannot reach; ${advice}`;
  return [...recorded, problem('elsewhere', message)];
}

function failedJobs(state: CellState, name: string, now: number): Problem[] {
  const load = failureLoadOf(state, name, now);
  if (load < MANY_FAILURES_LOAD) return [];
  const advice = `list them with \`skein runs list --name ${shellQuote(name)} --phase failed\`, and rerun or delete them`;
  return [
    load < 1
      ? problem(
          'many-failures',
          `its failed jobs are piling up, and it will refuse new ones when they fill its share; ${advice}`,
        )
      : problem(
          'failures-full',
          `its failed jobs fill its share, so it refuses new jobs and holds its backlog; ${advice}`,
        ),
  ];
}

function isScheduled({ kind }: Occasion): boolean {
  return kind === 'schedule';
}

function hasSucceeded({ ending }: Occasion): boolean {
  return ending?.result === 'succeeded';
}

/** A missed time counts until a run for that time or a later one has succeeded. */
function missed({ state, row, history, quoted, dismissedAt: after }: Subject): Problem | undefined {
  const late = history.find(({ outcome }) => outcome === 'late');
  if (late === undefined || late.time <= after) return undefined;
  const { since, time } = late;
  if (history.some((entry) => hasSucceeded(entry) && entry.time >= time)) return undefined;
  // If the history has only later runs, the success that ended the problem may have left it.
  const hasEarlierRun = history.some((entry) => entry.outcome === 'fired' && entry.time < time);
  if (!hasEarlierRun && (progressOf(state, row.id).succeededAt ?? 0) > time) return undefined;
  const times = since < time ? `times from ${wallText(since)} to` : 'time';
  return problem(
    'missed',
    `it missed the ${times} ${wallText(time)}; run \`skein trigger run ${quoted}\`, or \`skein trigger dismiss ${quoted}\``,
  );
}

function blocked({ state, row, on, history, runs }: Subject): Problem | undefined {
  const live = runs.filter((run) => !isOnHold(state, run) && !isBackfilled(run));
  const [skipped] = blockedOccasions(history, 'schedule');
  const blocker = live.find(({ runId }) => skipped?.outcome === 'overlap' && runId === skipped.run);
  if (blocker !== undefined)
    return problem(
      'blocked',
      `scheduled times are skipped until run ${blocker.shortId} has finished; see \`skein runs view ${blocker.shortId}\``,
    );
  // Files are meant to wait while the trigger is full.
  const last = history.find(
    ({ kind, outcome }) => outcome === 'fired' || (outcome === 'full' && kind !== 'files'),
  );
  const runsMax = (last?.kind === 'webhook' && on.webhook?.runsMax) || LIVE_RUNS_PER_TRIGGER_MAX;
  const hasQueue = on.repository !== undefined && repositoryStateOf(state, row).queue.length > 0;
  const counted = live.filter((run) => fillsTrigger(run));
  if ((last?.outcome !== 'full' && !hasQueue) || counted.length < runsMax) return undefined;
  return problem(
    'blocked',
    `it starts no runs, because it has reached its limit of ${runsMax} unfinished ones`,
    hasQueue ? QUEUED_COMMITS_GRACE_MS : NO_GRACE_MS,
  );
}

/** A table that is refused stays so until somebody corrects it or its pipeline. */
function refused({ row, history, quoted, dismissedAt: after }: Subject): Problem | undefined {
  const last = history.find(({ outcome }) => outcome === 'fired' || outcome === 'failed');
  if (last?.outcome !== 'failed' || last.time <= after || !outlineOf(row).isCheckedEachRun)
    return undefined;
  return problem(
    'blocked',
    `it could not start its last run: ${last.detail}; correct that and run \`skein trigger run ${quoted}\`, or \`skein trigger dismiss ${quoted}\``,
  );
}

/** Reports ahead of time that the next run would wait. `waitingRuns` reports one that does. */
function lacksFixedPath({ row, runs, placement }: Subject): Problem | undefined {
  if (runs.length > 0) return undefined;
  for (const module of outlineOf(row).withFixedPath) {
    const reason = placement.whyNoFixedPath(module);
    if (reason !== '')
      return problem('blocked', `${module.name} would wait: ${reason}`, UNPLACEABLE_GRACE_MS);
  }
  return undefined;
}

function replaced({ history, quoted, dismissedAt: after }: Subject): Problem | undefined {
  const recent = history.filter(({ time }) => time > after);
  // A run of any kind that ends by itself shows that the trigger works again.
  if (recent.find(({ ending }) => ending !== undefined)?.ending?.result !== 'replaced')
    return undefined;
  const isRepeated = (['schedule', 'webhook', 'files'] as const).some(
    (kind) => blockedOccasions(recent, kind)[0]?.outcome === 'fired',
  );
  if (!isRepeated) return undefined;
  return problem(
    'replaced',
    `each run is replaced by the next before it finishes; see \`skein trigger view ${quoted}\``,
  );
}

function waitingRuns(subject: Subject): Problem | undefined {
  const { state, placement, runs, now } = subject;
  for (const run of runs) {
    const module = run.paused === null ? placement.unplaceableOf(run) : undefined;
    if (module === undefined) continue;
    const message = `no node can take run ${run.shortId}: ${placement.reasonFor(module)}`;
    return problem('unplaceable', message, UNPLACEABLE_GRACE_MS);
  }
  const held = whyHeld(subject);
  if (held !== undefined) return problem('stuck', held, HELD_GRACE_MS);
  const reason = whyStuck(state, subject, now);
  return reason === undefined ? undefined : problem('stuck', reason, STUCK_GRACE_MS);
}

/** Says that runs wait for the other side of a partition, where nobody may be left to run them. */
function whyHeld({ state, runs }: Subject): string | undefined {
  const names = absentNodes(state).map((node) => state.nodeNames.get(node) ?? node);
  if (names.length === 0 || !leavesTriggeredWork(state)) return undefined;
  const isHeld = (module: ModuleRecord): boolean =>
    module.phase === 'ready' &&
    (specOf(module).effectful ? module.run.shared : isHeldForOtherSide(state, module));
  if (!runs.some(({ modules }) => modules.some(isHeld))) return undefined;
  return `its runs wait, because ${formatList(names)} cannot be reached and may run them; for a node that is off, run \`skein node vouch ${shellQuote(names[0]!)}\``;
}

function watchFailed({ state, row, on: { files } }: Subject): Problem | undefined {
  const [first] = files === undefined ? [] : watchersOf(state, row.id, files).failures;
  return first === undefined ? undefined : problem('watch-failed', first, WATCH_FAILED_GRACE_MS);
}

function pollFailed({ state, row, on: { repository } }: Subject): Problem | undefined {
  if (repository === undefined) return undefined;
  if (repository.pollMs === 0) return forkUnlisted(state, row);
  const reason = repositoryStateOf(state, row).pollProblem;
  return reason === ''
    ? undefined
    : problem('poll-failed', `its repository cannot be polled: ${reason}`, POLL_FAILED_GRACE_MS);
}

/** Any other commit gets a failed run in the end, but a fork's waits for as long as listings fail. */
function forkUnlisted(state: CellState, row: Row): Problem | undefined {
  const { queue, delayed } = repositoryStateOf(state, row);
  const hasFork = queue.some((entry) => laneOf(entry) === 'fork');
  if (delayed === undefined || !hasFork) return undefined;
  const message = `a pull request from a fork waits, because the repository cannot be read: ${delayed.problem}`;
  return problem('poll-failed', message, POLL_FAILED_GRACE_MS);
}

function unwatched({ state, row, on: { files } }: Subject): Problem | undefined {
  if (files === undefined) return undefined;
  const { watching, absences } = watchersOf(state, row.id, files);
  if (watching.length > 0) return undefined;
  const node = hasOneWatcher(files) ? (files.node as NodeId) : undefined;
  // A node that sleeps or roams is absent on purpose, and finds the files when it returns.
  const absent = node && !state.sessionOfNode.has(node) ? joinedNode(state, node) : undefined;
  if (absent?.asleep === true || absent?.roaming === true) return undefined;
  const hasLeft = node !== undefined && isUnlisted(state, node);
  return problem(
    'unwatched',
    `${files.path} is not watched: ${absences[0]}`,
    hasLeft ? NO_GRACE_MS : UNWATCHED_GRACE_MS,
  );
}

function badSignatures({ state, row, on, quoted }: Subject): Problem | undefined {
  const secret = on.repository?.webhookSecret || on.webhook?.secret;
  if (secret === undefined || (rejectionsOf(state, row.id)?.count ?? 0) < REJECTIONS_MAX)
    return undefined;
  return problem(
    'bad-signatures',
    `the last ${REJECTIONS_MAX} deliveries had a bad signature; give the sender the value of the secret ${secret} and deliver again, or run \`skein trigger dismiss ${quoted}\``,
  );
}

function secretUnavailable({
  state,
  name: trigger,
  row,
  unreadableSecrets,
}: Subject): Problem | undefined {
  for (const [name, isRequired] of outlineOf(row).secrets) {
    const count = state.tables.secrets.rows.get(name)?.length ?? 0;
    if (count > 1 || (count === 0 && isRequired))
      return problem('secret-unavailable', describeUnusable({ name, count }), SECRET_GRACE_MS);
    if (isWithheld(state, name, trustedName(state, trigger, row)))
      return problem('secret-unavailable', describeLimit(state, name), SECRET_GRACE_MS);
    if (!unreadableSecrets.has(name)) continue;
    const message = `the secret ${name} is encrypted with another cluster key; start a node that had that key, or run \`skein secret set ${name}\``;
    return problem('secret-unavailable', message, SECRET_GRACE_MS);
  }
  return undefined;
}

function overdue(subject: Subject): Problem | undefined {
  const { state, row, on, wall } = subject;
  if (on.expectMs === undefined) return undefined;
  const { succeededAt = 0 } = progressOf(state, row.id);
  const last = isTrusted(succeededAt, wall) ? succeededAt : 0;
  if (wall - Math.max(last, subject.dismissedAt) <= on.expectMs) return undefined;
  const found = last === 0 ? 'none is recorded' : `the last was at ${wallText(last)}`;
  return problem(
    'overdue',
    `a success is expected every ${formatDuration(on.expectMs)}, but ${found}`,
  );
}
