/** Tests random seeds with `--file-lists`. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { drawOptions } from '../../../sim/runner/options.ts';
import { Simulation } from '../../../sim/runner/run.ts';
import { decodeBlob } from '../../../src/protocol/blobs/blob-codec.ts';

test('spread lists keep their invariants through partitions, merges and other faults [full]', () => {
  const counts = { stripeRequests: 0, merges: 0 };
  for (const seed of ['2', '10']) {
    const args = { seed, nodes: 4, minutes: 0.75, parting: true, fileLists: true, basic: true };
    const simulation = new Simulation(args, drawOptions(args));
    const { network } = simulation.cluster;
    const { onSend } = network;
    network.onSend = (from, to, channel, bytes) => {
      onSend?.(from, to, channel, bytes);
      const message = channel === 'blob' ? decodeBlob(bytes) : undefined;
      if (message?.type === 'inventory' && message.live === true) counts.stripeRequests += 1;
    };
    simulation.run();
    const { violation, figures } = simulation.result(0);
    assert.equal(violation, undefined, `seed ${seed}: ${violation?.message}`);
    counts.merges += figures.faults['merges'] ?? 0;
  }
  assert.ok(counts.stripeRequests > 0 && counts.merges > 0, JSON.stringify(counts));
});
