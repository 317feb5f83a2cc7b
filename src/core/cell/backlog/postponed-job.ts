/** Builds the record of a postponed job from its run. It is the inverse of job-run.ts. See DESIGN.md. */
import { getOrCreate } from '../../lib/collections/get-or-create.ts';
import { encodeStoredRun } from '../occasions/stored-run.ts';
import { isKept } from '../retention/kept.ts';
import { filesOfParam } from '../spec/files/files.ts';
import { withoutInputFile } from '../spec/input-file.ts';
import { modulePolicy } from '../spec/policy.ts';
import type { Limit, ModuleSpec, RunSpec } from '../spec/types.ts';
import { Lane, type StoredJob, type Template } from '../state/backlog/lane.ts';
import { isPostponed } from '../state/history/postponed.ts';
import { yieldProblem } from '../state/lineage/remote-executions.ts';
import { runsOfKey } from '../state/requests/duplicates.ts';
import { hasFacts } from '../state/requests/facts.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { isDelay } from '../waits/status.ts';
import { specOfJob } from './job-run.ts';
import type { JobFields } from './sections.ts';

export interface PostponedJob extends JobFields {
  readonly template: Template;
}

/** Returns the log time at which a postponed job continues, or fails for its `deadline`. */
export function postponedUntil({ modules, submittedAt, spec }: RunRecord): number {
  return Math.min(modules[0]!.notBefore, submittedAt + (spec.deadlineMs ?? Infinity));
}

/** Whether a run is a postponed job that loses only logs and earlier executions as a record. */
export function mayDemote(state: CellState, run: RunRecord): boolean {
  return isOnlyPostponed(run) && isUndisputed(state, run) && isRebuilt(run);
}

function isOnlyPostponed(run: RunRecord): boolean {
  const [task, ...others] = run.modules;
  // A merge only keeps track of the records of jobs that were accepted as records.
  if (!run.wasStored || run.phase !== 'running') return false;
  if (run.flow !== null && (run.flow.ending !== null || run.flow.answers.size > 0)) return false;
  if (task?.phase !== 'ready' || !isPostponed(task) || task.item !== -1) return false;
  return (
    others.every((other) => isDelay(other) && other.phase === 'succeeded') &&
    task.past.at(-1)!.fence === task.fence &&
    task.generation === 1 &&
    task.checkpoint === null &&
    task.memoryRaised === 0
  );
}

/** Whether no user, duplicate or other cell has a say in a run. */
function isUndisputed(state: CellState, run: RunRecord): boolean {
  return (
    runsOfKey(state, run.requestKey).length === 1 &&
    state.backlog.withKey(run.requestKey).length === 0 &&
    !hasFacts(state, run.requestKey) &&
    !isKept(state, run) &&
    yieldProblem(state, run) === '' &&
    run.deferred === null &&
    !run.hasFailed &&
    (run.legacyKeyPrefix === '' || run.legacyKeyPrefix === run.runId)
  );
}

const rebuilt = new WeakMap<RunSpec, boolean>();

/** Whether a promotion would give the job the same spec, apart from its list of earlier versions. */
function isRebuilt(run: RunRecord): boolean {
  return getOrCreate(rebuilt, run.spec, () => {
    if (run.spec.occasion?.code === undefined) return false;
    const { template, ...fields } = postponedJobOf(run, 0);
    const job: StoredJob = { ...fields, number: 0, lane: new Lane(0, template, false) };
    const [before, after] = [run.spec, specOfJob(job)];
    return (
      after.occasion!.work === before.occasion!.work &&
      after.occasion!.trustedVersion === before.occasion!.trustedVersion &&
      encodeStoredRun(after) === encodeStoredRun(before)
    );
  });
}

/** @param storedAt The index of the entry that stores the job. */
export function postponedJobOf(run: RunRecord, storedAt: number): PostponedJob {
  const { spec, submittedAt: at, earlierRuns, startedAt: runStartedAt } = run;
  const { debounce, unique, jobLimits: limits } = spec;
  const { notBefore, failures, losses, past } = run.modules[0]!;
  const { attempt, fence, nodeId, claimedAt, endedAt } = past.at(-1)!;
  const { durationMs: delayMs = 0, dueAt: firstDueAt = at } = spec.modules[1]?.wait ?? {};
  const file = spec.hasInputFile ? filesOfParam(spec.params, 'input') : undefined;
  const execution = { attempt, fence, nodeId, claimedAt, endedAt };
  const counts = { notBefore, failures, losses };
  return {
    template: templateOf(run),
    at,
    time: spec.trigger!.time,
    dueAt: postponedUntil(run),
    delayMs,
    occasion: spec.occasion!.id,
    input: ownInputOf(spec),
    extras: {
      ...(debounce !== undefined && { debounce }),
      ...(unique !== undefined && { unique }),
      ...(limits !== undefined && { limits }),
      ...(file !== undefined && { inputFile: { cid: file.cid, size: file.size } }),
      ...(earlierRuns.length > 0 && { earlierRuns }),
      postponement: { storedAt, firstDueAt, runStartedAt, ...counts, ...execution },
    },
  };
}

function ownInputOf({ given, params: { input } }: RunSpec): string | undefined {
  return typeof input === 'string' && given?.includes('input') ? input : undefined;
}

function templateOf(run: RunRecord): Template {
  const { spec, startedBy, tokenId, slotsMax, user } = run;
  const { trigger, code, trustedVersion } = spec.occasion!;
  return {
    name: spec.trigger!.name,
    task: spec.name,
    trigger,
    version: { id: code!.versions.at(-1)!.id, count: code!.edit },
    spec: encodeStoredRun(withoutJobSettings(spec)),
    isTrusted: trustedVersion !== undefined,
    hasLegacyKeys: run.legacyKeyPrefix !== '',
    hasDelay: spec.modules.length > 1,
    isTimed: true,
    isPostponed: true,
    startedBy,
    tokenId,
    slotsMax,
    user,
  };
}

/** Returns the run of a job's task, with the code that the job has now. */
function withoutJobSettings(job: RunSpec): RunSpec {
  const { debounce: _debounce, unique: _unique, jobLimits = [], ...spec } = job;
  const { after: _delay, ...task } = withoutLimits(spec.modules[0]!, jobLimits);
  const base = { ...spec, modules: [{ ...task, needs: [] }] };
  if (spec.hasInputFile) return withoutInputFile(base);
  // A job whose input is the task's default has no `work` of its own, and the default must stay.
  const isDefault = ownInputOf(job) === undefined || spec.occasion!.work === '';
  return isDefault ? base : { ...base, params: { ...spec.params, input: '' } };
}

/** A job's limits follow those of its task, unless they have the same key. */
function withoutLimits(task: ModuleSpec, added: readonly Limit[]): ModuleSpec {
  if (added.length === 0) return task;
  const policy = modulePolicy(task);
  const limits = [...policy.limits];
  for (const { key, max, perMs } of added.toReversed()) {
    const last = limits.at(-1);
    if (last?.key === key && last.max === max && last.perMs === perMs) limits.pop();
  }
  return { ...task, policy: { ...policy, limits } };
}
