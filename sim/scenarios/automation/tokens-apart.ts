/**
 * Both sides of a partition create tokens: one request reaches both, one digest gets different
 * limits, and one name gets two owners. The merge widens no token, and the shared name approves
 * nothing until one of its tokens is revoked. Every write is sent twice.
 *
 * @invariant S160 A merge never widens the limits of a token.
 * @invariant S161 A token answers as a named approver only while it exists and no other token has
 *   its name.
 */
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';
import type { TokenLimits } from '../../../src/records/access.ts';
import { listTokens, type Token } from '../../../src/runtime/client/access-queries.ts';
import type { SimNode } from '../../sim-node.ts';
import { waitModule } from '../../workload/waits.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const NONE = { expiresAt: 0, requestsPerMinute: 0, slots: 0 };

function starting(...start: string[]): TokenLimits {
  return { ...NONE, scope: { start, approve: [], params: [] } };
}

function sendTwice(scene: Scene, node: SimNode, request: WriteRequest): void {
  send(scene, node, request);
  send(scene, node, request);
}

/** @param digit Stands for the token's secret. */
function creation(key: string, digit: string, limits?: TokenLimits): WriteRequest {
  const token = { role: 'runner', sha256: digit.repeat(64), by: 'root@n' } as const;
  const value = encodeValue('tokens', { ...token, ...(limits && { limits }) });
  return { type: 'put', table: 'tokens', key, row: '', value, write: `create ${digit}` };
}

function tokenOf(scene: Scene, node: SimNode, digit: string): Token {
  return listTokens(scene.replica(node).state, digit.repeat(64))[0]!;
}

function demandLimits(scene: Scene, expected: Readonly<Record<string, TokenLimits>>): void {
  for (const node of scene.cluster.nodes)
    for (const [digit, limits] of Object.entries(expected)) {
      const token = tokenOf(scene, node, digit);
      const found = JSON.stringify(token.limits);
      scene.demand(
        'S160',
        found === JSON.stringify(limits),
        `${token.name} has the limits ${found}`,
      );
    }
}

export const tokensApart: Scenario = {
  name: 'tokens-apart',
  description: 'a merge widens no token, and a name that two tokens share approves nothing',
  proof: {
    mutants: ['token-limits-not-merged', 'ambiguous-approver-accepted'],
    invariants: ['S160', 'S161'],
  },
  scenery: { ...TWO_NODES, storage: { snapshotEntries: 8 } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const key = scene.submit([waitModule('gate', [], { approvers: ['ada'] })], { node: first });
    partition(scene, second);
    const writes: [SimNode, WriteRequest][] = [
      [first, creation('resent', '1', starting('a'))],
      [second, creation('resent', '1', starting('a'))],
      [first, creation('left', '2', starting('a'))],
      [second, creation('left', '2')],
      [first, creation('right', '3')],
      [second, creation('right', '3', starting('a'))],
      [first, creation('both', '4', { ...starting('a', 'b'), slots: 2 })],
      [second, creation('both', '4', { ...starting('b', 'c'), slots: 5, requestsPerMinute: 9 })],
      [first, creation('ada', '5')],
      [second, creation('ada', '6')],
    ];
    for (const [node, request] of writes) sendTwice(scene, node, request);
    merge(scene);
    for (const [node, request] of writes) send(scene, node, request);
    scene.blackout();
    scene.bootAll();
    scene.run(30_000);
    const both = { ...starting('b'), requestsPerMinute: 9, slots: 2 };
    demandLimits(scene, { 1: starting('a'), 2: starting('a'), 3: starting('a'), 4: both });

    const leader = scene.newLeader();
    const [kept, revoked] = [tokenOf(scene, leader, '5'), tokenOf(scene, leader, '6')];
    const approves = ({ name: by, id }: Token): boolean => {
      const [run, write] = [scene.runOf(key)!.number, `answer at ${scene.cluster.kernel.now}`];
      const answer = { verb: 'approve', name: 'gate', values: {}, by } as const;
      const token = { id, hasScope: false };
      sendTwice(scene, leader, { type: 'answer', run, ...answer, token, write });
      return scene.runOf(key)!.modules[0]!.phase === 'succeeded';
    };
    scene.demand('S161', !approves(revoked) && !approves(kept), 'an ambiguous name has approved');
    const row = revoked.id;
    sendTwice(scene, leader, { type: 'delete', table: 'tokens', key: 'ada', row, write: 'revoke' });
    scene.demand('S161', !approves(revoked), 'a revoked token has approved');
    scene.demand('S161', approves(kept), 'the only token of the name cannot approve');
  },
};
