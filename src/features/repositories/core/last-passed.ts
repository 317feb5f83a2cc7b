/**
 * Finds the last commit of a ref that passed, among the runs that the cell retains. Any commit that
 * passed is a safe base, and without one a build tests everything, so nothing more is stored.
 */
import type { Revision } from '../../../records/automation/repository.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';

interface PassedCommit {
  readonly commit: string;
  /** Whether Turborepo and Nx were given a base. On the default branch, they else tested nothing. */
  readonly hadBase: boolean;
}

/** @param trigger The ID of the trigger. */
export function lastPassed(
  state: CellState,
  trigger: string,
  revision: Revision,
): PassedCommit | undefined {
  let last: RunRecord | undefined;
  for (const run of state.runs.values()) {
    const isLater = last === undefined || run.number > last.number;
    if (isLater && triggerIdOf(run) === trigger && hasPassedBefore(run, revision)) last = run;
  }
  if (last === undefined) return undefined;
  const { occasion, hasAffectedBase } = last.spec;
  return { commit: occasion!.build!.revision.commit, hadBase: hasAffectedBase === true };
}

/** Other events and parameters may run other modules, so their success proves nothing for a push. */
function hasPassedBefore({ phase, spec }: RunRecord, { ref, commit }: Revision): boolean {
  const build = spec.occasion?.build;
  if (phase !== 'succeeded' || build?.role !== 'pipeline' || build.hasOwnParams === true)
    return false;
  const isForCommit = build.event === 'push' || build.event === 'pull-request';
  return isForCommit && build.revision.ref === ref && build.revision.commit !== commit;
}
