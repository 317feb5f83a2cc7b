/** Moves modules to a final phase. Nothing here starts a module, so `finish.ts` builds on it. */
import { assert } from '../../../lib/assert.ts';
import { statusOfEnded } from '../../state/conditions.ts';
import { dropClaim, editModule, editRun, setPhase } from '../../state/mutate.ts';
import { liveFences, moduleName, specOf } from '../../state/accessors.ts';
import { itemsOf } from '../../state/foreach.ts';
import { claimEnded } from '../executions/claim-ended.ts';
import { skippedAs } from './skip-notes.ts';
import { isFinal, type CellState, type ModuleRecord } from '../../state/state.ts';
import { valuesBytes } from '../summary.ts';
import type { CellEvent, ModulePhase } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { withFailedFilesWarning } from '../../state/failed-files/warning.ts';
import { withFailedValuesWarning } from '../../state/failed-values/warning.ts';
import { coded, type Note } from '../../state/notes/note-codes.ts';
import { withLeftOutWarning } from '../every-node/summary.ts';
import { withMissingRows } from './missing-rows.ts';

export function moduleEvent(state: CellState, module: ModuleRecord): CellEvent {
  return {
    type: 'module',
    run: module.run.number,
    runId: module.run.runId,
    module: module.index,
    phase: module.phase,
    fence:
      isFinal(module.phase) && module.acceptedFence !== 0 ? module.acceptedFence : module.fence,
    session: module.session,
    attempt: module.attempt,
    at: state.now,
    note: module.note,
  };
}

/** Moves one module to a final phase, without updating its dependants. */
export function closeModule(
  state: CellState,
  module: ModuleRecord,
  phase: ModulePhase,
  note: Note,
  events: CellEvent[],
): void {
  assert(isFinal(phase) && !isFinal(module.phase), 'a module must end exactly once');
  assert(module.session === 0, 'a final module must not have a live claim');
  const warned = withFailedValuesWarning(state.level, module, phase, coded(note));
  const whole = withFailedFilesWarning(module, phase, warned);
  const noted = phase === 'succeeded' ? withMissingRows(module, whole) : whole;
  setPhase(state, module, phase, withLeftOutWarning(module, noted));
  const writable = editModule(state, module);
  writable.finishedAt = state.now;
  writable.notBefore = 0;
  if (module.earlier.length > 0) writable.earlier = [];
  const mayContinue = phase === 'failed' || phase === 'cancelled';
  if (!mayContinue) writable.checkpoint = null;
  if (phase !== 'succeeded') dropKeptEvent(state, module);
  events.push(moduleEvent(state, module));
  if (module.item !== -1) return;
  const { waves, flow } = module.run;
  if (waves !== null) waves.open[waves.of[module.index]!]!--;
  if (flow !== null) flow.statuses[module.index] = statusOfEnded(module, flow);
}

/** Drops an event that was kept for a `wait` module, which has now ended without it. */
export function dropKeptEvent(state: CellState, module: ModuleRecord): void {
  if (module.outcome?.ok !== true || specOf(module).wait === undefined) return;
  editRun(state, module.run).valuesBytes -= valuesBytes(module.outcome);
  editModule(state, module).outcome = null;
}

export function stopAndSkip(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  const [phase, note] = skippedAs(module);
  stopClaims(state, module, events);
  endItems(state, module, phase, note, events);
  closeModule(state, module, phase, note, events);
}

/** Stops and ends the unfinished items of a `foreach` module that is ending early. */
export function endItems(
  state: CellState,
  template: ModuleRecord,
  phase: 'skipped' | 'cancelled',
  note: Note,
  events: CellEvent[],
): void {
  const expansion = template.run.expansions.get(template.index);
  if (template.phase !== 'expanded' || expansion === undefined) return;
  for (const item of itemsOf(template.run, expansion)) {
    if (isFinal(item.phase)) continue;
    stopClaims(state, item, events);
    closeModule(state, item, phase, note, events);
    expansion.open--;
  }
}

export function skipDescendants(state: CellState, failed: ModuleRecord, events: CellEvent[]): void {
  const { childStart, childList, modules } = failed.run;
  const stack = [failed.index];
  const note = sentence('dependencyFailed', { module: moduleName(failed) });
  for (let at = stack.pop(); at !== undefined; at = stack.pop()) {
    for (let c = childStart[at]!; c < childStart[at + 1]!; c++) {
      const child = modules[childList[c]!]!;
      if (isFinal(child.phase)) continue;
      // A dependant can already be running if its dependency lost its outputs, ran again and
      // failed.
      stopClaims(state, child, events);
      endItems(state, child, 'skipped', note, events);
      closeModule(state, child, 'skipped', note, events);
      stack.push(child.index);
    }
  }
}

export function stopClaims(state: CellState, module: ModuleRecord, events: CellEvent[]): void {
  for (const fence of liveFences(module)) {
    const session = dropClaim(state, module, fence, false);
    events.push(claimEnded(module, fence, session, 'cancelled'));
  }
}
