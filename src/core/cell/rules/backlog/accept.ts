/** Accepts a job as a record instead of a run. */
import type { Actor } from '../../../../records/access.ts';
import { jobSettings, type JobSettings } from '../../../../records/automation/job-settings.ts';
import {
  BACKLOG_BYTES_MAX,
  BACKLOG_JOBS_MAX,
  BACKLOG_RESERVE_JOBS,
} from '../../../../records/automation/trigger-limits.ts';
import { encodeStoredRun } from '../../occasions/stored-run.ts';
import { auditStart } from '../audit.ts';
import { replaceDelayed } from '../requests/debounce.ts';
import { refusalOf, submissionOf } from '../submit.ts';
import type { Applied, Refusal } from '../../spec/reply.ts';
import type { CellEvent, RunSpec } from '../../spec/types.ts';
import { isValidChange } from '../../state/audit.ts';
import { touchPipeline } from '../../state/history/duration-history.ts';
import { reclaimId } from '../../state/lineage/lineage.ts';
import { noteReusedKey } from '../../state/lineage/tombstones.ts';
import { earlierRunsOf } from '../../state/requests/facts.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { setStarter } from '../../state/users/user.ts';
import { tokenIdOf } from '../../submitter.ts';
import type { Backlog } from '../../state/backlog/backlog.ts';
import { Lane, type JobExtras, type Template } from '../../state/backlog/lane.ts';
import { newJob } from '../../backlog/sections.ts';
import { fitOf } from '../../spec/record-check.ts';
import { lastNumber } from '../../state/lineage/run-numbers.ts';
import { runIdOf } from '../../spec/run-id.ts';
import type { CellId, RunId } from '../../../lib/ids.ts';
import { runOfJob } from '../../backlog/job-run.ts';
import { DURATION_MS_MAX } from '../../../../records/limits.ts';

/** Postponed jobs, and a task with few stored jobs, may fill the backlog to this multiple of its limits. */
const RESERVE_FACTOR = 1.1;

/** Returns how full the backlog is, by the limit that it is closest to. It is 1 at that limit. */
export function backlogLoad({ size, bytes }: Pick<Backlog, 'size' | 'bytes'>): number {
  return Math.max(size / BACKLOG_JOBS_MAX, bytes / BACKLOG_BYTES_MAX);
}

/** Whether the backlog takes another job of the trigger with this ID. */
export function hasRoomFor(backlog: Backlog, trigger: string): boolean {
  if (backlogLoad(backlog) < 1) return true;
  return hasReserve(backlog) && backlog.countOf(trigger) < BACKLOG_RESERVE_JOBS;
}

export function hasReserve(backlog: Backlog): boolean {
  return backlogLoad(backlog) < RESERVE_FACTOR;
}

export interface LaneRequest {
  /** The run of the task, to which `settings` have been added. */
  readonly base: RunSpec;
  readonly settings: JobSettings;
  readonly version: Template['version'];
  readonly by: Actor | undefined;
  readonly hasLegacyKeys: boolean;
}

export interface JobRequest {
  readonly requestKey: string;
  readonly occasion: string;
  readonly settings: JobSettings;
  readonly by: Actor | undefined;
  /** The time of the occasion, by the leader's wall clock. */
  readonly time: number;
  /** The time from which a delay counts. */
  readonly wall: number;
}

const areValidSettings = fitOf(jobSettings);

/**
 * Checks what `submit` would, and returns the lane for a job. It must get the job in this entry.
 * @param run Was prepared for this entry, and is not part of the state.
 */
export function laneOfRun(state: CellState, run: RunRecord, request: LaneRequest): Lane | Refusal {
  const { base, settings, version, by, hasLegacyKeys } = request;
  const refusal = refusalOf(state, run, by);
  if (refusal !== undefined) return refusal;
  if (by !== undefined && isValidChange(submissionOf(run, by, 'runs.submit')))
    setStarter(run, by, tokenIdOf(state, by.name));
  const { number, spec, startedBy, tokenId, slotsMax, user } = run;
  const template = {
    name: spec.trigger!.name,
    task: spec.name,
    trigger: spec.occasion!.trigger,
    version: { id: version.id, count: version.count },
    isTrusted: spec.occasion!.trustedVersion !== undefined,
    hasLegacyKeys,
    ...timingOf(settings),
    startedBy,
    tokenId,
    slotsMax,
    user,
  };
  return (
    state.backlog.openLane(template) ??
    state.backlog.addLane(new Lane(number, { ...template, spec: encodeStoredRun(base) }, false))
  );
}

function timingOf({ delayMs }: JobSettings): Pick<Template, 'hasDelay' | 'isTimed'> {
  return { hasDelay: delayMs !== undefined, isTimed: (delayMs ?? 0) > 0 };
}

/**
 * Whether a job is valid because another one of its batch has been stored in this lane. Only limits
 * and an input file can contradict the task, so other settings are valid if they are in range.
 */
export function fitsLane({ backlog }: CellState, lane: Lane, settings: JobSettings): boolean {
  const { hasDelay, isTimed } = timingOf(settings);
  return (
    backlog.lanes.get(lane.id) === lane &&
    lane.template.hasDelay === hasDelay &&
    lane.template.isTimed === isTimed &&
    (settings.limits ?? settings.inputFile) === undefined &&
    (settings.delayMs ?? 0) <= DURATION_MS_MAX &&
    areValidSettings(settings)
  );
}

/** Does what `submit` does, but keeps only a record. The job is valid, and its request key is new. */
export function storeJob(
  state: CellState,
  lane: Lane,
  request: JobRequest,
): Applied & { readonly reply: { readonly runId: RunId } } {
  const { requestKey, occasion, settings, by, time, wall } = request;
  const { input, delayMs = 0, dueAt = wall + delayMs } = settings;
  const { now: at, backlog } = state;
  const number = lastNumber(state);
  const runId = runIdOf(state.cellId as CellId, number);
  const job = newJob(number, lane, {
    at,
    time,
    dueAt: delayMs > 0 ? dueAt : at,
    delayMs,
    occasion,
    input,
    extras: extrasOf(settings, earlierRunsOf(state, requestKey)),
  });
  backlog.add(job, state.appliedIndex);
  reclaimId(state, number);
  const { task } = lane.template;
  if (by !== undefined)
    auditStart(state, submissionOf({ runId, requestKey }, by, 'runs.submit'), task);
  noteReusedKey(state, { number, requestKey });
  touchPipeline(state, task);
  const events: CellEvent[] = [{ type: 'jobStored', run: number, runId, at }];
  if (settings.debounce !== undefined) replaceDelayed(state, runOfJob(state, job), events);
  return { reply: { type: 'run', run: number, runId, duplicate: false }, events };
}

function extrasOf(
  { debounce, unique, limits = [], inputFile }: JobSettings,
  earlierRuns: readonly string[],
): JobExtras | undefined {
  const extras = {
    ...(debounce !== undefined && { debounce }),
    ...(unique !== undefined && { unique }),
    ...(limits.length > 0 && { limits }),
    ...(inputFile !== undefined && { inputFile }),
    ...(earlierRuns.length > 0 && { earlierRuns }),
  };
  return Object.keys(extras).length === 0 ? undefined : extras;
}
