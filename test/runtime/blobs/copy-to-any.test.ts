/** Tests the loop that obtains second copies, and the order of its candidates. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId, type NodeId } from '../../../src/core/lib/ids.ts';
import { cidOf } from '../../../src/protocol/blobs/cid.ts';
import { copyOrder } from '../../../src/runtime/blobs/copy-order.ts';
import { CopyRequests, type CopyOutcome } from '../../../src/runtime/blobs/copy-requests.ts';
import { copyToAny } from '../../../src/runtime/blobs/copy-to-any.ts';
import { FULL_NODE_BACKOFF_MS } from '../../../src/runtime/blobs/limits.ts';
import type { Pushes } from '../../../src/runtime/blobs/transfer/pushes.ts';
import { run } from '../../../src/runtime/flow.ts';
import { TestCell } from '../../core/cell/support/cells.ts';
import { FakeContext } from '../fake-context.ts';

const cid = cidOf('raw', new Uint8Array(32));
const request = { refs: [{ cid, tree: false }], holders: [nodeId('self')], urgent: false };
const nodes = ['a', 'b', 'c', 'd'].map(nodeId);

/** Has nodes `a` to `d` answer with these outcomes. */
function copy(outcomes: readonly CopyOutcome[], wanted: number): { asked: string; kept: string } {
  const asked: NodeId[] = [];
  let kept: NodeId[] = [];
  const ask: CopyRequests['ask'] = ({ node, done }) => {
    asked.push(node);
    done(outcomes[nodes.indexOf(node)]!);
    return () => undefined;
  };
  run(copyToAny({ ask }, request, nodes, wanted), { done: (keepers) => (kept = keepers) });
  return { asked: asked.join(''), kept: kept.join('') };
}

test('nodes are asked in turn until enough of them have a copy', () => {
  assert.deepEqual(copy(['full', 'whole', 'whole', 'whole'], 1), { asked: 'ab', kept: 'b' });
  assert.deepEqual(copy(['whole', 'silent', 'whole', 'whole'], 2), { asked: 'abc', kept: 'ac' });
  assert.deepEqual(copy(['full', 'silent', 'missing', 'whole'], 2), { asked: 'abcd', kept: 'd' });
});

/** Starts a copy to `a` and `b` with real requests, and has `a` answer that it is full. */
function startWithFullNode() {
  const fake = new FakeContext();
  for (const node of nodes) fake.connected.add(node);
  const requests = new CopyRequests(fake.context, {} as Pushes);
  const cancels: (() => void)[] = [];
  const onRequest = (cancel: () => void): void => void cancels.push(cancel);
  const results: NodeId[][] = [];
  run(copyToAny(requests, { ...request, onRequest }, nodes), { done: (one) => results.push(one) });
  const reply = { type: 'kept', cid, tree: false, check: false, bytesHere: 0 } as const;
  requests.receive(nodes[0]!, { ...reply, state: 'full' });
  fake.pass();
  return { fake, requests, cancels, results };
}

test('cancelling the current request ends the copy', () => {
  const { fake, cancels, results } = startWithFullNode();
  cancels.at(-1)!();
  fake.pass(60_000);
  assert.deepEqual([cancels.length, results], [2, []]);
});

test('a node counts as full for a while after it has said so', () => {
  const { fake, requests } = startWithFullNode();
  assert.deepEqual(
    nodes.filter((node) => requests.isFull(node)),
    ['a'],
  );
  fake.pass(FULL_NODE_BACKOFF_MS);
  assert.equal(requests.isFull(nodes[0]!), false);
});

test('slow links, temporary nodes and full disks come last, in that order', () => {
  const cell = new TestCell();
  cell.open('temporary', { capabilities: { temporary: true } });
  const order = copyOrder({
    state: () => cell.state,
    rateTo: (node) => (node === 'slow' ? 1000 : 0),
    isFull: (node) => node === 'full',
  });
  const candidates = ['full', 'temporary', 'slow', 'b', 'a'].map(nodeId);
  assert.deepEqual(order(candidates, 1_000_000), ['b', 'a', 'slow', 'temporary', 'full']);
  assert.deepEqual(order(candidates, 1), ['slow', 'b', 'a', 'temporary', 'full']);
});
