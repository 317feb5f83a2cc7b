/** Gives a job the code of its trigger's last version with `--waiting`, when it is about to run. */
import { JOB_VERSIONS_MAX } from '../../../records/automation/trigger-limits.ts';
import type { Fence } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { triggerRow, triggerValueOf } from '../occasions/rows.ts';
import { withTrustOfVersion } from '../secrets/trust.ts';
import { JOB_UPDATES_TOOL } from '../spec/builtin-tools.ts';
import { requirementOf } from '../spec/matching.ts';
import { withTools } from '../spec/python-number-types.ts';
import { specProblem } from '../spec/run-spec.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import type { RunSpec } from '../spec/types.ts';
import { fenceAt } from '../state/lineage/lineage.ts';
import { editModule, editRun } from '../state/mutate.ts';
import { raiseMemory } from '../state/scheduling/raised-memory.ts';
import { countOf, type CellState, type RunRecord } from '../state/state.ts';
import { isFired } from '../state/trigger-runs.ts';
import { hasSameSourceFiles, servingRun, withCode } from './new-code.ts';

/**
 * Whether a run has its code from its trigger. Any submitted spec may name a trigger, and a resumed
 * job has the code of its user, so neither may get the trigger's code or its trust.
 */
export function hasTriggerCode(run: RunRecord): boolean {
  return run.spec.occasion?.code !== undefined || isFired(run);
}

/** Updates an unfinished job, if a newer version serves it. Its running executions continue. */
export function updateJob(state: CellState, run: RunRecord): void {
  if (!hasTriggerCode(run) || run.summary || mutant(state.hooks, 'waiting-job-not-updated')) return;
  const updated = withNewCode(state, run.spec, fenceAt(state, state.appliedIndex, 0));
  if (updated === undefined) return;
  // Source files are inputs, so changing them would discard the results of running executions.
  const hasNewInputs = !hasSameSourceFiles(run.spec, updated);
  if (hasNewInputs && countOf(run, 'claimed') > 0) return;
  const modules = updated.modules.map((module) =>
    module.wait === undefined
      ? withTools(module, (tools) => ({ ...tools, [JOB_UPDATES_TOOL]: '*' }))
      : module,
  );
  editRun(state, run).spec = { ...updated, modules };
  const requirements = modules.map(requirementOf);
  for (const module of run.modules) {
    editModule(state, module).requirement = requirements[module.template]!;
    if (module.memoryRaised > 0) raiseMemory(module, module.memoryRaised);
    if (hasNewInputs) editModule(state, module).inputsHash = '';
  }
}

/** Gives the rerun of a job the code that the job would get now. */
export function withCodeOfRerun(state: CellState, spec: RunSpec, before: RunRecord): RunSpec {
  const { occasion } = spec;
  if (occasion === undefined || !hasTriggerCode(before)) return spec;
  if (submittedTaskOf(spec) === undefined) return spec;
  const { edit = 0, versions = [] } = before.spec.occasion?.code ?? {};
  const code = { edit, versions: versions.slice(-1).map(({ id }) => ({ id, fence: 0 })) };
  const own = { ...spec, occasion: { ...occasion, code } };
  return withNewCode(state, own, 0) ?? own;
}

/** @param fence The first fence of the new code, or 0 for a rerun that is being created. */
export function withNewCode(state: CellState, job: RunSpec, fence: Fence): RunSpec | undefined {
  if (job.trigger === undefined || job.occasion === undefined) return undefined;
  const current = triggerRow(state, job.trigger.name, job.occasion.trigger)?.versions[0];
  const value = current && triggerValueOf(current);
  const serving = value && servingRun(job, value);
  if (current === undefined || value === undefined || serving === undefined) return undefined;
  const { edit, replaced } = value.waiting!;
  const { id, byAdmin } = replaced ?? { id: current.id, byAdmin: value.byAdmin === true };
  const earlier = fence === 0 ? [] : (job.occasion.code?.versions ?? []);
  const code = { edit, versions: [...earlier, { id, fence }].slice(-JOB_VERSIONS_MAX) };
  const { trustedVersion: _trustedVersion, ...occasion } = job.occasion;
  const spec = { ...withCode(job, serving), occasion: { ...occasion, code } };
  if (specProblem(spec) !== undefined) return undefined;
  // These are the exceptions of `withTrustOfRerun`.
  const isExcepted = job.keepFailed === true || (fence === 0 && replaced !== undefined);
  return byAdmin && !isExcepted ? withTrustOfVersion(state, spec, id) : spec;
}
