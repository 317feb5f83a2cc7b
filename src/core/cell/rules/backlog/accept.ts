/** Accepts a job as a record instead of a run. */
import type { Actor } from '../../../../records/access.ts';
import type { JobSettings } from '../../../../records/automation/job-settings.ts';
import {
  BACKLOG_BYTES_MAX,
  BACKLOG_JOBS_MAX,
  BACKLOG_RESERVE_JOBS,
} from '../../../../records/automation/trigger-limits.ts';
import { encodeStoredRun } from '../../occasions/stored-run.ts';
import { audit } from '../audit.ts';
import { replaceDelayed } from '../requests/debounce.ts';
import { refusalOf, submissionOf } from '../submit.ts';
import type { Applied } from '../../spec/reply.ts';
import type { CellEvent, RunSpec } from '../../spec/types.ts';
import { isValidChange } from '../../state/audit.ts';
import { touchPipeline } from '../../state/history/duration-history.ts';
import { reclaimId } from '../../state/lineage/lineage.ts';
import { noteReusedKey } from '../../state/lineage/tombstones.ts';
import { earlierRunsOf } from '../../state/requests/facts.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { setStarter } from '../../state/users/user.ts';
import { tokenIdOf } from '../../submitter.ts';
import { isDelay, waitOf, waitsOf } from '../../waits/status.ts';
import type { Backlog } from '../../state/backlog/backlog.ts';
import { Lane, type JobExtras, type Template } from '../../state/backlog/lane.ts';
import { newJob } from '../../backlog/sections.ts';

/** A task with few stored jobs may fill the backlog to this multiple of its limits. */
const RESERVE_FACTOR = 1.1;

/** Returns how full the backlog is, by the limit that it is closest to. It is 1 at that limit. */
export function backlogLoad({ size, bytes }: Pick<Backlog, 'size' | 'bytes'>): number {
  return Math.max(size / BACKLOG_JOBS_MAX, bytes / BACKLOG_BYTES_MAX);
}

/** Whether the backlog takes another job of the trigger with this ID. */
export function hasRoomFor(backlog: Backlog, trigger: string): boolean {
  const load = backlogLoad(backlog);
  return load < 1 || (load < RESERVE_FACTOR && backlog.countOf(trigger) < BACKLOG_RESERVE_JOBS);
}

export interface JobRequest {
  /** The run of the task, to which `settings` have been added. */
  readonly base: RunSpec;
  readonly settings: JobSettings;
  readonly version: Template['version'];
  readonly by: Actor | undefined;
  readonly hasLegacyKeys: boolean;
}

/**
 * Does what `submit` does, but keeps only a record of the run.
 * @param run Was prepared for this entry, and is not part of the state. Its request key is new.
 */
export function storeJob(state: CellState, run: RunRecord, request: JobRequest): Applied {
  const { settings, by } = request;
  const refusal = refusalOf(state, run, by);
  if (refusal !== undefined) return { reply: refusal, events: [] };
  const { number, runId, spec } = run;
  const change = by && submissionOf(run, by, 'runs.submit');
  if (change !== undefined && isValidChange(change))
    setStarter(run, change.by, tokenIdOf(state, change.by.name));
  const delay = waitsOf(run).find(isDelay);
  const { durationMs: delayMs = 0, dueAt = 0 } = (delay && waitOf(delay)) ?? {};
  const { time } = spec.trigger!;
  state.backlog.add(
    newJob(number, laneFor(state, run, request), {
      at: state.now,
      time,
      dueAt: delayMs > 0 ? dueAt : state.now,
      delayMs,
      occasion: spec.occasion!.id,
      input: settings.input,
      extras: extrasOf(settings, earlierRunsOf(state, run.requestKey)),
    }),
    state.appliedIndex,
  );
  reclaimId(state, number);
  if (change !== undefined) audit(state, [change]);
  noteReusedKey(state, run);
  touchPipeline(state, spec.name);
  const events: CellEvent[] = [{ type: 'jobStored', run: number, runId, at: state.now }];
  replaceDelayed(state, run, events);
  return { reply: { type: 'run', run: number, runId, duplicate: false }, events };
}

function laneFor({ backlog }: CellState, run: RunRecord, request: JobRequest): Lane {
  const { number, spec, startedBy, tokenId, slotsMax, user } = run;
  const { base, settings, version, hasLegacyKeys } = request;
  const template = {
    name: spec.trigger!.name,
    task: spec.name,
    trigger: spec.occasion!.trigger,
    version: { id: version.id, count: version.count },
    isTrusted: spec.occasion!.trustedVersion !== undefined,
    hasLegacyKeys,
    hasDelay: settings.delayMs !== undefined,
    isTimed: (settings.delayMs ?? 0) > 0,
    startedBy,
    tokenId,
    slotsMax,
    user,
  };
  return (
    backlog.openLane(template) ??
    backlog.addLane(new Lane(number, { ...template, spec: encodeStoredRun(base) }, false))
  );
}

function extrasOf(
  { debounce, unique, limits = [] }: JobSettings,
  earlierRuns: readonly string[],
): JobExtras | undefined {
  const extras = {
    ...(debounce !== undefined && { debounce }),
    ...(unique !== undefined && { unique }),
    ...(limits.length > 0 && { limits }),
    ...(earlierRuns.length > 0 && { earlierRuns }),
  };
  return Object.keys(extras).length === 0 ? undefined : extras;
}
