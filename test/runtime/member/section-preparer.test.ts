/** Runs are encoded ahead of a snapshot, while entries go on being applied. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { CellState } from '../../../src/core/cell/state/state.ts';
import { runToCompletion, Slice } from '../../../src/core/lib/slice.ts';
import { SnapshotImage } from '../../../src/runtime/member/snapshot-image.ts';
import { module, succeeded, TestCell } from '../../core/cell/support/cells.ts';

function encoded(image: SnapshotImage, state: CellState): Uint8Array[] {
  return runToCompletion((slice) => image.encode(state, slice));
}

test('a snapshot is the same whenever a run changes or disappears while it is prepared', () => {
  for (let slices = 0, isDone = false; !isDone; slices++) {
    const cell = new TestCell();
    const session = cell.open('a');
    const [live, removed] = [1, 2, 3].map(() => cell.submit([module('a'), module('b')]));
    cell.apply({ type: 'cancel', run: removed!, reason: '' });
    const image = new SnapshotImage();
    const work = image.prepare(() => cell.state, cell.state.appliedIndex, new Slice(0));
    for (let slice = 0; slice < slices; slice++) isDone = work.next().done === true;
    cell.result(live!, 0, cell.claim(live!, 0, session), succeeded());
    cell.apply({ type: 'retire', runs: [removed!] });
    runToCompletion(() => work);
    assert.deepEqual(encoded(image, cell.state), encoded(new SnapshotImage(), cell.state));
  }
});

test('sections of a state that has been replaced are dropped', () => {
  const cells = ['old', 'new'].map((name) => {
    const cell = new TestCell();
    for (let run = 0; run < 3; run++) cell.submit([module(name)]);
    return cell.state;
  });
  for (let slices = 1, isDone = false; !isDone; slices++) {
    let state = cells[0]!;
    const image = new SnapshotImage();
    const work = image.prepare(() => state, state.appliedIndex, new Slice(0));
    for (let slice = 0; slice < slices; slice++) isDone = work.next().done === true;
    state = cells[1]!;
    image.clear();
    runToCompletion(() => work);
    assert.deepEqual(encoded(image, state), encoded(new SnapshotImage(), state));
  }
});

test('no member has to encode its finished and waiting runs during a capture', () => {
  // This budget is enough for the header, but only for a few runs besides.
  const storage = { stepsPerSlice: 3000 };
  const scene = new Scene({ seed: '1', mutants: new Set() }, { nodes: 3, slots: 1, storage });
  scene.form();
  for (const durationMs of [1, 600_000])
    for (let run = 0; run < 30; run++) scene.submit(modulesOf(5, { kind: 'ok', durationMs }));
  scene.run(10_000);
  for (const node of scene.cluster.nodes) {
    let sections = 0;
    node.incarnation!.process.run(() =>
      scene.replica(node).capture((snapshot) => void (sections = snapshot.sections.length)),
    );
    assert.equal(sections, 61, `${node.name} needs further turns`);
  }
});
