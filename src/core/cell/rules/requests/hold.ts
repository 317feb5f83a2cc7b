/** Holds a run while a duplicate of it is further (`duplicates.ts`), and releases it again. */
import { graceMsOf } from '../../spec/policy.ts';
import type { CellEvent } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { isInProgress } from '../../state/requests/duplicates.ts';
import { joinGroup, lastTurn, leaveGroup } from '../../state/scheduling/groups.ts';
import { editModule, editRun, keepPast, setPhase } from '../../state/mutate.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import { announceQueued } from '../../state/trigger-runs.ts';
import { restPhase } from '../../state/waves.ts';
import { moduleEvent, stopClaims } from '../endings/close-module.ts';

/** Stops the executions of a run, and takes it out of its concurrency group. */
export function holdRun(
  state: CellState,
  run: RunRecord,
  holder: RunRecord,
  events: CellEvent[],
): void {
  const wasHeld = state.held.has(run.number);
  state.held.set(run.number, holder.number);
  for (const module of run.modules) if (module.session !== 0) giveUp(state, module, events);
  recordCarriedEffects(state, run);
  leaveGroup(state, run, events);
  if (wasHeld) return;
  announceQueued(state, run, events);
  events.push({ type: 'rivals', at: state.now });
}

/** Requeues a module without counting an attempt. If the execution succeeds anyway, that counts. */
function giveUp(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  stopClaims(state, module, events);
  keepPast(state, module, module.fence, 'stopped');
  const writable = editModule(state, module);
  // Nothing can stop an HTTP worker, so its result is still awaited.
  if (module.workerClaim === null) writable.countedFence = module.fence;
  // The run may be released before the execution has stopped.
  writable.notBefore = state.now + graceMsOf(specOf(module));
  setPhase(state, module, restPhase(module), '');
  events.push(moduleEvent(state, module));
}

/** Records effects from another cell as stopped, because a held run's claims are refused. */
function recordCarriedEffects(state: CellState, run: RunRecord): void {
  for (const module of run.modules)
    if (specOf(module).effectful && isInProgress(module))
      keepPast(state, module, module.fence, 'stopped');
}

/**
 * Ends the hold of a run, which goes to the end of its concurrency group.
 * @returns Whether the run was held and is live.
 */
export function releaseRun(state: CellState, run: RunRecord, events: CellEvent[]): boolean {
  if (!state.held.delete(run.number) || isRunFinal(run.phase)) return false;
  leaveGroup(state, run, events);
  if (run.spec.concurrency !== undefined) editRun(state, run).turn = lastTurn(state, run) + 1;
  joinGroup(state, run);
  events.push({ type: 'runTurn', run: run.number, runId: run.runId, at: state.now });
  return true;
}
