/** Adds the items of a `foreach` module, and tells from them whether and how the module ends. */
import { mutant } from '../../../lib/mutants.ts';
import { FINISHED_MODULES_MAX, LIVE_MODULES_MAX } from '../../spec/limits.ts';
import { judge } from '../../state/conditions.ts';
import { editModule, setPhase } from '../../state/mutate.ts';
import { specOf } from '../../state/accessors.ts';
import { appendItems, itemsOf } from '../../state/foreach.ts';
import { skippedAs } from '../endings/skip-notes.ts';
import { titleInLog } from '../../state/names/item-names.ts';
import {
  isFinal,
  phaseOrdinal,
  type CellState,
  type Expansion,
  type ListedNode,
  type ModuleRecord,
  type RunRecord,
} from '../../state/state.ts';
import type { CellEvent, Outcome } from '../../spec/types.ts';
import { sentence } from '../../spec/sentences.ts';
import { independentNeeds } from '../../spec/lists/independent-rows.ts';
import { supports } from '../../spec/level.ts';
import { moduleEvent, closeModule } from '../endings/close-module.ts';

export function addItems(
  state: CellState,
  template: ModuleRecord,
  count: number,
  events: CellEvent[],
  nodes: readonly ListedNode[] | undefined,
): Expansion {
  const { run } = template;
  editModule(state, template).startedAt = state.now;
  const expansion = appendItems(run, template, count, nodes);
  if (nodes !== undefined && mutant(state.hooks, 'item-not-pinned'))
    for (const item of itemsOf(run, expansion))
      editModule(state, item).requirement = template.requirement;
  run.counts[phaseOrdinal.ready]! += count;
  state.liveModules += count;
  setPhase(state, template, 'expanded', '');
  events.push({
    type: 'expanded',
    run: run.number,
    runId: run.runId,
    module: template.index,
    first: expansion.first,
    count,
    at: state.now,
  });
  return expansion;
}

/** Skips the items whose condition is false. */
export function skipItems(
  state: CellState,
  template: ModuleRecord,
  itemsUnder: Uint8Array,
  events: CellEvent[],
): void {
  const { run, index } = template;
  const expansion = run.expansions.get(index)!;
  for (const item of itemsOf(run, expansion)) {
    run.flow!.answers.set(item.index, itemsUnder[item.item] ?? 0);
    if (judge(item) === 'run') continue;
    closeModule(state, item, ...skippedAs(item), events);
    expansion.open--;
  }
}

/**
 * Returns why `count` more modules would exceed a limit, or ''. The retention limit applies too,
 * because a larger run would be removed as soon as it finished.
 */
export function capacityProblem(
  { liveModules }: CellState,
  { modules }: RunRecord,
  count: number,
): string {
  if (liveModules + count > LIVE_MODULES_MAX)
    return sentence('listExceedsCell', { count, max: LIVE_MODULES_MAX });
  return modules.length + count > FINISHED_MODULES_MAX
    ? sentence('listExceedsRun', { count, max: FINISHED_MODULES_MAX })
    : '';
}

export function gathered(state: CellState, { startedAt }: ModuleRecord): Outcome {
  return {
    ok: true,
    values: {},
    error: null,
    exitCode: null,
    tail: '',
    startedAt,
    durationMs: state.now - startedAt,
  };
}

/** Whether `fail-fast` lets a module or item finish, because stopping it could leave half an effect. */
export function isStartedEffect({ level }: CellState, module: ModuleRecord): boolean {
  const hasStarted = module.attempt > 0 && !isFinal(module.phase);
  return hasStarted && specOf(module).effectful && supports(level, 'startedEffectsFinish');
}

/**
 * Whether an expanded module has nothing left to wait for. A stage never ends before an earlier one,
 * whose failures its dependants would miss.
 */
export function mayEndList({ run, index }: ModuleRecord): boolean {
  return (
    run.expansions.get(index)!.open === 0 &&
    independentNeeds(run.spec, index).every((need) => isFinal(run.modules[need]!.phase))
  );
}

/** Returns an item that `cancelTogether` has cancelled while it let others finish. */
export function stoppedItem(
  { level }: CellState,
  template: ModuleRecord,
): ModuleRecord | undefined {
  const { effectful, together } = specOf(template);
  if (!effectful || together === undefined || !supports(level, 'startedEffectsFinish'))
    return undefined;
  const items = itemsOf(template.run, template.run.expansions.get(template.index)!);
  return items.find(({ phase }) => phase === 'cancelled');
}

/**
 * Describes `count` failed modules: the name and error code of the first, and the number of others.
 */
export function failuresText(failed: ModuleRecord, count: number): string {
  const module = titleInLog(failed);
  const code = failed.outcome?.error?.code ?? '';
  const first =
    code === '' ? sentence('failed', { module }) : sentence('failedWithCode', { module, code });
  return count > 1 ? sentence('andMore', { first, count: count - 1 }) : first;
}

/** Keeps rows from starting while their stage waits to be skipped. */
export function holdRows(
  state: CellState,
  rows: readonly ModuleRecord[],
  events: CellEvent[],
): void {
  for (const row of rows) {
    if (row.phase !== 'ready') continue;
    setPhase(state, row, 'waiting', '');
    events.push(moduleEvent(state, row));
  }
}
