/** The planner counts GPUs. */
import { strict as assert } from 'node:assert';
import test from 'node:test';
import { gpusOfSizes, LARGE_GPU, SMALL_GPU } from '../../../sim/workload/gpus.ts';
import { Explainer } from '../../../src/core/plan/explain/explain.ts';
import { AGING_STEP_MS } from '../../../src/core/plan/aging.ts';
import { mayTakeLargestGpus } from '../../../src/core/plan/gpus/contention.ts';
import { PlacementCheck } from '../../../src/core/plan/placement-check.ts';
import { planSchedule } from '../../../src/core/plan/preview/schedule.ts';
import { WITHDRAWN_FENCE, type GpuHolder } from '../../../src/records/gpus.ts';
import { module, succeeded, type ModuleSketch } from '../cell/support/cells.ts';
import { names, offers, PlannedCell } from './planned-cell.ts';

function wants(count: number, memory = 0, cpu = 1): ModuleSketch {
  return { requires: { cpu, gpu: { count, memory } } };
}

function many(prefix: string, length: number, sketch: ModuleSketch): ReturnType<typeof module>[] {
  return Array.from({ length }, (_, at) => module(`${prefix}${at}`, [], sketch));
}

class GpuCell extends PlannedCell {
  constructor(sizes: readonly number[], hidesGpus = false, slots = 8) {
    super();
    this.open('a', { capabilities: { slots, ...gpusOfSizes(sizes, hidesGpus) } });
  }

  /** Claims what fits, and returns the names of those modules. */
  next(gpuHolders: readonly GpuHolder[] = []): string[] {
    return names(this, this.claimAll(offers(this.state).map((one) => ({ ...one, gpuHolders }))));
  }

  finish(run: number, at: number): void {
    this.result(run, at, this.module(run, at).fence, succeeded({}));
  }
}

test('a node gets no more GPU modules than it has devices, and other modules are not blocked', () => {
  const cell = new GpuCell([SMALL_GPU, SMALL_GPU]);
  cell.open('office', { capabilities: { slots: 8, gpus: ['Intel UHD Graphics 620'] } });
  const run = cell.submit([...many('g', 3, wants(1)), module('plain')]);
  assert.deepEqual(cell.next().sort(), ['g0', 'g1', 'plain']);
  const sessions = [...cell.state.sessions.keys()];
  assert.deepEqual(cell.claims(sessions.map((session) => ({ run, module: 2, session }))), [0, 0]);
  cell.planner.rebuild(cell.state);
  assert.deepEqual(cell.next(), [], 'a new leader counts the claims in the log');
  cell.finish(run, 0);
  assert.deepEqual(cell.next(), ['g2']);
});

test('proposed claims reserve GPUs, and proposed results release them', () => {
  const cell = new GpuCell([SMALL_GPU]);
  const run = cell.submit(many('g', 2, wants(1)));
  const items = cell.plan();
  cell.planner.proposed(items);
  assert.deepEqual([items.length, cell.plan()], [1, []]);
  const [fence] = cell.claims(items);
  cell.planner.settled(cell.state, items);
  const result = { run, module: 0, generation: 1, fence: fence!, inputsHash: '', holders: [] };
  cell.planner.resultsProposed(cell.state, [{ ...result, outcome: succeeded({}) }]);
  const gpuHolders = [{ device: 0, fence: fence! }];
  assert.deepEqual(names(cell, cell.plan([{ ...offers(cell.state)[0]!, gpuHolders }])), ['g1']);
});

test('a module that needs a large GPU waits while a small module occupies it', () => {
  const cell = new GpuCell([LARGE_GPU, SMALL_GPU]);
  const small = cell.submit(many('small', 2, wants(1)));
  cell.next();
  cell.submit([module('large', [], wants(1, LARGE_GPU))]);
  cell.finish(small, 0);
  const { fence } = cell.module(small, 1);
  assert.deepEqual(cell.next([{ device: 0, fence }]), []);
  assert.deepEqual(cell.next([{ device: 1, fence }]), ['large']);
});

test('a GPU is busy while the node reports a process on it, even without a claim', () => {
  const cell = new GpuCell([SMALL_GPU]);
  const run = cell.submit([module('g', [], wants(1))]);
  const gpuHolders = [{ device: 0, fence: 0 }];
  assert.deepEqual(cell.next(gpuHolders), []);
  const outlook = offers(cell.state).map((one) => ({ ...one, silentMs: 0, gpuHolders }));
  assert.equal(
    new Explainer(cell.state, { outlook }).module(cell.module(run, 0)).nodes[0]!.text,
    'full (1 of 1 GPU in use; needs 1 GPU); the processes of a stopped module have not exited yet',
  );
  assert.deepEqual(cell.next(), ['g']);
});

test('`skein explain` distinguishes waiting for a GPU from waiting for a free slot', () => {
  for (const [slots, text, awaits] of [
    [8, 'the only node, node-a, has too few free GPUs', 'a GPU'],
    [1, 'the only node, node-a, is full', 'a free slot'],
  ] as const) {
    const cell = new GpuCell([SMALL_GPU], false, slots);
    const run = cell.submit(many('g', 2, wants(1)));
    cell.next();
    assert.deepEqual(new Explainer(cell.state).module(cell.module(run, 1)).reasons, [
      { code: 'full', text, awaits },
    ]);
  }
});

test('`skein explain` lists GPU requirements that no node meets', () => {
  const cell = new GpuCell([16 * 2 ** 30, 0]);
  const run = cell.submit([module('g', [], wants(2, 2 ** 30))]);
  assert.equal(
    new Explainer(cell.state).module(cell.module(run, 0)).summary,
    'requires 2 GPUs with 1 GiB each, which no online node has (closest match: node-a lacks 2 GPUs with 1 GiB each (has 1 with 16 GiB, 1 with unknown memory))',
  );
});

test('the `gpu` label reserves a GPU only on a node that restricts GPU visibility', () => {
  for (const [hidesGpus, started] of [
    [false, 3],
    [true, 2],
  ] as const) {
    const cell = new GpuCell([SMALL_GPU, SMALL_GPU], hidesGpus);
    cell.submit(many('g', 3, { requires: { labels: ['gpu'] } }));
    assert.equal(cell.next().length, started);
  }
});

test('reserves GPUs for a starved multi-GPU module', () => {
  const cell = new GpuCell([SMALL_GPU, SMALL_GPU]);
  const small = cell.submit(many('small', 9, wants(1)));
  cell.next();
  cell.submit([module('large', [], wants(2))]);
  cell.now += 1000;
  cell.finish(small, 0);
  assert.deepEqual(cell.next(), ['small2'], 'nothing is held at first');
  cell.now += AGING_STEP_MS;
  cell.finish(small, 1);
  cell.submit([module('plain')]);
  assert.deepEqual(cell.next(), ['plain']);
  const placements = cell.planner.placements(cell.state, cell.now, offers(cell.state));
  assert.match(
    new Explainer(cell.state, { placements }).module(cell.module(small, 3)).summary,
    /^the free GPUs of node-a are held for large of \S+, which has waited longer$/,
  );
  const spec = { ...cell.state.runs.get(small)!.spec, modules: [module('new', [], wants(1))] };
  const submit = { type: 'submit', now: cell.now, requestKey: 'new', spec } as const;
  assert.deepEqual(cell.planner.planFirst(cell.state, submit, 1000, offers(cell.state), 10), []);
  cell.finish(small, 2);
  assert.deepEqual(cell.next(), ['large']);
});

test('reserves CPU for a starved GPU module while the GPU is idle', () => {
  const cell = new GpuCell([SMALL_GPU], false, 2);
  const plain = cell.submit(many('plain', 9, {}));
  cell.next();
  cell.submit([module('train', [], wants(1, 0, 2))]);
  assert.deepEqual(cell.next(), []);
  cell.now += AGING_STEP_MS;
  cell.finish(plain, 0);
  assert.deepEqual(cell.next(), []);
  cell.finish(plain, 1);
  assert.deepEqual(cell.next(), ['train']);
});

test('a module that needs a lost GPU does not hold the others for ever', () => {
  const cell = new GpuCell([SMALL_GPU, SMALL_GPU]);
  const lost = [{ device: 0, fence: WITHDRAWN_FENCE }];
  cell.submit([module('both', [], wants(2))]);
  assert.deepEqual(cell.next(lost), []);
  cell.now += AGING_STEP_MS;
  cell.submit(many('g', 2, wants(1)));
  assert.deepEqual(cell.next(lost), ['g0']);
});

test('a request for several GPUs gets no MIG slices, and is reported as unplaceable', () => {
  const cell = new PlannedCell();
  const whole = gpusOfSizes([SMALL_GPU, SMALL_GPU]);
  const gpuDevices = whole.gpuDevices!.map((device) => ({ ...device, id: `MIG-${device.id}` }));
  cell.open('a', { capabilities: { slots: 8, ...whole, gpuDevices } });
  const run = cell.submit([module('both', [], wants(2)), module('one', [], wants(1))]);
  assert.deepEqual(names(cell, cell.claimAll(offers(cell.state))), ['one']);
  const check = new PlacementCheck(cell.state);
  const waiting = check.unplaceableOf(cell.module(run, 0).run)!;
  assert.match(check.reasonFor(waiting), /only one MIG slice/);
});

test('a claim may take the largest GPU unless another module needs a particular one', () => {
  const cell = new GpuCell([SMALL_GPU, LARGE_GPU]);
  const run = cell.submit(many('g', 2, wants(1)));
  const mayTake = (): boolean =>
    mayTakeLargestGpus(cell.state, [...cell.state.sessions.values()][0]!, cell.module(run, 0));
  assert.equal(mayTake(), true);
  cell.submit([module('large', [], wants(1, LARGE_GPU))]);
  assert.equal(mayTake(), false);
});

test('a hedged execution needs a free GPU on another node', () => {
  const cell = new GpuCell([SMALL_GPU, SMALL_GPU]);
  cell.submit(many('g', 2, { ...wants(1), durationMs: 1000, policy: { hedgeFactor: 2 } }));
  cell.next();
  const other = cell.open('b', { capabilities: { slots: 8, ...gpusOfSizes([SMALL_GPU]) } });
  cell.now += 5000;
  const hedges = cell.planner.planHedges(cell.state, cell.now, offers(cell.state), 10);
  assert.deepEqual(
    hedges.map(({ session }) => session),
    [other],
  );
});

test('a dry run accounts for the number of GPUs', () => {
  const modules = many('g', 4, { ...wants(1), durationMs: 1000 });
  const has = { os: '', arch: '', gpus: [], tools: {}, labels: {}, functions: [] };
  const worker = { slots: 8, has: { ...has, ...gpusOfSizes([SMALL_GPU, SMALL_GPU]) } };
  assert.equal(planSchedule(modules, [worker]).makespanMs, 2000);
  assert.equal(planSchedule(modules, { workers: 1, slots: 8 }).makespanMs, 4000);
  assert.equal(planSchedule(modules, [{ slots: 8, has }]).unplaced.length, 4);
});
