/** Inputs that nobody has who is there: whoever claimed the module would look for them in vain and hand it back. */
import { specOf } from '../cell/state/accessors.ts';
import { isNotMadeAgain, presentHolders } from '../cell/state/copies.ts';
import { filesOf } from '../cell/spec/files.ts';
import { listedFile, producersOf } from '../cell/state/foreach.ts';
import { readyAt } from '../cell/state/execution-history.ts';
import type { CellState, ModuleRecord } from '../cell/state/state.ts';
import { LOST_INPUTS_WAIT_MS } from './limits.ts';

/**
 * What left them. What came with the run is on nodes that the log does not name, and of a result that is
 * on its way into the log it does not say yet who has it: neither counts as absent.
 */
export function* absentSources(state: CellState, module: ModuleRecord): Generator<ModuleRecord> {
  const { run } = module;
  for (const input of filesOf(specOf(module)).inputs) {
    if ('param' in input) continue;
    for (const source of producersOf(run, input.module)) if (isAbsent(state, source)) yield source;
  }
  const producer = module.item === -1 ? undefined : listedFile(module)?.producer;
  if (producer !== undefined && isAbsent(state, producer)) yield producer;
}

/**
 * Whether to wait for them: they are made again, or whoever has them may come back. What cleans up is executed without
 * them after a while.
 */
export function waitsForInputs(state: CellState, module: ModuleRecord, now: number): boolean {
  const isPatient = now - readyAt(module) < LOST_INPUTS_WAIT_MS;
  for (const source of absentSources(state, module))
    if (isPatient || !isNotMadeAgain(source)) return true;
  return false;
}

export function isAbsent(state: CellState, source: ModuleRecord): boolean {
  return (
    source.phase === 'succeeded' &&
    source.outcome?.files !== undefined &&
    presentHolders(state, source).length === 0
  );
}
