/** Which runs have the same submitter, and which GPU an executor's next call gets. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { fromSections, toSections } from '../../../src/core/cell/snapshot/snapshot.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { RunRecord } from '../../../src/core/cell/state/state.ts';
import { submitterOf } from '../../../src/core/cell/submitter.ts';
import { newRow } from '../../../src/core/cell/tables/table.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import type { NodeContext } from '../../../src/runtime/context.ts';
import { assignItemOf } from '../../../src/runtime/leader/claims/assigner.ts';
import { executionOf } from '../../../src/runtime/worker/execution.ts';
import { GpuPool } from '../../../src/runtime/worker/gpu-pool.ts';
import {
  capabilities,
  cellName,
  hooks,
  module,
  spec,
  TestCell,
} from '../../core/cell/support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../../core/cell/support/halves.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';

const action = { type: 'bundle', bundle: 'b', export: 'f', sourceName: 'f.ts' } as const;

function cluster(cell = new TestCell()) {
  const value = encodeValue('tokens', { role: 'runner', sha256: 'a'.repeat(64), by: '' });
  const setTokens = (name: string, ...writes: string[]): void =>
    void cell.state.tables.tokens.rows.set(
      name,
      writes.map((write) => newRow(write, value, 0)),
    );
  const submit = (
    name: string,
    more?: Partial<RunSpec>,
    requestKey = `key-${cell.index}`,
  ): RunRecord => {
    const reply = cell.apply({
      type: 'submit',
      requestKey,
      spec: { ...spec([module('f', [], { action })]), bundles: { b: '' }, ...more },
      ...(name !== '' && { by: { name, address: 'local', node: 'a' } }),
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return cell.state.runs.get(reply.run)!;
  };
  setTokens('ci', 'first');
  return { cell, setTokens, submit };
}

test('each token, node owner and trigger counts as a separate submitter of runs', () => {
  const { cell, setTokens, submit } = cluster();
  setTokens('ann', 'second');
  const round = (): string[] =>
    [
      ...['ci', 'ann', 'ann@a', 'bob@a', ''].map((name) => submit(name)),
      ...['push', 'tag'].map((name) =>
        submit('webhook', { trigger: { name, kind: 'webhook', time: 0, queued: false } }),
      ),
    ].map((run) => submitterOf(cell.state, run));
  assert.equal(new Set(round()).size, 7);
  assert.deepEqual(round(), round());
});

test('two tokens with the same name count as different submitters, even after a snapshot is restored', () => {
  const { cell, setTokens, submit } = cluster();
  const runs = [submit('ci')];
  setTokens('ci', 'first', 'merged');
  runs.push(submit('ci'), submit('ci'));
  setTokens('ci', 'merged');
  runs.push(submit('ci'));
  assert.equal(new Set(runs.map((run) => submitterOf(cell.state, run))).size, 4);
  const sections = toSections(cell.state);
  const restored = fromSections(
    sections.header,
    sections.runs.map(({ encode }) => encode()),
    hooks,
  );
  assert.deepEqual(
    [...restored.runs.values()].map((run) => submitterOf(restored, run)),
    runs.map((run) => submitterOf(cell.state, run)),
  );
});

test('a retried submission keeps its original submitter after the token is replaced', () => {
  const { cell, setTokens, submit } = cluster();
  const before = submitterOf(cell.state, submit('ci', {}, 'repeated'));
  setTokens('ci', 'replaced');
  assert.equal(submitterOf(cell.state, submit('ci', {}, 'repeated')), before);
  assert.notEqual(submitterOf(cell.state, submit('ci')), before);
});

test('after a merge, runs share a submitter only if they were submitted with the same token', () => {
  const source = cluster();
  source.cell.open('a');
  const target = cluster(copyOf(source.cell));
  goOn(target.cell, ['a'], { agreed: source.cell.index });
  for (const [name, side] of Object.entries({ source, target })) {
    side.setTokens('ann', name);
    for (const token of ['ci', 'ann']) side.submit(token, {}, `${token}-${name}`);
  }
  handOver(source.cell.state, target.cell);
  isWhole(target.cell);
  const { state } = copyOf(target.cell);
  const groups = Map.groupBy(state.runs.values(), (run) => submitterOf(state, run));
  assert.deepEqual(
    Array.from(groups.values(), (runs) => runs.map((run) => run.requestKey).join(' ')).sort(),
    ['ann-source', 'ann-target', 'ci-target ci-source'],
  );
});

test('a worker gets the submitter with its claim', () => {
  const { cell, submit } = cluster();
  const run = submit('ci');
  const items = [assignItemOf(cell.state, run.modules[0]!, 1)];
  const sent = decodeWork(encodeWork({ type: 'assign', cell: cellName, session: 1, items }, LEVEL));
  assert.ok(sent.type === 'assign');
  assert.equal(
    executionOf(sent.items[0]!, run.runId, run.spec).submitter,
    submitterOf(cell.state, run),
  );
});

test('a reused process gets the same GPU again, and other modules prefer a different one of the same size', () => {
  const gpuDevices = [8, 8, 8, 80].map(
    (memory, at) =>
      ({ name: '', memory, vendor: 'nvidia', id: `${at}`, uuid: '', path: '' }) as const,
  );
  const pool = new GpuPool({ capabilities: capabilities({ gpuDevices }) } as NodeContext['init']);
  const wanted = module('f', [], { requires: { gpu: { count: 1, memory: 0 } } });
  const devices = ['a', 'b', undefined, 'b', 'a', 'c', undefined].map((executorId) => {
    const grant = pool.take(wanted, executorId)!;
    pool.release(grant);
    return grant.positions[0];
  });
  assert.deepEqual(devices, [0, 1, 2, 1, 0, 2, 1]);
});
