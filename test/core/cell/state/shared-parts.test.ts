/** What finished runs share in memory. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fullSpecOf } from '../../../../src/core/cell/rules/reopen.ts';
import { stateHash, toSections } from '../../../../src/core/cell/snapshot/snapshot.ts';
import type { ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { PatchedBytes } from '../../../../src/core/lib/patched-bytes.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { encodeSnapshotValue } from '../../../../src/protocol/snapshot-value-codec.ts';
import { restoreImage, SnapshotImage } from '../../../../src/runtime/member/snapshot-image.ts';
import { decodeSnapshot, snapshotSlices } from '../../../../src/runtime/storage/snapshot-file.ts';
import { EMPTY_CONFIG } from '../../../../src/core/raft/config.ts';
import { concatBytes } from '../../../../src/core/lib/bytes.ts';
import { module, TestCell } from '../support/cells.ts';
import { end } from '../support/foreach-cells.ts';

function chain(command: string, needsOfLast = [1]): ModuleSpec[] {
  return [
    module('a', [], { action: { type: 'run', command } }),
    module('b', [0]),
    module('c', needsOfLast),
  ];
}

function finish(...pipelines: readonly ModuleSpec[][]): { cell: TestCell; runs: RunRecord[] } {
  const cell = new TestCell();
  const session = cell.open('a');
  const runs = pipelines.map((modules) => {
    const run = cell.submit(modules);
    for (const index of modules.keys()) end(cell, run, index, session);
    return cell.state.runs.get(run)!;
  });
  return { cell, runs };
}

function assertShared([first, second]: readonly RunRecord[]): void {
  assert.ok(second!.source instanceof PatchedBytes);
  assert.equal(second!.spec.modules, first!.spec.modules);
  assert.equal(second!.childList, first!.childList);
  assert.equal(second!.modules[0]!.requirement, first!.modules[0]!.requirement);
}

test('finished runs of one pipeline share their summary, but each keeps its own full spec', () => {
  const pipelines = [chain('echo 1'), chain('echo 22')];
  const { cell, runs } = finish(...pipelines);
  assertShared(runs);
  assert.deepEqual(
    runs.map((run) => fullSpecOf(cell.state, run)!.modules[0]!.action),
    pipelines.map(([first]) => first!.action),
  );
});

test('a finished run with other dependencies keeps its own graph', () => {
  const { runs } = finish(chain('true'), chain('true', [0]));
  assert.deepEqual(runs[1]!.spec.modules[2]!.needs, [0]);
  assert.deepEqual([...runs[1]!.childStart], [0, 2, 2, 2]);
});

test('a snapshot file has the whole sections, and runs that are restored from it share again', () => {
  const { state } = finish(chain('echo 1'), chain('echo 22'), chain('echo 333')).cell;
  const compact = runToCompletion((slice) => new SnapshotImage().encodeCompact(state, slice));
  assert.ok(compact.slice(2).every((section) => section instanceof PatchedBytes));
  const meta = { index: 1, term: 1, config: EMPTY_CONFIG };
  const slices = snapshotSlices({ meta, sections: compact }, 1000);
  const { sections } = decodeSnapshot(concatBytes(Array.from(slices, (part) => part.slice())));
  assert.deepEqual(
    sections.slice(1),
    toSections(state).runs.map((run) => Uint8Array.from(encodeSnapshotValue(run.encode()))),
  );
  const restored = restoreImage(sections);
  assert.equal(stateHash(restored), stateHash(state));
  assertShared([...restored.runs.values()]);
});
