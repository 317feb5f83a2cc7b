/**
 * Tests faults on stored files (corruption, writes and small disks), and resuming from a
 * checkpoint on another node.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { NO_FAULTS, type FaultMix } from '../../../sim/faults/faults.ts';
import { isUsableInput, isCorruptBlob, simBlobOf } from '../../../sim/workload/files.ts';
import { FaultInjector } from '../../../sim/faults/injector.ts';
import { steadyCluster } from '../../../sim/scenarios/steady.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';

const WINDOW_MS = 10_000;

const kinds: readonly (readonly [string, Partial<FaultMix>, (node: SimNode) => boolean])[] = [
  [
    'blobsRotten',
    { blobRottenEveryMs: 1e9 },
    ({ blobs }) =>
      [...blobs.whole.keys()].every(
        (cid) => isCorruptBlob(blobs, cid) && isUsableInput(blobs, cid),
      ),
  ],
  [
    'blobsWritten',
    { blobWrittenEveryMs: 1e9 },
    ({ blobs }) =>
      [...blobs.whole.keys()].every(
        (cid) => isCorruptBlob(blobs, cid) && !isUsableInput(blobs, cid),
      ),
  ],
  [
    'blobsTight',
    { blobsTightEveryMs: 1e9, blobsTightMeanMs: 1e9 },
    ({ blobs }) => blobs.bytesReported < 2 * blobs.bytes + 1,
  ],
];

for (const [kind, faults, isHarmed] of kinds) {
  test(`the ${kind} fault takes effect only if a file is stored`, () => {
    for (const files of [0, 1]) {
      const cluster = steadyCluster({ seed: kind });
      const node = cluster.nodes[2]!;
      const { cid, bytes } = simBlobOf(new TextEncoder().encode('a result'));
      if (files > 0) node.blobs.put(cid, bytes);
      const injector = new FaultInjector(
        cluster,
        { ...NO_FAULTS, ...faults },
        cluster.random.fork('faults'),
      );
      injector.start(WINDOW_MS);
      cluster.run(WINDOW_MS);
      assert.deepEqual([injector.figures[kind], injector.neverFired()], [files, []]);
      if (files > 0) assert.ok(isHarmed(node));
    }
  });
}

test('a module resumes from its checkpoint on another node after a node loss', () => {
  const stage = new Stage({ seed: 'moved', mutants: new Set() }, { nodes: 3 });
  stage.form();
  const { cluster } = stage;
  stage.submit(
    modulesOf(
      1,
      { kind: 'ok', durationMs: 20_000 },
      { checkpoint: { folder: 'state', everyMs: 1000 } },
    ),
  );
  stage.run(15_000);
  stage.crash(
    cluster.nodes.find(({ incarnation }) => incarnation?.executor.running().length === 1)!,
    'power',
  );
  const lostAt = cluster.kernel.now;
  stage.until('the end', () => cluster.checkers.claims.results === 1, 20_000);
  assert.equal(cluster.ledger.resumedFromCheckpoint, 1);
  assert.ok(cluster.kernel.now - lostAt < 16_000, 'what was done before is not done again');
});
