/** Runs duties without a leader, under the holds that follow from the state. */
import type { CellState } from '../../../../src/core/cell/state/state.ts';
import type { Duty } from '../../../../src/runtime/leader/duties/duty.ts';
import { DutyRunner } from '../../../../src/runtime/leader/duties/runner.ts';

export type Runner = DutyRunner<Record<string, Duty>>;

export function runnerOf(
  state: () => CellState,
  now: () => number,
  duties: Record<string, Duty>,
  isRestarting = (): boolean => false,
): Runner {
  return new DutyRunner({ state, now, isRehearsal: false, isRestarting }, duties);
}
