/** Changes the items of a `foreach` module after a merge, or after its condition was evaluated again. */
import { ALL_STATUSES_MASK } from '../../spec/limits.ts';
import { judge } from '../../state/conditions.ts';
import { setPhase } from '../../state/mutate.ts';
import { specOf } from '../../state/accessors.ts';
import { itemsOf } from '../../state/foreach.ts';
import { conditionFalse, skippedAs } from '../endings/skip-notes.ts';
import { isFinal, type CellState, type ListedNode, type ModuleRecord } from '../../state/state.ts';
import type { CellEvent, Decision } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { restPhase } from '../../state/waves.ts';
import { hasRowCondition } from '../../spec/lists/rows.ts';
import { moduleEvent, closeModule, stopClaims } from '../endings/close-module.ts';
import {
  endModule,
  releaseWaves,
  recountIfEarly,
  releaseEarly,
  resumeItems,
  giveUpList,
} from '../finish.ts';
import { addItems } from './items.ts';

/**
 * Gives a `foreach` module the items that it had in another cell, where at least one item ran. The
 * items wait until the module's dependencies have finished in this cell.
 * @param skipped For each item, whether its condition was false.
 */
export function expandAs(
  state: CellState,
  template: ModuleRecord,
  skipped: readonly boolean[],
  events: CellEvent[],
  nodes?: readonly ListedNode[],
): void {
  const { run } = template;
  const expansion = addItems(state, template, skipped.length, events, nodes);
  // The same row of a dependency may have had another result in the other cell.
  const asksAgain = hasRowCondition(run.spec, template.index);
  if (asksAgain) run.flow?.answers.delete(template.index);
  else run.flow?.answers.set(template.index, ALL_STATUSES_MASK);
  recountIfEarly(state, template);
  for (const item of itemsOf(run, expansion)) {
    if (skipped[item.item] && !asksAgain) {
      closeModule(state, item, 'skipped', conditionFalse(sentence('conditionFalse')), events);
      expansion.open--;
    } else if (restPhase(item) === 'waiting') {
      setPhase(state, item, 'waiting', '');
      events.push(moduleEvent(state, item));
    }
  }
  releaseEarly(state, template, events);
}

/** Skips or resumes the unfinished rows of a module whose condition was evaluated again. */
export function decideRows(
  state: CellState,
  template: ModuleRecord,
  { under, items }: Pick<Decision, 'under' | 'items'>,
  events: CellEvent[],
): void {
  const { run, index } = template;
  recountIfEarly(state, template);
  for (const row of itemsOf(run, run.expansions.get(index)!)) {
    run.flow!.answers.set(row.index, items[row.item] ?? under);
    const hasActed = specOf(row).effectful && row.fence !== 0;
    if (isFinal(row.phase) || hasActed || judge(row) === 'run') continue;
    stopClaims(state, row, events);
    endModule(state, row, ...skippedAs(row), events);
  }
  if (template.phase === 'expanded') resumeItems(state, template, events);
}

/** Fails a `foreach` module whose items can no longer be matched to its list. */
export function failList(
  state: CellState,
  template: ModuleRecord,
  message: string,
  events: CellEvent[],
): void {
  giveUpList(state, template, message, events);
  releaseWaves(state, template.run, events);
}
