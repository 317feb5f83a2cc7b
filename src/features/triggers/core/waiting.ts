/** The option `--waiting` of a trigger, and the jobs that have older code than their trigger. */
import {
  codeTextOf,
  needsOtherPlatform,
  servingRun,
  withCode,
} from '../../../core/cell/job-code/new-code.ts';
import { hasTriggerCode, withNewCode } from '../../../core/cell/job-code/update.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun, encodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { usesShares } from '../../../core/cell/spec/shares/uses-shares.ts';
import { specProblem } from '../../../core/cell/spec/run-spec.ts';
import { submittedTaskOf } from '../../../core/cell/spec/submitted-task.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { liveRunsWith } from '../../../core/cell/state/accessors.ts';
import { isWanted } from '../../../core/cell/state/requests/duplicates.ts';
import { countOf, type CellState, type RunRecord } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import type { OlderJobs, TriggerValue } from '../../../records/automation/trigger.ts';
import { runOfJob, specOfJob, taskRunOf } from '../../../core/cell/backlog/job-run.ts';
import { fenceAt } from '../../../core/cell/state/lineage/lineage.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { inFormOf } from '../../../core/cell/spec/input-file.ts';

/** Returns why a version cannot be added with `--waiting`, if there is a reason. */
export function waitingProblem(
  state: CellState,
  spec: RunSpec,
  before: Row | undefined,
): string | undefined {
  if (submittedTaskOf(spec) === undefined)
    return `--waiting applies only to tasks, but ${spec.name} is a pipeline; add it without that flag`;
  if (before === undefined || supports(state.level, 'deployedToOtherPlatform')) return undefined;
  if (!state.liveByLabel.has(`trigger ${before.id}`) && state.backlog.countOf(before.id) === 0)
    return undefined;
  if (!needsOtherPlatform(storedRunOf(before), spec)) return undefined;
  return `the new code of ${spec.name} has native packages for another platform than its unfinished jobs require; add it with --no-waiting, or when they have finished`;
}

/**
 * Returns the `waiting` of a new version. A version without the flag inherits it, so the jobs from
 * before the last version with the flag still get that one.
 */
export function nextWaiting(
  value: TriggerValue,
  spec: RunSpec,
  before: Row | undefined,
): TriggerValue['waiting'] {
  const version = before?.versions[0];
  if (asksToServe(value, spec)) return { edit: (version?.count ?? 0) + 1 };
  const old = version && triggerValueOf(version);
  if (old?.waiting === undefined || old.waiting.replaced !== undefined) return old?.waiting;
  if (old.spec === value.spec && old.byAdmin === value.byAdmin) return old.waiting;
  const replaced = { id: version!.id, spec: old.spec, byAdmin: old.byAdmin === true };
  return { ...old.waiting, replaced };
}

/** Whether a request with the same run as the stored version still changes which jobs that serves. */
export function servesMoreJobs(value: TriggerValue, spec: RunSpec, old: TriggerValue): boolean {
  return (
    asksToServe(value, spec) && (old.waiting === undefined || old.waiting.replaced !== undefined)
  );
}

/** A run that is compiled for each job has only stand-ins for its files, so it serves no other. */
function asksToServe({ waiting, placeholders = [] }: TriggerValue, spec: RunSpec): boolean {
  return waiting !== undefined && placeholders.length === 0 && !usesShares(spec);
}

export function countOlderJobs(state: CellState, row: Row): OlderJobs {
  const counts = { updated: 0, executing: 0, kept: 0 };
  const value = triggerValueOf(row.versions[0]);
  const stored = storedRunOf(row);
  if (submittedTaskOf(stored) === undefined) return counts;
  const currentText = codeTextOf(stored);
  // The jobs of one version have the same settings, so they can all take the new code or none can.
  const nextCodes = new Map<string, string>();
  const nextCodeOf = ({ spec }: RunRecord, own: string): string =>
    getOrCreate(
      nextCodes,
      `${spec.occasion?.code?.versions[0]?.id} ${spec.occasion?.code?.edit} ${own}`,
      () => {
        const serving = servingRun(spec, value);
        const isValid = serving !== undefined && specProblem(withCode(spec, serving)) === undefined;
        return isValid ? codeTextOf(serving) : own;
      },
    );
  const count = (run: RunRecord, jobs: number): void => {
    const own = codeTextOf(run.spec);
    const current = run.spec.hasInputFile ? codeTextOf(inFormOf(run.spec, stored)) : currentText;
    if ((hasTriggerCode(run) ? nextCodeOf(run, own) : own) !== current) counts.kept += jobs;
    else if (own !== current) {
      counts.updated += jobs;
      if (countOf(run, 'claimed') > 0) counts.executing++;
    }
  };
  for (const run of liveRunsWith(state, `trigger ${row.id}`))
    if (isWanted(run) && !state.held.has(run.number)) count(run, 1);
  for (const { jobs } of state.backlog.lanesOf(row.id))
    count(runOfJob(state, jobs.first!), jobs.size);
  return counts;
}

/** Updates the stored jobs of a trigger at once. Otherwise each is updated as a run, when it is claimed. */
export function updateStoredJobs(state: CellState, trigger: string): void {
  if (mutant(state.hooks, 'waiting-job-not-updated')) return;
  for (const lane of state.backlog.lanesOf(trigger)) {
    const { template } = lane;
    const { trigger: started, occasion } = specOfJob(lane.jobs.first!);
    const task = { ...taskRunOf(template), trigger: started!, occasion: occasion! };
    const updated = withNewCode(state, task, fenceAt(state, state.appliedIndex, 0));
    if (updated === undefined) continue;
    const { code, trustedVersion } = updated.occasion!;
    state.backlog.setTemplate(lane, {
      ...template,
      spec: encodeStoredRun(updated),
      version: { id: code!.versions.at(-1)!.id, count: code!.edit },
      isTrusted: trustedVersion !== undefined,
    });
  }
}

function storedRunOf(row: Row): RunSpec {
  return decodeStoredRun(triggerValueOf(row.versions[0]).spec)!;
}
