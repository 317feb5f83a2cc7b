/** Detects that a pull request has been moved to another base branch since it was last handled. */
import type { KnownRef } from '../../../records/automation/build-queue.ts';
import type { Revision } from '../../../records/automation/repository.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { refOf, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import type { Row } from '../../../core/cell/tables/table.ts';

/** If the earlier base is unknown, a commit that was handled before is judged again. */
export function isRetargeted(
  state: CellState,
  row: Row,
  known: KnownRef,
  revision: Revision,
): boolean {
  if (!tracksBase(state, revision)) return false;
  if (known.isBaseInDoubt === true) return true;
  const base = handledBase(state, row, known);
  if (base === undefined) return known.at > 0 && known.commit === revision.commit;
  return base !== revision.pullRequest!.base;
}

/** Whether the revision is an open pull request. */
export function tracksBase(state: CellState, { commit, pullRequest }: Revision): boolean {
  if (mutant(state.hooks, 'retarget-ignored')) return false;
  return pullRequest !== undefined && commit !== '';
}

/** A stored record may have no base, but the latest run of its commit may still exist. */
export function handledBase(state: CellState, row: Row, known: KnownRef): string | undefined {
  if (known.pullRequest !== undefined || known.at === 0) return known.pullRequest?.base;
  const commit = known.commit || known.earlier[0];
  const revisions = [...state.runs.values()]
    .filter((run) => refOf(run) === known.ref && triggerIdOf(run) === row.id)
    .sort((a, b) => b.number - a.number)
    .map(({ spec }) => spec.occasion!.build!.revision);
  return revisions.find((revision) => revision.commit === commit)?.pullRequest?.base;
}
