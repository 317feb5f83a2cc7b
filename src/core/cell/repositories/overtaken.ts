/** Keeps a merge from releasing the effects of a commit after those of a newer one. */
import { knownRef, repositoryOf } from '../occasions/known-refs.ts';
import { triggerRow } from '../occasions/rows.ts';
import { pauseOnce } from '../rules/pause.ts';
import { sentence } from '../spec/sentences.ts';
import type { CellEvent } from '../spec/types.ts';
import { specOf } from '../state/accessors.ts';
import { isFinal, type CellState, type RunRecord } from '../state/state.ts';
import { isFired, refOf, triggerIdOf } from '../state/trigger-runs.ts';

/** Pauses instead of cancelling, because the order of two cells' commits may be unknown. */
export function pauseOvertaken(state: CellState, imported: RunRecord, events: CellEvent[]): void {
  const ref = refOf(imported);
  if (ref === undefined) return;
  const row = triggerRow(state, imported.spec.trigger!.name, triggerIdOf(imported));
  if (row === undefined || repositoryOf(row) === undefined) return;
  const { commit, unordered } = knownRef(state, row, ref);
  const runs = [...state.runs.values()].filter(
    (run) => refOf(run) === ref && triggerIdOf(run) === row.id,
  );
  const latest = runs.filter(
    (run) => run.startedAt !== 0 && [commit, ...unordered].includes(commitOf(run)),
  );
  for (const run of runs) {
    const newer = latest.find((other) => commitOf(other) !== commitOf(run));
    if (newer !== undefined && isFired(run) && awaitsEffects(run))
      pauseOnce(state, run, 'commit', sentence('commitOvertaken', { run: newer.shortId }), events);
  }
}

function commitOf({ spec }: RunRecord): string {
  return spec.occasion!.subject.commit;
}

function awaitsEffects({ modules }: RunRecord): boolean {
  return modules.some((one) => !isFinal(one.phase) && one.fence === 0 && specOf(one).effectful);
}
