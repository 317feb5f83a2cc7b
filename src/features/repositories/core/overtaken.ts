/**
 * Keeps a merge from releasing the effects of a commit after those of a newer one. Clocks prove no
 * order between cells, so each build names the builds of its ref that its cell had before it.
 */
import { PRECEDING_BUILDS_MAX } from '../../../records/automation/repository.ts';
import { pauseOnce } from '../../../core/cell/rules/pause.ts';
import { sentence } from '../../../core/cell/spec/sentences.ts';
import type { CellEvent } from '../../../core/cell/spec/types.ts';
import { specOf } from '../../../core/cell/state/accessors.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { isFired, refOf, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';

/** Returns `after` for a new build: the builds that no other follows yet, and the latest ones. */
export function precedingBuilds(state: CellState, trigger: string, ref: string): string[] {
  const runs = buildsOf(state, trigger, ref).toReversed();
  const followed = new Set([...Map.groupBy(runs, idOf).values()].flatMap(afterAll));
  const ids = runs.map(idOf);
  return [...new Set([...ids.filter((id) => !followed.has(id)), ...ids])].slice(
    0,
    PRECEDING_BUILDS_MAX,
  );
}

/** Pauses instead of cancelling, because the order of two cells' commits may be unknown. */
export function pauseOvertaken(state: CellState, imported: RunRecord, events: CellEvent[]): void {
  const ref = refOf(imported);
  if (ref === undefined) return;
  const runs = buildsOf(state, triggerIdOf(imported), ref);
  const byId = Map.groupBy(runs, idOf);
  for (const run of runs.filter(awaitsEffects)) {
    const older = new Set([idOf(run), ...byId.get(idOf(run))!.flatMap(afterOf)]);
    for (const id of older) for (const next of afterAll(byId.get(id) ?? [])) older.add(next);
    const newer = runs.find(
      (other) =>
        !older.has(idOf(other)) && commitOf(other) !== commitOf(run) && isAhead(other, run),
    );
    if (newer !== undefined)
      pauseOnce(state, run, 'commit', sentence('commitOvertaken', { run: newer.shortId }), events);
  }
}

function buildsOf({ runs }: CellState, trigger: string, ref: string): RunRecord[] {
  return [...runs.values()]
    .filter((run) => refOf(run) === ref && isFired(run) && triggerIdOf(run) === trigger)
    .filter(({ spec }) => spec.occasion!.build!.role === 'pipeline')
    .sort((a, b) => a.number - b.number);
}

/** A request key ends with a digest or a time. Duplicate runs share it. */
function idOf({ requestKey }: RunRecord): string {
  return requestKey.slice(-13);
}

function afterOf({ spec }: RunRecord): readonly string[] {
  return spec.occasion!.build!.after ?? [];
}

/**
 * Returns the builds that precede each of these duplicates. They may stand for different pushes of
 * their commit, and a build that follows one of them need not follow the others.
 */
function afterAll(duplicates: readonly RunRecord[]): string[] {
  const [first = [], ...rest] = duplicates.map(afterOf);
  return first.filter((id) => rest.every((after) => after.includes(id)));
}

function commitOf({ spec }: RunRecord): string {
  return spec.occasion!.subject.commit;
}

function isAhead({ startedAt, phase, number }: RunRecord, of: RunRecord): boolean {
  return startedAt !== 0 || (!isRunFinal(phase) && number < of.number);
}

function awaitsEffects({ modules }: RunRecord): boolean {
  return modules.some((one) => !isFinal(one.phase) && one.fence === 0 && specOf(one).effectful);
}
