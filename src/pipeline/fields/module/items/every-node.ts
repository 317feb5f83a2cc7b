/** Reads `offline`, and checks the other keys of a module with `foreach: nodes`. */
import { offlinePolicies, type OfflinePolicy } from '../../../../records/module.ts';
import type { InputNode } from '../../../text/input.ts';
import type { Fields } from '../../../text/map-reader.ts';
import type { Problems } from '../../../text/problems.ts';
import * as types from '../../value-types.ts';

/** The value of `foreach` that stands for the cluster's nodes. */
export const EVERY_NODE = 'nodes';

export const offlineKey: types.Keys<'offline'> = {
  offline: {
    type: types.choice(offlinePolicies),
    description:
      'With `foreach: nodes`, whether the item of a node that is offline, asleep, drained or without slots fails, is skipped, or waits for the node.',
    reference: 'src/pipeline/fields/module/items/offline.md',
    default: '`fail`',
  },
};

export function readOffline(fields: Fields): OfflinePolicy {
  const text = fields.text('offline');
  const policy = offlinePolicies.find((choice) => choice === text);
  if (text !== undefined && policy === undefined)
    fields.wrong(fields.get('offline')!, 'offline', 'is not a known choice', {
      allowed: offlinePolicies.join(', '),
    });
  return policy ?? 'fail';
}

const STAYS = 'each item stays on its own node';
const refusalHints: Readonly<Record<string, string>> = {
  worker: 'HTTP workers are not nodes',
  hedge: STAYS,
  affinity: STAYS,
  checkpoint: 'an item never moves, so it can keep its progress in a directory on its node',
  cache: 'a cached result would keep the module from running on a node',
};

/** Refuses `offline` without `foreach: nodes`, and the keys that cannot be used with it. */
export function checkEveryNode(fields: Fields, problems: Problems): void {
  const refuse = (key: string, says: string, hint?: string): void =>
    problems.add(fields.keySpan(key), `${fields.label(key)} ${says} \`foreach: nodes\``, { hint });
  const list = fields.get('foreach');
  if (list?.kind !== 'scalar' || list.value !== EVERY_NODE) {
    if (fields.get('offline') !== undefined) refuse('offline', 'can only be used with');
    return;
  }
  for (const [key, hint] of Object.entries(refusalHints))
    if (isSet(key, fields.get(key))) refuse(key, 'cannot be used with', hint);
  const requires = fields.get('requires');
  if (requires?.kind === 'map' && requires.entries.some(({ key }) => key === 'node'))
    refuse('requires', 'cannot name a node with', 'to run on one node, remove `foreach`');
}

/** A `cache` that is a map or a list declares dependency caches, which are allowed. */
function isSet(key: string, node: InputNode | undefined): boolean {
  if (node === undefined) return false;
  return node.kind === 'scalar' ? node.value !== false : key !== 'cache';
}
