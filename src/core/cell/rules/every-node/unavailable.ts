/**
 * The command `nodesUnavailable`, which applies a module's `offline` setting to the items that their
 * nodes cannot run. The leader decides when, because a node may be about to reconnect.
 */
import type { CommandOf } from '../../spec/commands.ts';
import { offlinePolicyOf } from '../../spec/lists/foreach-spec.ts';
import { ok, type Applied } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import { queueIsPaused, runProblem } from '../../state/scheduling/admission.ts';
import { NODE_UNAVAILABLE, nodeOfItem } from '../../state/lists/node-lists.ts';
import { setOutcome } from '../../state/mutate.ts';
import { NOTE_CODES } from '../../state/notes/note-codes.ts';
import { moduleAt, type CellState, type ModuleRecord } from '../../state/state.ts';
import { endModule } from '../finish.ts';
import { maybeEndRun } from '../endings/end-run.ts';
import { ownFailure } from '../executions/outcome.ts';
import { obstacleOf, type Obstacle } from './matching-nodes.ts';

/** Returns the obstacle that would end an item now, or undefined if the item keeps waiting. */
export function endingObstacle(state: CellState, item: ModuleRecord): Obstacle | undefined {
  const node = nodeOfItem(item);
  if (node === undefined || item.phase !== 'ready') return undefined;
  const obstacle = obstacleOf(state, node, item.requirement);
  // The node may be back by the time that a paused or queued run continues.
  if (obstacle === undefined || queueIsPaused(state) || runProblem(state, item.run) !== '')
    return undefined;
  const mayPass = obstacle.cause !== 'removed' && obstacle.cause !== 'unmatched';
  return mayPass && offlinePolicyOf(specOf(item)) === 'wait' ? undefined : obstacle;
}

export function nodesUnavailable(
  state: CellState,
  { run, modules }: CommandOf<'nodesUnavailable'>,
): Applied {
  const events: CellEvent[] = [];
  for (const index of modules) {
    const item = moduleAt(state, run, index);
    const obstacle = item && endingObstacle(state, item);
    if (item === undefined || obstacle === undefined) continue;
    endItem(state, item, obstacle, events);
    maybeEndRun(state, item.run, events);
  }
  return { reply: ok, events };
}

function endItem(
  state: CellState,
  item: ModuleRecord,
  { cause, text }: Obstacle,
  events: CellEvent[],
): void {
  // Skipping an item that waits for a retry would hide its failure.
  if (item.failures > 0 && item.outcome?.ok === false)
    return endModule(state, item, 'failed', text, events);
  if (cause === 'unmatched' || offlinePolicyOf(specOf(item)) === 'skip') {
    const noteCodes = NOTE_CODES[cause === 'unmatched' ? 'nodeUnmatched' : 'nodeUnavailable'];
    return endModule(state, item, 'skipped', { note: text, noteCodes }, events);
  }
  setOutcome(state, item, ownFailure(NODE_UNAVAILABLE, text), 0);
  endModule(state, item, 'failed', text, events);
}
