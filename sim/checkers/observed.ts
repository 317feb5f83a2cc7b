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
import type { Command } from '../../src/core/cell/spec/types.ts';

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
  return jobsOf(command).map((job, at) => ({ command: job, reply: reply.replies[at] }));
}

/** Spells out the jobs of a batch. Of a submitted one, checkers need only the key and the input. */
function jobsOf(batch: Command): Command[] {
  if (batch.type === 'fireJobs') {
    const { jobs, ...head } = batch;
    return jobs.map((job) => ({ ...head, ...job, type: 'fire', kind: 'manual', spec: '' }));
  }
  if (batch.type !== 'submitJobs') return [batch];
  const { jobs, spec, ...head } = batch;
  return jobs.map(({ requestKey, job: { input } }) => {
    const params = input === undefined ? spec.params : { ...spec.params, input };
    return { ...head, type: 'submit', requestKey, spec: { ...spec, params } };
  });
}
