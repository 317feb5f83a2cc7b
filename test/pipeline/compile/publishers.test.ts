/** Tests the modules that `publish` adds to a run, from the pipeline's text to the cell. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { cacheScope } from '../../../src/core/cell/cache/scope.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { NEED_FAILURES_MAX } from '../../../src/core/cell/spec/limits.ts';
import { withLinksFollowed } from '../../../src/core/cell/spec/shares/publishing.ts';
import type { BlobFolder, RunSpec } from '../../../src/core/cell/spec/types.ts';
import { SUCCESS } from '../../../src/core/cell/state/conditions.ts';
import { inputsHashOf } from '../../../src/core/cell/state/inputs.ts';
import type { Fence } from '../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import {
  assertSomethingRuns,
  skipUnplaceable,
} from '../../../src/pipeline/placement/skip-unplaceable.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { decodeWork, encodeWork } from '../../../src/protocol/work-codec.ts';
import { runResults } from '../../../src/runtime/client/views/results.ts';
import { assignItemOf } from '../../../src/runtime/leader/claims/assigner.ts';
import { capabilities, failed, succeeded } from '../../core/cell/support/cells.ts';
import { cid, Files, left } from '../../core/cell/support/files-cells.ts';
import { cell as cellId } from '../../protocol/samples.ts';
import { folderWith, load } from '../helpers.ts';

const PUBLISHES = 'run: make, outputs: { o: f }, publish: share:lab/out';

async function compiled(...modules: string[]): Promise<RunSpec> {
  return compileRun(await load(['modules:', ...modules].join('\n  ')));
}

/** A cell with one run. Its nodes `a` and `b` have every tool that the run requires. */
class Publishing extends Files {
  readonly run: number;

  constructor(spec: RunSpec) {
    super('');
    this.apply({ type: 'level', level: LEVEL });
    const names = spec.modules.flatMap(({ requires }) => Object.keys(requires.tools));
    const tools = Object.fromEntries(names.map((name) => [name, '']));
    for (const node of 'ab') this.sessions[node] = this.open(node, { capabilities: { tools } });
    const reply = this.apply({ type: 'submit', requestKey: 'first', spec });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    this.run = reply.run;
  }

  make(module: number): void {
    this.done(this.run, module, 'a', left('o'), 'ab');
  }

  dropCopies(module: number): void {
    const { holders, generation } = this.module(this.run, module);
    const items = holders.map((node) => ({ run: this.run, module, generation, node, on: false }));
    this.apply({ type: 'holders', items });
  }

  startPublisher(module: number): Fence {
    const { run } = this;
    const decision = { under: SUCCESS, items: new Uint8Array(), problem: '' };
    const inputsHash = inputsHashOf(this.state, run, module);
    this.apply({ type: 'decide', items: [{ run, module, inputsHash, ...decision }] });
    return this.claim(run, module, this.sessions['b']!);
  }

  publish(module: number): void {
    const fence = this.startPublisher(module);
    assert.equal(this.deliver(this.run, module, fence, succeeded(), ''), 'accepted');
  }
}

test('a publisher that ends while its files are being rebuilt runs again', async () => {
  const cell = new Publishing(await compiled(`make: { ${PUBLISHES} }`));
  const { run } = cell;
  cell.make(0);
  const fence = cell.startPublisher(1);
  const inputsHash = inputsHashOf(cell.state, run, 1);
  cell.dropCopies(0);
  cell.lose(run, 0);
  cell.deliver(run, 1, fence, succeeded(), '', { inputsHash });
  cell.restored().make(0);
  assert.equal(cell.phase(run), 'running');
  cell.now += 5000;
  cell.publish(1);
  assert.equal(cell.phase(run), 'succeeded');
});

test('a publisher is notified of lost files, however many items have failed', async () => {
  const items = Array.from({ length: NEED_FAILURES_MAX + 1 }, (_, at) => at);
  const cell = new Publishing(
    await compiled(`make: { foreach: [${items.join()}], continue-on-error: true, ${PUBLISHES} }`),
  );
  cell.make(2);
  for (const item of items.slice(1)) cell.done(cell.run, 2 + item, 'a', failed());
  cell.dropCopies(2);
  const { needEnds } = assignItemOf(cell.state, cell.module(cell.run, 1), cell.startPublisher(1));
  const { failures } = needEnds![0]!;
  assert.equal(failures.length, NEED_FAILURES_MAX);
  assert.match(failures.at(-1)!, /^the files of make.* are lost$/);
});

test('a publisher gets the names of the items whose files it has', async () => {
  const cell = new Publishing(
    await compiled(`make: { foreach: [a, b, c], continue-on-error: true, ${PUBLISHES} }`),
  );
  cell.done(cell.run, 2, 'a', failed());
  for (const item of [3, 4]) cell.make(item);
  const claim = assignItemOf(cell.state, cell.module(cell.run, 1), cell.startPublisher(1));
  const message = { type: 'assign', cell: cellId, session: 1, items: [claim] } as const;
  const received = decodeWork(encodeWork(message, LEVEL));
  assert.ok(received.type === 'assign');
  assert.deepEqual(received.items[0]!.inputItems, [['b', 'c']]);
});

test('items that would publish one file name get a warning before the run', async () => {
  const warns = async (path: string, items = 'foreach: [a, b],'): Promise<boolean> => {
    const { origin } = await load(
      `modules: { m: { ${items} run: make, outputs: { o: "${path}" }, publish: share:lab/out } }`,
    );
    return JSON.stringify(origin.doubts).includes('every item has the output');
  };
  assert.equal(await warns('out/counts.txt'), true);
  assert.equal(await warns('out/counts.txt', ''), false);
  for (const path of ['out', '*.txt', '${{ item }}.txt']) assert.equal(await warns(path), false);
});

test('a rerun keeps an approval and the work behind it, although it publishes again', async () => {
  const spec = await compiled(
    'gate: { wait: { approvers: [root@a] } }',
    `make: { needs: gate, ${PUBLISHES} }`,
    `other: { ${PUBLISHES} }`,
    'lint: { run: lint }',
  );
  for (const modules of [[], [2]]) {
    const cell = new Publishing(spec);
    const { run } = cell;
    cell.apply({ type: 'answer', run, verb: 'approve', name: 'gate', values: {}, by: 'root@a' });
    for (const module of [1, 2]) cell.make(module);
    for (const module of [4, 5]) cell.publish(module);
    cell.done(run, 3, 'a', failed());
    const reply = cell.apply({
      type: 'rerun',
      requestKey: 'again',
      run,
      failedOnly: true,
      modules,
    });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    assert.match(cell.phases(reply.run), /^succeeded succeeded \w+ ready waiting waiting$/);
  }
});

const linux = [{ version: '1', capabilities: capabilities() }];

test('--skip-unplaceable publishes whatever still runs', async () => {
  const spec = await compiled(
    `make: { foreach: [win32, linux], requires: { os: "\${{ item }}" }, ${PUBLISHES} }`,
    `report: { needs: make, if: always(), ${PUBLISHES} }`,
  );
  const { unplaceable } = skipUnplaceable(spec, linux);
  assert.deepEqual(unplaceable, [{ name: 'make (win32)', lacks: 'os win32' }]);
});

test('--skip-unplaceable refuses a run in which only publishers are left', async () => {
  const spec = await compiled(
    `make: { requires: { os: win32 }, continue-on-error: true, ${PUBLISHES} }`,
  );
  assert.throws(() => assertSomethingRuns(skipUnplaceable(spec, linux)), /every module/);
});

test('the results of a run have no row for a publisher', async () => {
  const spec = await compiled(`make: { ${PUBLISHES} }`);
  const cell = new Publishing(spec);
  cell.make(0);
  cell.publish(1);
  const { run } = cell.module(cell.run, 0);
  const { rows } = runToCompletion((slice) => runResults(run, spec, slice));
  assert.equal(rows.map(({ name }) => name).join(), 'make');
});

test("a destination's parameter is in a function's cache key only if the function uses it", async (t) => {
  const folder = await folderWith(t, {
    'make.mjs': 'export default () => {};',
    'p.yaml': `params: { to: { default: a }, named: { default: b }, other: { default: c } }
modules:
  make:
    uses: ./make.mjs
    cache: true
    env: { NAMED: "\${{ params.named }}" }
    outputs: { o: f }
    publish: share:lab/\${{ params.to }}/\${{ params.named }}`,
  });
  const spec = await compileRun(await loadPipeline(join(folder, 'p.yaml')));
  assert.deepEqual(cacheScope(spec, 0).watchedParams, ['to']);
});

test('symlinks to directories are published as copies, unless they form a loop', () => {
  const paths = (links: Record<string, string>): string[] => {
    const files = [{ path: 'a/b/f', cid, size: 1, executable: false }];
    const folders = Object.entries(links).map(([path, link]) => ({ path, link }) as BlobFolder);
    const entries = withLinksFollowed({ files, folders });
    return Array.from(entries, (entry) => (typeof entry === 'string' ? entry : entry.path));
  };
  const nested = paths({ 'a/l': 'a/b', m: 'a' });
  assert.equal(nested.sort().join(' '), 'a/b/f a/l a/l/f m m/b/f m/l m/l/f');
  assert.deepEqual(paths({ 'a/gone': 'a/none', 'a/chain': 'a/gone' }), ['a/b/f']);
  assert.match(paths({ 'a/l': 'c', 'c/l': 'a' }).at(-1)!, /form a loop/);
});
