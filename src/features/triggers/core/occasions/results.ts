/** Records the reruns of a trigger's runs and the results of all of them, which outlast the runs. */
import { TRIGGER_TIME_MAX } from '../../../../records/automation/trigger-limits.ts';
import type { Occasion, RunResult } from '../../../../records/automation/trigger.ts';
import { Hasher } from '../../../../core/lib/hash.ts';
import { mutant } from '../../../../core/lib/mutants.ts';
import type { RunSpec } from '../../../../core/cell/spec/types.ts';
import { runsOfKey } from '../../../../core/cell/state/requests/duplicates.ts';
import { isRunFinal, type CellState, type RunRecord } from '../../../../core/cell/state/state.ts';
import { isApprovalRun, isFired, triggerIdOf } from '../../../../core/cell/state/trigger-runs.ts';
import { occasionKey } from '../../../../core/cell/spec/occasion-key.ts';
import { queueIfApproved } from '../../../repositories/core/build-queue.ts';
import { recordVerdict } from '../../../repositories/core/verdicts.ts';
import { addOccasion, progressOf, rankOfResult, recordSuccess } from './progress.ts';
import { noteResult } from './ran-times.ts';
import { overlapOf, triggerRow, triggerValueOf } from '../../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../../core/cell/occasions/stored-run.ts';
import { workOfChanges, workOfRepeat } from '../../../../core/cell/occasions/subject.ts';

/**
 * Returns the spec of a run that a user has submitted. If it repeats a run of a trigger, it belongs
 * to that trigger too, and waits for its other runs unless they may overlap.
 * @param before The run that is rerun or resumed. A rerun with other parameters does not name it.
 */
export function withOccasion(
  state: CellState,
  given: RunSpec,
  before: RunRecord | undefined,
): RunSpec {
  if (given.trigger === undefined && given.occasion === undefined) return given;
  if (mutant(state.hooks, 'claimed-trigger-trusted')) return given;
  const { occasion: _occasion, ...spec } = given;
  if (spec.trigger === undefined) return spec;
  const known = before === undefined ? '' : triggerIdOf(before);
  const rows = state.tables.triggers.rows.get(spec.trigger.name) ?? [];
  const row = rows.find(({ id }) => known === '' || id === known);
  if (row === undefined) return spec;
  const { on, spec: stored } = triggerValueOf(row.versions[0]);
  const repeated = known === '' ? undefined : before;
  const occasion = {
    trigger: row.id,
    id: repeated?.spec.occasion?.id ?? '',
    ...(repeated
      ? workOfRepeat(spec, repeated.spec)
      : workOfChanges(spec, decodeStoredRun(stored))),
    // The `overlap` of a build comes from its commit.
    queued: repeated?.spec.occasion?.build
      ? repeated.spec.occasion.queued
      : overlapOf(on, spec.trigger.kind) !== 'allow',
    rerunOf: before?.runId ?? '',
  };
  return { ...spec, occasion };
}

/** Adds a new run to the history of its trigger if it is a rerun. */
export function recordRepeat(state: CellState, run: RunRecord): void {
  const { occasion } = run.spec;
  if (occasion === undefined || isFired(run)) return;
  const { trigger, subject, rerunOf } = occasion;
  // Log time may be behind the wall clock, which the other entries follow.
  const newest = progressOf(state, trigger).history.find(({ outcome }) => outcome === 'fired');
  const time = Math.min(Math.max(state.now, (newest?.time ?? 0) + 1), TRIGGER_TIME_MAX);
  const entry = { id: repeatId(run), time, since: time, run: run.runId, detail: '' };
  addOccasion(state, trigger, {
    kind: 'manual',
    outcome: 'fired',
    ...entry,
    subject,
    ...(rerunOf !== '' && { rerunOf }),
  });
}

function repeatId({ requestKey }: RunRecord): string {
  return `rerun/${new Hasher().text(requestKey).hex()}`;
}

/** Returns the entry of a run in the history of its trigger, unless newer ones have pushed it out. */
export function entryOfRun(state: CellState, run: RunRecord): Occasion | undefined {
  const trigger = triggerIdOf(run);
  const repeat = isFired(run) ? undefined : repeatId(run);
  // Comparing the IDs first spares a hash for each entry. Runs of old releases do not have theirs.
  const own = run.spec.occasion?.id;
  const isOwn = ({ kind, id }: Occasion): boolean =>
    (own ?? id) === id && occasionKey(trigger, kind, id) === run.requestKey;
  return progressOf(state, trigger).history.find(
    (entry) =>
      entry.outcome === 'fired' && (repeat === undefined ? isOwn(entry) : entry.id === repeat),
  );
}

/** Records the result of a finished run. Calling it again has an effect only if that has changed. */
export function recordResult(state: CellState, run: RunRecord): void {
  noteResult(state, run);
  const trigger = triggerIdOf(run);
  if (trigger === '') return;
  const { name, time } = run.spec.trigger!;
  const row = triggerRow(state, name, trigger);
  if (row === undefined) return;
  if (isApprovalRun(run)) return queueIfApproved(state, row, run);
  recordVerdict(state, row, run);
  // A backfill does not show that the schedule works.
  if (run.phase === 'succeeded' && run.spec.trigger!.backfill !== true)
    recordSuccess(state, trigger, Math.min(Math.max(run.finishedAt, time), TRIGGER_TIME_MAX));
  const entry = entryOfRun(state, run);
  const result = resultOf([run, ...runsOfKey(state, run.requestKey)]);
  if (entry === undefined || result === undefined || result === entry.ending?.result) return;
  const { result: known = result, corrections = 0 } = entry.ending ?? {};
  const isCorrection = rankOfResult(result) < rankOfResult(known);
  const ending = { result, corrections: corrections + Number(isCorrection) };
  addOccasion(state, trigger, { ...entry, ending });
}

/** Returns the best result of the duplicate runs of one occasion, or undefined if it is still open. */
export function resultOf(runs: readonly RunRecord[]): RunResult | undefined {
  if (runs.some(({ phase }) => phase === 'succeeded')) return 'succeeded';
  if (runs.some(({ phase }) => !isRunFinal(phase))) return undefined;
  if (runs.some(({ phase }) => phase === 'failed')) return 'failed';
  const cancelled = runs.filter(({ cancelCode }) => cancelCode !== 'duplicate');
  if (cancelled.length === 0) return undefined;
  return cancelled.every(({ cancelCode }) => ['replaced', 'debounced'].includes(cancelCode))
    ? 'replaced'
    : 'cancelled';
}
