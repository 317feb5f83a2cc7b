/** Builds the run of a stored job, for its promotion and for reads. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import type { RunNumber } from '../../lib/ids.ts';
import { firedRun } from '../occasions/fired-run.ts';
import { decodeStoredRun } from '../occasions/stored-run.ts';
import { workOfChanges } from '../occasions/subject.ts';
import { markedTrusted } from '../secrets/trust.ts';
import { withJobSettings } from '../spec/job-settings.ts';
import type { RunSpec } from '../spec/types.ts';
import { findRun, findStoredJob, isLatest, storedJobsWithPrefix } from '../state/accessors.ts';
import { withAlignedValues } from '../state/failed-values/rule.ts';
import { originOf } from '../state/lineage/lineage.ts';
import { newRun } from '../state/run-record.ts';
import {
  createCell,
  type CellState,
  type ModuleRecord,
  type RunRecord,
  type Writable,
} from '../state/state.ts';
import { isDelay, waitsOf } from '../waits/status.ts';
import { requestKeyOf } from './backlog.ts';
import type { StoredJob, Template } from './lane.ts';
import { advanceWaits } from '../answers/advance.ts';

const decoded = new WeakMap<Template, RunSpec>();

/** Returns the run of a template's task, without what a job adds. */
export function taskRunOf(template: Template): RunSpec {
  return getOrCreate(decoded, template, () => decodeStoredRun(template.spec)!);
}

/** Returns the spec that the job's run was given when the job was accepted. */
export function specOfJob(level: number, job: StoredJob): RunSpec {
  const { template } = job.lane;
  const { name, trigger, version, isTrusted, hasDelay } = template;
  const { input, delayMs, dueAt, occasion, time } = job;
  const { debounce, unique, limits } = job.extras ?? {};
  const base = taskRunOf(template);
  const given = withJobSettings(base, {
    ...(input !== undefined && { input }),
    ...(hasDelay && { delayMs }),
    ...(delayMs > 0 && { dueAt }),
    ...(debounce !== undefined && { debounce }),
    ...(unique !== undefined && { unique }),
    ...(limits !== undefined && { limits }),
  });
  const work = workOfChanges(given, base);
  const firing = { name, trigger, kind: 'manual', occasion, time, work, queued: false } as const;
  const spec = firedRun(level, given, { ...firing, version });
  return withAlignedValues(isTrusted ? markedTrusted(spec, version.id) : spec, level);
}

/** Returns a new record that is not part of the state. Its delay has been open since its acceptance. */
export function runOfJob(state: CellState, job: StoredJob): RunRecord {
  const { number, at, lane } = job;
  const { hasLegacyKeys, startedBy, tokenId, slotsMax, user } = lane.template;
  const spec = specOfJob(state.level, job);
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
  if (delay === undefined) return run;
  delay.startedAt = run.startedAt = at;
  run.phase = 'running';
  return run;
}

/** Returns the run of a stored job as users see it. The delay of a job that is due has ended. */
export function viewOfJob(
  state: CellState,
  job: StoredJob,
  isDue = state.now - job.at >= job.delayMs,
): RunRecord {
  const run = runOfJob(state, job);
  if (!isDue || !job.lane.template.hasDelay) return run;
  const now = job.at + job.delayMs;
  const scratch = Object.assign(createCell(state.hooks), { level: state.level, now });
  scratch.runs.set(run.number, run);
  advanceWaits(scratch, { type: 'waits', now, runs: [run.number], agreedWall: job.dueAt });
  return run;
}

/** Like `state.runs.get`, but also for a stored job. The result must not be changed. */
export function runOrJob(state: CellState, number: RunNumber): RunRecord | undefined {
  const run = state.runs.get(number);
  const job = run === undefined ? state.backlog.get(number) : undefined;
  return job === undefined ? run : viewOfJob(state, job);
}

/** Like `findRun`, but also for a stored job. The result must not be changed. */
export function findRunOrJob(state: CellState, text: string): RunRecord | undefined {
  const exact = findStoredJob(state, text);
  if (exact !== undefined) return viewOfJob(state, exact);
  const run = findRun(state, text);
  const newest = state.backlog.jobs.last;
  if (newest === undefined) return run;
  if (isLatest(text)) return newest.number > (run?.number ?? 0) ? viewOfJob(state, newest) : run;
  const prefix = text.trim().toLowerCase();
  if (prefix.includes('-') || run?.shortId === prefix) return run;
  const [job, another] = storedJobsWithPrefix(state, prefix, 2);
  if (job === undefined) return run;
  const isAmbiguous = [...state.runs.values()].some(({ shortId }) => shortId.startsWith(prefix));
  return isAmbiguous || another !== undefined ? undefined : viewOfJob(state, job);
}
