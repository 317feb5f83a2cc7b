/**
 * Applies the results of `if` conditions that the leader evaluated. The reducer cannot evaluate
 * them itself, because the expression library changes between versions and string comparison
 * depends on the node's Unicode tables. All members therefore take the result from the log.
 */
import type { CommandOf } from '../spec/commands.ts';
import { begin, endModule, releaseBehind } from './finish.ts';
import { decideRows, failList } from './lists/revise.ts';
import { dropKeptEvent } from './endings/close-module.ts';
import { maybeEndRun } from './endings/end-run.ts';
import { inputsHashOfModule } from '../state/inputs.ts';
import { ITEMS_PER_ENTRY_MAX, ALL_STATUSES_MASK, FOREACH_ITEMS_MAX } from '../spec/limits.ts';
import { editRun, setOutcome } from '../state/mutate.ts';
import { ownFailure } from './executions/outcome.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../state/state.ts';
import type { CellEvent, Decision } from '../spec/types.ts';
import { sentence } from '../spec/sentences.ts';
import { awaitsCondition } from '../state/waves.ts';
import { hasSettledInputs } from '../state/settled-inputs.ts';

export function decide(state: CellState, { items }: CommandOf<'decide'>): Applied {
  if (items.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} conditions in one entry`);
  const events: CellEvent[] = [];
  for (const item of items) {
    const module = moduleAt(state, item.run, item.module);
    // Ignore a stale result. If a dependency was rebuilt with different outputs, the leader
    // evaluates the condition again.
    if (
      module === undefined ||
      !awaitsCondition(module) ||
      !isForCurrentInputs(state, module, item)
    )
      continue;
    applyDecision(state, module, item, events);
    maybeEndRun(state, module.run, events);
  }
  return { reply: ok, events };
}

function isForCurrentInputs(
  state: CellState,
  module: ModuleRecord,
  { inputsHash }: Decision,
): boolean {
  const current = inputsHashOfModule(state, module);
  if (inputsHash === current) return true;
  // Either hash is empty if a dependency was unfinished.
  return inputsHash.length === current.length && hasSettledInputs(state, module);
}

export function applyDecision(
  state: CellState,
  module: ModuleRecord,
  { under, items, problem }: Decision,
  events: CellEvent[],
): void {
  const { run, index } = module;
  const isSound = Number.isInteger(under) && under >= 0 && under <= ALL_STATUSES_MASK;
  if (problem !== '' || !isSound || items.length > FOREACH_ITEMS_MAX) {
    const message = problem === '' ? sentence('conditionInvalid') : problem;
    if (module.phase === 'expanded') return failList(state, module, message, events);
    dropKeptEvent(state, module);
    setOutcome(state, module, ownFailure('MODULE_CONDITION', message), 0);
    return endModule(state, module, 'failed', message, events);
  }
  editRun(state, run);
  run.flow!.answers.set(index, under);
  if (module.phase === 'expanded') return decideRows(state, module, { under, items }, events);
  if (begin(state, module, events, items.length > 0 ? items : undefined))
    releaseBehind(state, module, events);
}
