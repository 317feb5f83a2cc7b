/** In a sparse mesh, a node's version and reachability are known only after it has been dialled. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { decodeBlob } from '../../../src/protocol/blobs/blob-codec.ts';
import type { NodeView } from '../../../src/runtime/api.ts';
import { FULL_MESH } from '../../../src/runtime/cluster/connections.ts';
import { requestWake } from '../../../src/features/elastic/runtime/wake-request.ts';
import { LogRequests } from '../../../src/runtime/logs/requests.ts';
import { FakeContext } from '../fake-context.ts';

const stranger = nodeId('stranger');

/** Returns a node that is connected only to the nodes that it dials. */
function sparseNode(): FakeContext {
  const node = new FakeContext();
  node.context.mesh = {
    ...FULL_MESH,
    isSparse: true,
    connect(nodes, done) {
      for (const peer of nodes) node.connected.add(peer);
      done?.();
    },
  };
  return node;
}

test("the first request for a running module's log also asks for its timestamps and steps", () => {
  const node = sparseNode();
  new LogRequests(node.context).ask(stranger, 1, 0, false, () => undefined, 0);
  const request = decodeBlob(node.sent[0]!.bytes);
  assert.equal(request.type === 'readLog' && request.indexFrom, 0);
});

test('a Wake-on-LAN packet is sent by a node in the subnet that was not connected', async () => {
  const node = sparseNode();
  const addresses: readonly string[] = ['/ip4/10.1.2.3/tcp/1'];
  const sender = { nodeId: stranger, state: 'alive', addresses } as NodeView;
  const asleep = { name: 'asleep', state: 'dead' } as NodeView;
  const address = { mac: '02:00:00:00:00:01', network: '10.1.2.0/24' };
  await requestWake(node.context, asleep, address, [sender, asleep]);
  assert.deepEqual(node.takeWork(), [
    { to: stranger, message: { type: 'wake', name: 'asleep', address } },
  ]);
});
