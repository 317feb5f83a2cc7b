/** Reads from records and entries what a user would see in them. Nothing here applies a rule. */
import { runIdOf } from '../../src/core/cell/spec/run-id.ts';
import { beginsAs } from '../../src/core/cell/spec/sentences.ts';
import { cancelledFor } from '../../src/core/cell/state/accessors.ts';
import { originsOf } from '../../src/core/cell/state/lineage/lineage.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../src/core/cell/state/state.ts';
import type { RunId } from '../../src/core/lib/ids.ts';
import type { Applied } from './checker.ts';
import { commandsIn } from '../../src/core/cell/batches/commands.ts';

/** Whether a run has neither ended nor begun to clean up after a cancel. */
export function continues(run: RunRecord): boolean {
  return !isRunFinal(run.phase) && cancelledFor(run) === undefined;
}

/** Whether a run is shown as cancelled in favour of a duplicate. */
export function gaveWay(run: RunRecord): boolean {
  return beginsAs(cancelledFor(run) ?? '', 'duplicate');
}

/** Returns all IDs of a run, starting with the one that is shown. */
export function idsOf(state: CellState, run: RunRecord): RunId[] {
  return originsOf(state, run.number).map(({ cell, number }) => runIdOf(cell, number));
}

/** Whether the cell says that its exclusive modules wait for another cell. */
export function waitsForAnotherCell({ lineage }: CellState): boolean {
  return [...lineage.divergedCells.values()].some(({ exclusive }) => exclusive);
}

/** Returns the modules for which an entry has granted a new claim. */
export function newClaims(state: CellState, { command, events }: Applied): ModuleRecord[] {
  if (command?.type !== 'claimBatch') return [];
  return events.flatMap((event) =>
    event.type === 'module' && event.phase === 'claimed'
      ? (state.runs.get(event.run)?.modules[event.module] ?? [])
      : [],
  );
}

/** Returns the command of an entry with its reply, or those of each job if it is a batch. */
export function requestsOf({ command, reply }: Applied): Pick<Applied, 'command' | 'reply'>[] {
  if (command === undefined || reply?.type !== 'jobs') return [{ command, reply }];
  return commandsIn(command).map((job, at) => ({ command: job, reply: reply.replies[at] }));
}
