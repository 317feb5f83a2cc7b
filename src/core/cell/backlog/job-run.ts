/** Builds the run of a stored job, for its promotion and for reads. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { firedRun } from '../occasions/fired-run.ts';
import { decodeStoredRun } from '../occasions/stored-run.ts';
import { workOfChanges } from '../occasions/subject.ts';
import { markedTrusted } from '../secrets/trust.ts';
import { withJobSettings } from '../spec/job-settings.ts';
import type { RunSpec } from '../spec/types.ts';
import { withAlignedValues } from '../state/failed-values/rule.ts';
import { originOf } from '../state/lineage/lineage.ts';
import { newRun } from '../state/run-record.ts';
import {
  phaseOrdinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import { isDelay, waitsOf } from '../waits/status.ts';
import { requestKeyOf, type Backlog } from '../state/backlog/backlog.ts';
import type { Postponement, StoredJob, Template } from '../state/backlog/lane.ts';
import { LEVEL_MIN } from '../spec/level.ts';
import { statusOfEnded } from '../state/conditions.ts';
import { sentence } from '../spec/sentences.ts';
import { POSTPONED_CODE } from '../state/history/postponed.ts';
import { coded } from '../state/notes/note-codes.ts';

const ENDED_DELAY = { ok: true, values: {}, error: null, exitCode: null, tail: '' } as const;

const decoded = new WeakMap<Template, RunSpec>();

/** Returns the run of a template's task, without what a job adds. */
export function taskRunOf(template: Template): RunSpec {
  return getOrCreate(decoded, template, () => decodeStoredRun(template.spec)!);
}

export function hasDeadlines({ lanes }: Backlog): boolean {
  for (const { template } of lanes.values())
    if (taskRunOf(template).deadlineMs !== undefined) return true;
  return false;
}

/** Returns the spec that the job's run was given when the job was accepted. */
export function specOfJob(job: StoredJob): RunSpec {
  const { template } = job.lane;
  const { name, trigger, version, isTrusted, hasDelay } = template;
  const { input, delayMs, occasion, time } = job;
  const { debounce, unique, limits, inputFile, postponement } = job.extras ?? {};
  const dueAt = postponement?.firstDueAt ?? job.dueAt;
  const base = taskRunOf(template);
  const given = withJobSettings(base, {
    ...(input !== undefined && { input }),
    ...(inputFile !== undefined && { inputFile }),
    ...(hasDelay && { delayMs }),
    ...(delayMs > 0 && { dueAt }),
    ...(debounce !== undefined && { debounce }),
    ...(unique !== undefined && { unique }),
    ...(limits !== undefined && { limits }),
  });
  const work = workOfChanges(given, base);
  const firing = { name, trigger, kind: 'manual', occasion, time, work, queued: false } as const;
  const spec = firedRun(given, { ...firing, version });
  // A job must keep its spec when the level rises. Its modules set `failedValues` themselves.
  return withAlignedValues(LEVEL_MIN, isTrusted ? markedTrusted(spec, version.id) : spec);
}

/** Returns a new record that is not part of the state. Its delay has been open since its acceptance. */
export function runOfJob(state: CellState, job: StoredJob): RunRecord {
  const { number, at, lane } = job;
  const { hasLegacyKeys, startedBy, tokenId, slotsMax, user } = lane.template;
  const spec = specOfJob(job);
  const home = originOf(state, number);
  const run: Writable<RunRecord> = newRun(
    home,
    number,
    spec,
    requestKeyOf(job),
    at,
    state.appliedIndex,
  );
  Object.assign(run, { startedBy, tokenId, slotsMax, user, shared: lane.isShared });
  run.wasStored = true;
  run.earlierRuns = job.extras?.earlierRuns ?? run.earlierRuns;
  if (hasLegacyKeys) run.legacyKeyPrefix = run.runId;
  const delay: Writable<ModuleRecord> | undefined = waitsOf(run).find(isDelay);
  if (delay !== undefined) {
    delay.startedAt = run.startedAt = at;
    run.phase = 'running';
  }
  if (job.extras?.postponement !== undefined) restoreProgress(run, job, job.extras.postponement);
  return run;
}

/** Ends the delay of a new record, and gives its task the execution that has postponed it. */
function restoreProgress(run: Writable<RunRecord>, job: StoredJob, kept: Postponement): void {
  const { notBefore, failures, losses, attempt, fence, nodeId, claimedAt, endedAt } = kept;
  const [task, delay] = run.modules as [Writable<ModuleRecord>, Writable<ModuleRecord>?];
  run.phase = 'running';
  run.startedAt = kept.runStartedAt;
  run.counts[phaseOrdinal.waiting] = 0;
  run.counts[phaseOrdinal.ready] = 1;
  if (delay !== undefined) {
    const durationMs = Math.max(0, Math.min(job.delayMs, claimedAt - job.at));
    delay.phase = 'succeeded';
    delay.finishedAt = job.at + durationMs;
    delay.outcome = { ...ENDED_DELAY, startedAt: job.at, durationMs };
    run.counts[phaseOrdinal.succeeded] = 1;
    if (run.flow !== null) run.flow.statuses[delay.index] = statusOfEnded(delay, run.flow);
  }
  const times = { readyAt: claimedAt, claimedAt, endedAt, durationMs: 0, beginning: undefined };
  Object.assign(task, {
    phase: 'ready',
    waitingOn: 0,
    notBefore,
    failures,
    losses,
    attempt,
    fence,
    countedFence: fence,
    nodeId,
    readyAt: endedAt,
    startedAt: claimedAt,
    past: [{ fence, attempt, nodeId, end: 'returned', code: POSTPONED_CODE, ...times }],
    ...coded(sentence('postponed', { delayMs: Math.max(0, notBefore - endedAt) })),
  } satisfies Partial<ModuleRecord>);
}
