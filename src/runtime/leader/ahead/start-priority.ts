import { triggerRow } from '../../../core/cell/occasions/rows.ts';
import { modulePolicy, runPolicy } from '../../../core/cell/spec/policy.ts';
import type { Command, RunSpec } from '../../../core/cell/spec/types.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { hasDelay } from '../../../core/cell/waits/due-time.ts';
import { ownRunOf } from '../../../features/triggers/core/jobs.ts';

/** Returns the highest priority in the run or job that a command starts at once, if there is one. */
export function startPriorityOf(state: CellState, command: Command): number | undefined {
  const spec = specOf(state, command);
  if (spec === undefined || hasDelay(spec)) return undefined;
  const { priority } = runPolicy(spec);
  return spec.modules.reduce(
    (highest, module) => Math.max(highest, modulePolicy(module).priority || priority),
    0,
  );
}

function specOf(state: CellState, command: Command): RunSpec | undefined {
  if (command.type === 'submit') return command.spec;
  if (command.type !== 'fire' || command.job === undefined || command.job.delayMs) return undefined;
  const row = triggerRow(state, command.name, command.row);
  return row && ownRunOf(state, row);
}
