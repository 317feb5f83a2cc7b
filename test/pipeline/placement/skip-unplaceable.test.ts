/** Goal: `--skip-unplaceable` skips only what no node could ever run. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { unplaceableWarnings } from '../../../src/cli/output/unplaceable-lines.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import {
  assertSomethingRuns,
  skipUnplaceable,
  type ListedNode,
} from '../../../src/pipeline/placement/skip-unplaceable.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { findUnmet, skipUnmet } from '../../../src/pipeline/placement/unmet-requirements.ts';

function node(os: string, version = '1', slots = 2): ListedNode {
  const nothing = { memory: 0, gpus: [], tools: {}, labels: {}, functions: [] };
  return { version, capabilities: { os, arch: 'x64', slots, ...nothing } };
}

test('does not skip modules because of missing tools, offline nodes or an empty cluster', async () => {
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

test('skips an item if every node reports the wrong tool version', async () => {
  const text = `modules:
  test:
    run: a
    strategy: { matrix: { node: [20, 22] } }
    requires: { tools: { node: "\${{ matrix.node }}" } }`;
  const spec = await compileRun(await loadPipeline({ text, directory: null }));
  const bare = node('linux');
  const recent = { ...bare, capabilities: { ...bare.capabilities, tools: { node: '22.1.0' } } };
  assert.deepEqual(
    skipUnplaceable(spec, [recent]).unplaceable?.map(({ name }) => name),
    ['test (20)'],
  );
  assertSomethingRuns(skipUnplaceable(spec, [recent]));
  const old = { ...bare, capabilities: { ...bare.capabilities, tools: { node: '18.0.0' } } };
  assert.throws(() => assertSomethingRuns(skipUnplaceable(spec, [old])), /every module/);
  assert.equal(skipUnplaceable(spec, [recent, bare]).unplaceable, undefined);
});

test('skipping a module that no node can run also skips dependents that need it to succeed [full]', async () => {
  const text = `modules:
  sign: { run: a, requires: { os: win32 } }
  test:
    run: a
    strategy: { matrix: { os: [win32, linux] } }
    requires: { os: "\${{ matrix.os }}" }
  release: { run: a, effectful: true, needs: test }
  stopped: { run: a, effectful: true, needs: sign }
  deploy: { run: a, effectful: true, needs: stopped, if: '!failure()' }
  gate: { run: a, needs: test, if: "always() && needs.test.result == 'success'" }
  unrelated: { run: a, effectful: true }
  clean: { run: a, effectful: true, needs: [test, unrelated], if: always() && needs.unrelated.outputs.id }
  publish: { run: a, needs: [test, unrelated], if: always() && !failure() && needs.unrelated.outputs.id }
  report: { run: a, needs: release, if: '!cancelled()' }
  optional:
    run: a
    continue-on-error: true
    strategy: { matrix: { os: [win32, linux] } }
    requires: { os: "\${{ matrix.os }}" }
  next: { run: a, needs: optional }`;
  const spec = await compileRun(await loadPipeline({ text, directory: null }));
  const placeable = skipUnplaceable(spec, [node('linux')]);
  assert.deepEqual(
    placeable.modules.flatMap(({ name, condition }) => (condition?.under === 0 ? [name] : [])),
    ['sign', 'release', 'deploy', 'gate', 'publish'],
  );
  assert.equal(
    placeable.unplaceable?.find(({ name }) => name === 'release')?.lacks,
    'os win32 for test (win32)',
  );
  assert.deepEqual(unplaceableWarnings(placeable), [
    'warning: these effectful modules may run without what was skipped: clean',
  ]);
});

test('a trigger skips only what no node could run when it was added', async () => {
  const compile = async (modules: string) =>
    compileRun(await loadPipeline({ text: `modules: { ${modules} }`, directory: null }));
  const others = 'unit: { run: a }, mac: { run: a, requires: { os: darwin } }';
  const windows = 'win: { run: a, requires: { os: win32 } }';
  const unmet = findUnmet(await compile(`${others}, ${windows}`), [
    node('linux'),
    node('darwin', ''),
  ]);
  const later = await compile(`${others}, renamed: { run: a, requires: { os: win32, cpu: 2 } }`);
  const skipped = (...nodes: ListedNode[]): unknown =>
    skipUnmet(later, unmet, nodes).unplaceable?.map(({ name }) => name);
  assert.deepEqual(skipped(node('linux')), ['renamed'], 'the cluster has forgotten the Mac');
  assert.equal(skipped(node('linux'), node('win32', '')), undefined);
  const nothingLeft = await compile(`${windows}, ship: { run: a, needs: win }`);
  assert.throws(() => skipUnmet(nothingLeft, unmet), /would skip every module/);
});

test('`skein run` only warns if nothing but dependents of skipped modules remains', async () => {
  const warnings: string[] = [];
  const check = async (other: string): Promise<void> => {
    const text = `modules: { win: { run: a, requires: { os: win32 } }, ${other} }`;
    const spec = await compileRun(await loadPipeline({ text, directory: null }));
    assertSomethingRuns(skipUnplaceable(spec, [node('linux')]), (one) => void warnings.push(one));
  };
  await check('unit: { run: a }');
  await assert.rejects(check(''), /would skip every module/);
  assert.equal(warnings.length, 0);
  await check('ship: { run: a, needs: win }');
  assert.match(warnings.join(), /succeeds without doing anything/);
});
