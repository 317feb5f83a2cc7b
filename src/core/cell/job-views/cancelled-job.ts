/** Shows a stored job that was cancelled without a run as a cancelled run. */
import type { CellId } from '../../lib/ids.ts';
import { cancelRun } from '../rules/endings/stop-run.ts';
import { parseRunId, runNumberOfShort } from '../spec/run-id.ts';
import { summaryModule } from '../spec/summary-spec.ts';
import { newRun } from '../state/run-record.ts';
import { createCell, withoutParts, type CellState, type RunRecord } from '../state/state.ts';

/**
 * Returns a temporary run for a job's whole ID. It has no input and no spec to rerun, and its number
 * is 0, so no command can name it.
 */
export function viewOfCancelledJob(state: CellState, id: string): RunRecord | undefined {
  const { short, cell: given } = parseRunId(id.trim().toLowerCase());
  const cell = (given || state.cellId) as CellId;
  const number = runNumberOfShort(cell, short);
  if (number === undefined) return undefined;
  const cancel = state.backlog.keptKeys.cancelOf({ cell, number }, state.now);
  if (cancel === undefined) return undefined;
  const { task: name, reason, at } = cancel;
  // The jobs were selected by the name of their trigger, which decides who may read the run.
  const trigger = { name, kind: 'manual', time: at, queued: false } as const;
  const modules = [summaryModule(name, [])];
  const spec = { name, params: {}, env: {}, bundles: {}, modules, trigger };
  const run = newRun({ cell, number }, 0, spec, '', at, state.appliedIndex);
  const scratch = Object.assign(createCell(withoutParts), { level: state.level, now: at });
  scratch.runs.set(run.number, run);
  cancelRun(scratch, run, reason, [], false, 'user');
  return run;
}
