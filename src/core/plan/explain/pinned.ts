/** Explains an item of `foreach: nodes` that its node cannot run. */
import { obstacleOf, type Obstacle } from '../../cell/rules/every-node/matching-nodes.ts';
import { offlinePolicyOf } from '../../cell/spec/lists/foreach-spec.ts';
import { shownNote } from '../../cell/spec/sentences.ts';
import { specOf } from '../../cell/state/accessors.ts';
import { nodeOfItem } from '../../cell/state/lists/node-lists.ts';
import type { CellState, ModuleRecord } from '../../cell/state/state.ts';
import type { Reason, ReasonCode } from './reason-code.ts';

const codes: Readonly<Record<Obstacle['cause'], ReasonCode>> = {
  removed: 'silent',
  offline: 'silent',
  asleep: 'closed',
  drained: 'drained',
  'no-slots': 'closed',
  unfit: 'closed',
  unmatched: 'closed',
};

export function pinnedReason(state: CellState, item: ModuleRecord): Reason | undefined {
  const node = nodeOfItem(item);
  const obstacle = node && obstacleOf(state, node, item.requirement);
  if (node === undefined || obstacle === undefined) return undefined;
  const text = `${shownNote(obstacle.text)}; ${consequence(item, obstacle)}`;
  return { code: codes[obstacle.cause], text, awaits: `node ${node.name}` };
}

function consequence(item: ModuleRecord, { cause }: Obstacle): string {
  const policy = offlinePolicyOf(specOf(item));
  if (policy === 'skip' || cause === 'unmatched')
    return 'the item is skipped unless that changes in a few seconds';
  return policy === 'wait' && cause !== 'removed'
    ? 'waiting for it, because the module has `offline: wait`'
    : 'the item fails unless that changes in a few seconds';
}
