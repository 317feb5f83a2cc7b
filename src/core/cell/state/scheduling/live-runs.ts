/** Indexes the unfinished runs, so that the start or end of one job does not scan the backlog. */
import { getOrCreate } from '../../../lib/collections/get-or-create.ts';
import type { RunNumber } from '../../../lib/ids.ts';
import type { CellState, RunLabel, RunRecord } from '../state.ts';
import { isQueued, triggerIdOf } from '../trigger-runs.ts';

function labelsOf(run: RunRecord): RunLabel[] {
  const labels: RunLabel[] = [];
  const trigger = triggerIdOf(run);
  if (trigger !== '') labels.push(`trigger ${trigger}`);
  if (trigger !== '' && isQueued(run)) labels.push(`queued ${trigger}`);
  if (run.spec.debounce !== undefined) labels.push(`debounce ${run.spec.debounce}`);
  if (run.spec.unique !== undefined) labels.push(`unique ${run.spec.unique}`);
  if (run.spec.repairs !== undefined) labels.push(`repairs ${run.spec.repairs}`);
  return labels;
}

export function indexLiveRun({ live, liveByLabel }: CellState, run: RunRecord): void {
  live.add(run);
  for (const label of labelsOf(run))
    getOrCreate(liveByLabel, label, () => new Set<RunNumber>()).add(run.number);
}

export function unindexLiveRun({ live, liveByLabel }: CellState, run: RunRecord): void {
  live.delete(run);
  for (const label of labelsOf(run)) {
    const numbers = liveByLabel.get(label);
    numbers?.delete(run.number);
    if (numbers?.size === 0) liveByLabel.delete(label);
  }
}
