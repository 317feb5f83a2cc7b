/** Goal: `--skip-unplaceable` skips only what no node could ever run. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { skipUnplaceable, type ListedNode } from '../../src/pipeline/compile/skip-unplaceable.ts';
import { loadPipeline } from '../../src/pipeline/load.ts';

function node(os: string, version = '1', slots = 2): ListedNode {
  const nothing = { memory: 0, gpus: [], tools: {}, labels: {}, functions: [] };
  return { version, capabilities: { os, arch: 'x64', slots, ...nothing } };
}

test('tools, offline nodes and a cluster without workers cause no skip', async () => {
  const text = `modules:
  tool: { run: a, requires: { tools: { zig: "*" } } }
  labelled: { run: a, requires: { os: win32, labels: [signing] } }
  test:
    run: a
    strategy: { matrix: { os: [win32, linux] } }
    requires: { os: "\${{ matrix.os }}" }`;
  const spec = await compileRun(await loadPipeline({ text, directory: null }));
  const skipped = (...nodes: ListedNode[]): unknown =>
    skipUnplaceable(spec, nodes).unplaceable?.map(({ name, lacks }) => `${name}: ${lacks}`);
  assert.deepEqual(skipped(node('linux'), node('win32', '1', 0)), [
    'labelled: os win32, label signing',
    'test (win32): os win32',
  ]);
  assert.deepEqual(skipped(node('linux'), node('win32')), ['labelled: label signing']);
  assert.equal(skipped(node('linux'), node('win32', '')), undefined);
  assert.equal(skipped(node('linux', '1', 0)), undefined);
});
