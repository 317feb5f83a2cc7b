/** A probe accepts only the node that it is looking for. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { peerChecks, type Peer } from '../../../src/cli/doctor/peer-checks.ts';
import { makeTransport, silence, stopAll, testPsk } from '../../io/libp2p/support.ts';

test('`doctor` ignores an answer from the wrong node [full]', async (t) => {
  const nodes = await Promise.all([makeTransport(), makeTransport(), makeTransport()]);
  t.after(() => stopAll(nodes));
  for (const node of nodes) node.start(silence);
  const [own, wanted, other] = nodes;
  const dial = async (at: readonly { port: number }[], given: Partial<Peer> = {}) => {
    const peers = [{ addresses: at.map(({ port }) => `/ip4/127.0.0.1/tcp/${port}`), ...given }];
    const [check] = await peerChecks({
      peers,
      ownIds: [own.self],
      psk: testPsk,
      clusterName: 'test',
      heartbeatMs: 100,
    });
    return check?.status === 'pass' ? check.peer : [check?.status, check?.cause].join(' ').trim();
  };

  assert.equal(
    await dial([own, other, wanted], { nodeId: wanted.self }),
    `127.0.0.1:${wanted.port}`,
  );
  assert.equal(await dial([other], { nodeId: wanted.self }), 'fail other-node');
  assert.equal(await dial([own], { nodeId: wanted.self }), 'fail self');
  assert.equal(await dial([own, other]), `127.0.0.1:${other.port}`);
  assert.equal(await dial([own]), 'warn self');
  assert.equal(await dial([own], { isBootstrap: true }), 'skip');
});
