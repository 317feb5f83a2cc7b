/** A run resolves each image name once, and its cache keys cover the images. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { pinOf, REUSE_REQUESTED, pinnedImages } from '../../../../src/core/cell/images/pins.ts';
import { hasReusableResult } from '../../../../src/core/cell/lookups/lookups.ts';
import type { ModuleSpec, Outcome } from '../../../../src/core/cell/spec/types.ts';
import { findRun } from '../../../../src/core/cell/state/accessors.ts';
import type { RunRecord } from '../../../../src/core/cell/state/state.ts';
import { runToCompletion } from '../../../../src/core/lib/slice.ts';
import { explainCache } from '../../../../src/core/plan/explain/cache.ts';
import { IMAGES_PER_RUN_MAX, type ImagePin } from '../../../../src/records/image-pin.ts';
import { failed, module, spec, succeeded, TestCell, type ModuleSketch } from '../support/cells.ts';
import { copyOf, goOn, handOver, isWhole } from '../support/halves.ts';
import { packagePinName, pinnedPackages } from '../../../../src/core/cell/images/package-pins.ts';

const container = { image: 'app', options: [], volumes: [] };
const inApp = (name: string, needs: number[] = [], more: ModuleSketch = {}): ModuleSpec =>
  module(name, needs, { container, action: { type: 'run', command: name }, ...more });
const app = (id: string, arch = 'x64'): ImagePin => ({ name: 'app', arch, id });
const made = (id: string): Outcome => ({ ...succeeded(), images: [app(id)] });
const ids = ({ images }: RunRecord): string[] => images.map(({ id }) => id);

/** A cell with one node, whose worker follows the protocol for images. */
class Bed {
  readonly cell: TestCell;
  readonly session: number;

  constructor(cell = new TestCell(), node = 'a') {
    this.cell = cell;
    this.session = cell.open(node);
  }

  run(number: number): RunRecord {
    return this.cell.state.runs.get(number)!;
  }

  /** Runs a module while the tag names `id`. Returns the image that it ran in, or `reused`. */
  execute(run: number, index: number, id: string, outcome = succeeded()): string {
    const { cell } = this;
    const fence = cell.claim(run, index, this.session);
    if (fence === 0) return cell.module(run, index).phase;
    cell.apply({ type: 'pin', run, images: [app(id)] });
    const images = [app(pinOf(this.run(run), app(''))!.id)];
    const session = cell.state.sessions.get(this.session)!;
    const isReused = hasReusableResult(cell.state, cell.module(run, index), session, images);
    cell.result(run, index, fence, { ...(isReused ? failed(REUSE_REQUESTED) : outcome), images });
    isWhole(cell);
    if (isReused) assert.equal(cell.module(run, index).phase, 'succeeded');
    return isReused ? 'reused' : images[0]!.id;
  }

  rerun(run: number, failedOnly: boolean, modules: number[] = []): number {
    const requestKey = `rerun ${this.cell.index}`;
    const reply = this.cell.apply({ type: 'rerun', requestKey, run, failedOnly, modules });
    assert.ok(reply.type === 'run', JSON.stringify(reply));
    return reply.run;
  }
}

/** Returns both sides of a partition that began after the run was submitted. */
function partitioned(modules: readonly ModuleSpec[]) {
  const source = new Bed();
  const run = source.cell.submit(modules);
  const copy = copyOf(source.cell);
  goOn(copy, ['a'], { agreed: copy.index });
  const target = new Bed(copy, 'b');
  const merge = (): RunRecord => {
    handOver(source.cell.state, target.cell);
    isWhole(target.cell);
    return findRun(target.cell.state, source.run(run).runId)!;
  };
  return { source, target, run, merge };
}

test('a run keeps the first container image that it pins for each name and architecture', () => {
  const { cell } = new Bed();
  const run = cell.submit([inApp('a')]);
  for (const images of [[app('1'), app('')], [app('2'), app('3', 'arm64')], [app('1')]])
    cell.apply({ type: 'pin', run, images });
  assert.deepEqual(ids(copyOf(cell).state.runs.get(run)!), ['1', '3']);
});

test('limits the number of container images pinned per run', () => {
  const { cell } = new Bed();
  const run = cell.submit([inApp('a')]);
  const images = Array.from({ length: IMAGES_PER_RUN_MAX }, (_, at) => app('1', `arch${at}`));
  assert.equal(cell.refusal({ type: 'pin', run, images }), '');
  assert.equal(cell.refusal({ type: 'pin', run, images: [app('1')] }), 'LIMIT_EXCEEDED');
  assert.equal(cell.refusal({ type: 'pin', run, images: [app('2', 'arch0')] }), '');
});

test('changing the container image causes a cache miss, and the explanation names the image', () => {
  const bed = new Bed();
  const modules = [inApp('a', [], { cache: true })];
  let run = 0;
  const once = (id: string): string => bed.execute((run = bed.cell.submit(modules)), 0, id);
  assert.deepEqual(['1', '1', '2'].map(once), ['1', 'reused', '2']);
  const explained = runToCompletion((slice) =>
    explainCache(bed.cell.state, bed.cell.module(run, 0), slice),
  );
  assert.deepEqual(
    explained?.changes.map(({ text }) => text),
    ['image app changed'],
  );
  assert.equal(once('1'), 'reused');
});

test('a container result without image IDs is not cached, and a failed cache reuse requeues the module', () => {
  const bed = new Bed();
  const { cell, session } = bed;
  const modules = [inApp('a', [], { cache: true })];
  const first = cell.submit(modules);
  cell.result(first, 0, cell.claim(first, 0, session), succeeded());
  assert.equal(cell.state.cache.size, 0);
  const run = cell.submit(modules);
  const request = { ...failed(REUSE_REQUESTED), images: [app('1')] };
  cell.result(run, 0, cell.claim(run, 0, session), request);
  assert.deepEqual([cell.module(run, 0).phase, cell.module(run, 0).failures], ['ready', 0]);
});

test('a rerun keeps the container images of reused results, and resolves other images again', () => {
  const bed = new Bed();
  const run = bed.cell.submit([inApp('a'), inApp('b', [0])]);
  bed.execute(run, 0, '1');
  assert.equal(bed.execute(run, 1, '2', failed()), '1');
  const partial = bed.rerun(run, true);
  assert.equal(bed.execute(partial, 1, '2', failed()), '1');
  assert.equal(bed.execute(bed.rerun(partial, true), 1, '2'), '1');
  assert.equal(bed.execute(bed.rerun(run, false), 0, '2'), '2');
  assert.equal(bed.execute(bed.rerun(run, false, [0]), 0, '3'), '3');
});

test('resuming reuses a result from a different container image only if forced or if the module is effectful', () => {
  const resume = (id: string, more: ModuleSketch = {}, forced = false): string => {
    const bed = new Bed();
    const modules = [inApp('a', [], more)];
    const before = bed.cell.submit(modules);
    bed.execute(before, 0, '1');
    const resumes = { run: bed.run(before).runId, modules: [{ module: 0, earlier: 0, forced }] };
    const whole = { ...spec(modules), resumes };
    const reply = bed.cell.apply({ type: 'submit', requestKey: 'resume', spec: whole });
    assert.ok(reply.type === 'run');
    return bed.execute(reply.run, 0, id);
  };
  assert.deepEqual(
    [resume('1'), resume('2'), resume('2', {}, true), resume('2', { effectful: true })],
    ['reused', '2', 'succeeded', 'succeeded'],
  );
});

test('a container image mismatch requeues the module, or fails the run if the module is effectful', () => {
  for (const effectful of [false, true]) {
    const bed = new Bed();
    const { cell, session } = bed;
    const run = cell.submit([inApp('a'), inApp('b', [], { effectful })]);
    bed.execute(run, 0, '1');
    cell.result(run, 1, cell.claim(run, 1, session), made('2'));
    assert.deepEqual(
      [cell.phase(run), cell.module(run, 1).phase, cell.module(run, 1).failures],
      effectful ? ['failed', 'succeeded', 0] : ['running', 'ready', 0],
    );
  }
});

test('a late result from a different container image is rejected as stale', () => {
  const bed = new Bed();
  const { cell, session } = bed;
  const run = cell.submit([inApp('a')]);
  const fence = cell.claim(run, 0, session);
  cell.apply({ type: 'release', reason: 'lost', claims: [{ run, module: 0, fence }] });
  cell.claim(run, 0, session);
  cell.apply({ type: 'pin', run, images: [app('1')] });
  assert.equal(cell.result(run, 0, fence, made('2')), 'stale');
  assert.equal(cell.result(run, 0, fence, made('1')), 'accepted');
});

test('a merge keeps the pinned container image that has produced results', () => {
  for (const side of ['source', 'target'] as const) {
    const sides = partitioned([inApp('a'), inApp('b')]);
    const { run, target } = sides;
    sides[side].execute(run, 0, 'used');
    for (const { cell } of [sides.source, target])
      cell.apply({ type: 'pin', run, images: [app('unused')] });
    assert.deepEqual(ids(sides.merge()), ['used']);
    assert.equal(target.execute(run, 1, 'new'), 'used');
    assert.equal(target.cell.phase(run), 'succeeded');
  }
});

test('a merge fails a run whose results come from conflicting container images', () => {
  const { source, target, run, merge } = partitioned([inApp('a'), inApp('b'), module('c')]);
  source.execute(run, 0, '1');
  target.execute(run, 1, '2');
  target.cell.result(run, 2, target.cell.claim(run, 2, target.session), succeeded());
  for (const merged of [merge(), merge()]) {
    assert.deepEqual([merged.phase, ids(merged)], ['failed', ['2', '1']]);
    assert.match(merged.reason, /^IMAGE_CONFLICT: app /);
  }
  const again = target.run(target.rerun(run, true));
  assert.deepEqual(
    [again.modules.map(({ phase }) => phase), ids(again)],
    [['ready', 'ready', 'succeeded'], []],
  );
});

test('a run keeps the container images from the side of the partition where it succeeded', () => {
  for (const [winner, loser] of [
    ['source', 'target'],
    ['target', 'source'],
  ] as const) {
    const sides = partitioned([inApp('a'), inApp('b')]);
    sides[loser].execute(sides.run, 0, 'lost');
    for (const index of [0, 1]) sides[winner].execute(sides.run, index, 'won');
    const merged = sides.merge();
    assert.deepEqual([merged.phase, ids(merged)], ['succeeded', ['won']]);
  }
});

test('package locks survive snapshots and reruns, and explain a cache miss', () => {
  const bed = new Bed();
  const { cell } = bed;
  const packages = { specs: ['r-base'], channels: [] };
  const modules = [module('a', [], { packages, cache: true }), module('b', [0])];
  const runWith = (id: string): number => {
    const pin = { name: packagePinName(packages), arch: 'linux-64', id };
    const run = cell.submit(modules);
    const fence = cell.claim(run, 0, bed.session);
    cell.apply({
      type: 'pin',
      run,
      images: [{ ...pin, lock: `c/noarch/r-base-${id}-h_0.conda#0` }],
    });
    cell.result(run, 0, fence, { ...succeeded(), images: [pin] });
    return run;
  };
  runWith('4.3');
  const run = runWith('4.4');
  assert.deepEqual(pinnedImages(cell.state), []);
  const explained = runToCompletion((slice) =>
    explainCache(cell.state, cell.module(run, 0), slice),
  );
  assert.deepEqual(
    explained?.changes.map(({ text }) => text),
    ['packages changed: r-base 4.3 → 4.4'],
  );
  cell.result(run, 1, cell.claim(run, 1, bed.session), succeeded());
  const rerun = bed.rerun(run, false, [1]);
  isWhole(cell);
  const { runs, finishedBytes } = copyOf(cell).state;
  assert.equal(finishedBytes, cell.state.finishedBytes);
  assert.deepEqual(pinnedPackages(runs.get(rerun)!.images)[0]?.versions, [
    { name: 'r-base', version: '4.4', build: 'h_0' },
  ]);
});
