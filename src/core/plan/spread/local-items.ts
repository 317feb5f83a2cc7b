/**
 * Matches the items of a spread list with the nodes that keep their files. Nothing waits for a match:
 * a node without a nearby item of its own takes the first one, and fetches its file.
 */
import { STRIPES } from '../../cell/spec/limits.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { mayQueue } from '../../cell/state/scheduling/queued-ahead.ts';
import { arrivalOf } from '../../cell/state/requests/uploads.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { keepsOrder } from '../batches/batches.ts';
import { missingBytes, type InputLocations } from '../locality.ts';
import type { Choices, NodeCapacity } from '../placement.ts';
import type { Queue } from '../queues.ts';
import { keeperOf, type Spread } from './spreads.ts';

/**
 * How far behind the first ready item another may be and still start before it. It bounds both the
 * search and the number of items that overtake any one.
 */
export const OVERTAKING_ITEMS_MAX = 4 * STRIPES;

/** Returns the keeper of an item's file if it is as good as the chosen node, or else that node. */
export function preferKeeper(
  spread: Spread,
  item: ModuleRecord,
  locations: InputLocations,
  choices: Choices,
  chosen: NodeCapacity,
): NodeCapacity {
  const { nodeId } = chosen.record;
  if (nodeId === spread.origin || !runsAnywhere(item)) return chosen;
  const keeper = keeperOf(spread, item);
  const lacksOtherInputs = missingBytes(locations, keeper) > missingBytes(locations, nodeId);
  if (keeper === nodeId || lacksOtherInputs) return chosen;
  return choices.ifAsFree(keeper, chosen) ?? chosen;
}

/**
 * Finds a later item that the node should run instead of the queue's first, and removes it from the
 * queue. The first item stays first.
 */
export function pullLocalItem(
  state: CellState,
  now: number,
  spread: Spread,
  queue: Queue,
  node: NodeId,
  suitsNode: (item: ModuleRecord) => boolean,
): ModuleRecord | undefined {
  const { modules } = queue;
  const first = modules.peek()!;
  if (keeperOf(spread, first) === node || !spread.keepers.includes(node)) return undefined;
  if (!runsAnywhere(first) || keepsOrder(first) || queue.run.turns.has(first)) return undefined;
  const isNearby = ({ template, item }: ModuleRecord): boolean =>
    template === first.template && item - first.item <= OVERTAKING_ITEMS_MAX;
  // The planner has checked only the first item for a claim ahead.
  const mayBeAhead = mayQueue(first);
  const isClaimable = (item: ModuleRecord): boolean =>
    item.phase === 'ready' &&
    item.notBefore <= now &&
    arrivalOf(state, item) === 'arrived' &&
    (!mayBeAhead || mayQueue(item));
  const skipped: ModuleRecord[] = [];
  let local: ModuleRecord | undefined;
  while (local === undefined && modules.size > 0 && isNearby(modules.peek()!)) {
    const item = modules.pop()!;
    if (
      keeperOf(spread, item) === node &&
      runsAnywhere(item) &&
      isClaimable(item) &&
      suitsNode(item)
    )
      local = item;
    else skipped.push(item);
  }
  for (const item of skipped) modules.push(item);
  return local;
}

/** Whether neither an earlier execution nor an affinity has a say in the item's node. */
export function runsAnywhere(item: ModuleRecord): boolean {
  return item.executions.length === 0 && specOf(item).affinity === undefined;
}
