/** A queued claim fetches the files that it will need, and no others. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { Cid } from '../../../src/core/lib/ids.ts';
import type { Execution } from '../../../src/ports/executor.ts';
import { encodeTree } from '../../../src/protocol/blobs/tree-codec.ts';
import type { Caches } from '../../../src/runtime/caches/caches.ts';
import type { ClaimImages } from '../../../src/runtime/pins/claim-images.ts';
import type { ClaimFiles } from '../../../src/runtime/worker/claim-files.ts';
import { InputGate } from '../../../src/runtime/worker/input-gate.ts';
import { command } from '../../executor/harness.ts';
import { file, fileOf, Lab } from '../blobs/blob-lab.ts';

function prefetching(seed: string) {
  const lab = new Lab(seed, 2);
  const [holder, worker] = [lab.cluster.nodes[0]!, lab.cluster.nodes[1]!];
  const [input, other, own] = [file(100), file(200), file(300)];
  const list = fileOf(
    encodeTree(
      [other, own].map(({ cid, bytes }, i) => ({
        path: String(i),
        cid,
        size: bytes.byteLength,
        executable: false,
      })),
    ),
  );
  for (const one of [input, other, own, list]) lab.put(holder, one);
  const files = { kind: 'tree', cid: list.cid, name: '', size: 500, count: 2 } as const;
  const given: ClaimFiles = {
    inputs: [[{ kind: 'file', cid: input.cid, name: 'input', size: 100, count: 1 }]],
    inputHolders: [[holder.id]],
    item: { number: 1, source: { type: 'file', files, position: 1 } } as ClaimFiles['item'],
    gathered: new Set(),
    listed: [],
    checkpoint: null,
  };
  const { context, blobs } = worker.runtime!;
  const gate = new InputGate(context, blobs, {} as Caches, {} as ClaimImages);
  const execution: Execution = command('true');
  const prefetch = (isWithdrawn: boolean): Set<Cid> => {
    worker.incarnation!.process.run(() => {
      const withdraw = gate.prefetch(execution, given);
      if (isWithdrawn) withdraw();
    });
    lab.run(1000);
    return new Set(worker.blobs.whole.keys());
  };
  return { prefetch, needed: new Set([input.cid, list.cid, own.cid]) };
}

test("a prefetch gets the inputs and the item's file, but not the files of other items", () => {
  const { prefetch, needed } = prefetching('prefetch');
  assert.deepEqual(prefetch(false), needed);
});

test('a withdrawn prefetch transfers nothing', () => {
  assert.deepEqual(prefetching('withdrawn').prefetch(true), new Set());
});
