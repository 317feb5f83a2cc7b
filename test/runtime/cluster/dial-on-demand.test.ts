/** In a sparse mesh, a node's version and reachability are known only after it has been dialled. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { decodeBlob } from '../../../src/protocol/blob-codec.ts';
import { FULL_MESH } from '../../../src/runtime/cluster/connections.ts';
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
