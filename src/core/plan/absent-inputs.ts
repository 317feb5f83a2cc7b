/**
 * Detects input files that no online node has. If a module with such inputs were claimed, its node
 * would fail to fetch them and requeue the module.
 */
import { openNeeds, specOf } from '../cell/state/accessors.ts';
import { hasStoredFiles, isNeverRebuilt, presentHolders } from '../cell/state/files/copies.ts';
import { filesOf } from '../cell/spec/files/files.ts';
import { isDelivered } from '../cell/state/files/delivery.ts';
import { listedFile } from '../cell/state/foreach.ts';
import { readyAt } from '../cell/state/history/execution-history.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import { worksInRounds } from '../cell/streams/receivers.ts';
import { hasReachableWork } from '../cell/streams/round-plan.ts';
import { LOST_INPUTS_WAIT_MS } from './limits.ts';
import { producersFor } from '../cell/state/lists/same-row.ts';
import { getsFilesOf, givesFiles } from '../cell/state/failed-files/rule.ts';

/**
 * Yields the producers of a module's unavailable inputs. Files submitted with the run and results
 * that are not yet applied never count as unavailable, because the log does not record which nodes
 * have them.
 */
export function* absentSources(state: CellState, module: ModuleRecord): Generator<ModuleRecord> {
  for (const input of filesOf(specOf(module)).inputs) {
    if ('param' in input) continue;
    for (const source of producersFor(module, input.module))
      if (getsFilesOf(specOf(module), source) && isAbsent(state, source)) yield source;
  }
  const producer = module.item === -1 ? undefined : listedFile(module)?.producer;
  if (producer !== undefined && isAbsent(state, producer)) yield producer;
}

/**
 * Whether the module should wait for unavailable inputs, which may be rebuilt or may reappear with
 * an offline node. Some inputs are never rebuilt, such as those of a cleanup module. In that case
 * the module waits only LOST_INPUTS_WAIT_MS and then runs without them.
 */
export function waitsForInputs(state: CellState, module: ModuleRecord, now: number): boolean {
  if (module.item === -1 && specOf(module).files === undefined) return false;
  // A round publishes what is there.
  if (worksInRounds(module) && (openNeeds(module) > 0 || hasReachableWork(state, module)))
    return false;
  const isPatient = now - readyAt(module) < LOST_INPUTS_WAIT_MS;
  for (const source of absentSources(state, module))
    if (isPatient || !isNeverRebuilt(source)) return true;
  return false;
}

export function isAbsent(state: CellState, source: ModuleRecord): boolean {
  return (
    givesFiles(source) &&
    hasStoredFiles(source.outcome) &&
    !isDelivered(source) &&
    presentHolders(state, source).length === 0
  );
}
