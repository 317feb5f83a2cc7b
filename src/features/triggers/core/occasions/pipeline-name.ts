/** Finds the name of a followed repository's pipeline, which only its commits contain. */
import { triggerRow, triggerValueOf } from '../../../../core/cell/occasions/rows.ts';
import type { CellState, RunRecord } from '../../../../core/cell/state/state.ts';
import type { Row } from '../../../../core/cell/tables/table.ts';

/**
 * Returns the name of the trigger's latest run, or undefined if it follows no repository or has no
 * run. A pull request only proposes a name, so other runs go first, and a fork's never counts.
 * @param ref The ref whose runs go before those of other branches, which may use another name.
 */
export function pipelineNameOf(state: CellState, row: Row, ref?: string): string | undefined {
  const isFollowed = triggerValueOf(row.versions[0]).on.repository !== undefined;
  if (!isFollowed) return undefined;
  let best: RunRecord | undefined;
  for (const run of state.runs.values()) {
    const { trigger, build } = run.spec.occasion ?? {};
    if (trigger !== row.id || build?.role !== 'pipeline' || build.revision.pullRequest?.isFork)
      continue;
    if (best === undefined || isBetterSource(run, best, ref)) best = run;
  }
  return best?.spec.name;
}

/** Returns the pipeline that an invalid file or a failed fetch has kept from running, if it is known. */
export function pipelineOfProblem(state: CellState, { spec }: RunRecord): string | undefined {
  if (spec.occasion?.build?.role !== 'problem' || spec.trigger === undefined) return undefined;
  const row = triggerRow(state, spec.trigger.name, spec.occasion.trigger);
  return row && pipelineNameOf(state, row, spec.occasion.build.revision.ref);
}

function isPullRequest({ spec }: RunRecord): boolean {
  return spec.occasion?.build?.revision.pullRequest !== undefined;
}

function isBetterSource(run: RunRecord, other: RunRecord, ref: string | undefined): boolean {
  if (isPullRequest(run) !== isPullRequest(other)) return isPullRequest(other);
  const hasRef = ({ spec }: RunRecord): boolean => spec.occasion?.build?.revision.ref === ref;
  if (hasRef(run) !== hasRef(other)) return hasRef(run);
  return run.number > other.number;
}
