/** Decides which builds of a followed repository may take the place of which others. */
import type { Build } from '../../../records/automation/repository.ts';
import { mutant } from '../../lib/mutants.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import { isFired, refOf } from '../state/trigger-runs.ts';
import { submittedTaskOf } from '../spec/submitted-task.ts';
import type { PushedRef } from '../../../records/automation/trigger.ts';

/** Whether a build does what a pushed branch, tag or pull request asks for. */
export function isPushBuild(build: Build | undefined): boolean {
  if (build === undefined || build.hasOwnParams === true) return false;
  return build.event !== 'manual' && build.event !== 'schedule';
}

/** Whether only a newer push may replace a run. Other runs skip a deployment that is for pushes. */
export function isProtectedPush({ hooks }: CellState, { spec }: RunRecord): boolean {
  return isPushBuild(spec.occasion?.build) && !mutant(hooks, 'manual-run-replaces-push');
}

/** Whether a new run waits for an earlier one that its concurrency group would let it cancel. */
export function waitsForPush(state: CellState, run: RunRecord, earlier: RunRecord): boolean {
  return isProtectedPush(state, earlier) && buildsSameRef(run, earlier) && !isNewPush(run);
}

/** Whether a later run does the work of an earlier build. */
export function supersedes(run: RunRecord, earlier: RunRecord): boolean {
  if (!buildsSameRef(run, earlier)) return false;
  return isNewPush(run) || !isPushBuild(earlier.spec.occasion?.build);
}

/** Whether a run is for a new push, and `earlier` only builds an older commit of the same ref. */
export function isNewerPush(run: RunRecord, earlier: RunRecord): boolean {
  if (isNewPush(run))
    return buildsSameRef(run, earlier) && earlier.spec.occasion?.build?.hasOwnParams !== true;
  if (![run, earlier].every((one) => one.spec.isDeliveredPush === true && isFired(one)))
    return false;
  const [newer, older] = [run.spec.occasion!, earlier.spec.occasion!];
  return newer.trigger === older.trigger && isSameRef(newer.subject, older.subject);
}

export function isSameRef(a: PushedRef, b: PushedRef): boolean {
  return a.branch === b.branch && a.tag === b.tag && a.repository === b.repository;
}

/** Whether a run is for a file, a job or a delivery, whose work no newer run of its group does. */
export function isIrreplaceable(run: RunRecord): boolean {
  const { waitsInOrder, trigger, occasion, isDeliveredPush } = run.spec;
  if (waitsInOrder !== true || isDeliveredPush === true || occasion?.build !== undefined)
    return false;
  const isJob = submittedTaskOf(run.spec) !== undefined;
  return isJob || trigger?.kind === 'files' || trigger?.kind === 'webhook';
}

/** A rerun does not count, because it may have an older commit, or only some of the modules. */
function isNewPush(run: RunRecord): boolean {
  return isFired(run) && isPushBuild(run.spec.occasion?.build);
}

/** Triggers are compared by name, because a merge can leave two for one repository. */
function buildsSameRef(run: RunRecord, other: RunRecord): boolean {
  return (
    run.spec.occasion?.build?.role === 'pipeline' &&
    run.spec.trigger?.name === other.spec.trigger?.name &&
    refOf(run) === refOf(other)
  );
}
