/** The `holders` command, which records the nodes that gained or lost a copy of a module's files. */
import type { NodeId } from '../../lib/ids.ts';
import type { CommandOf } from '../spec/commands.ts';
import { maybeEndRun } from './endings/end-run.ts';
import { HOLDERS_MAX, ITEMS_PER_ENTRY_MAX } from '../spec/limits.ts';
import { ok, type Applied, rejected } from '../spec/reply.ts';
import type { CellEvent, HolderItem } from '../spec/types.ts';
import { isRecorded, keepHolders } from '../state/files/copies.ts';
import { editRun } from '../state/mutate.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../state/state.ts';
import { givesFiles } from '../state/failed-files/rule.ts';

export function holders(state: CellState, { items }: CommandOf<'holders'>): Applied {
  if (items.length > ITEMS_PER_ENTRY_MAX)
    return rejected('LIMIT_EXCEEDED', `more than ${ITEMS_PER_ENTRY_MAX} holders in one entry`);
  const events: CellEvent[] = [];
  for (const item of items) {
    const module = moduleAt(state, item.run, item.module);
    if (
      module?.outcome?.files === undefined ||
      !givesFiles(module) ||
      module.generation !== item.generation
    )
      continue;
    changeHolder(state, module, item);
    if (item.on) confirm(state, module, events);
  }
  return { reply: ok, events };
}

/** Records that a node has the files of every cached result, as after the restore of a backup. */
export function addHolderOfCachedResults(state: CellState, node: NodeId): void {
  for (const run of state.runs.values())
    for (const module of run.modules)
      if (module.cacheKey !== '' && isRecorded(state, module))
        changeHolder(state, module, { node, on: true });
}

/**
 * Records that the files of a reused result still exist. This may finish the run, which waits for
 * all such confirmations.
 */
function confirm(state: CellState, { run, index }: ModuleRecord, events: CellEvent[]): void {
  if (!run.unconfirmed.has(index)) return;
  editRun(state, run).unconfirmed.delete(index);
  maybeEndRun(state, run, events);
}

/**
 * Adds or removes a holder. If the list is full, a new holder replaces the oldest holder that has
 * no session.
 */
function changeHolder(
  state: CellState,
  module: ModuleRecord,
  { node, on }: Pick<HolderItem, 'node' | 'on'>,
): void {
  const { holders: before } = module;
  if (before.includes(node) === on) return;
  if (!on)
    return keepHolders(
      state,
      module,
      before.filter((holder) => holder !== node),
    );
  const away =
    before.length < HOLDERS_MAX
      ? undefined
      : before.find((holder) => !state.sessionOfNode.has(holder));
  keepHolders(state, module, [...before.filter((holder) => holder !== away), node]);
}
