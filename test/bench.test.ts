/**
 * Runs the cheaper benchmarks at a tiny size, so that they keep working. Also checks that planned
 * makespans on three nodes are no worse than the published schedule.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { describeHome, homeBenchProblem, measureHome } from '../bench/home.bench.ts';
import { describeBusy, measureBusy } from '../bench/busy.bench.ts';
import { describeHistory, measureHistory } from '../bench/history.bench.ts';
import { describeIdle, measureIdle } from '../bench/idle.bench.ts';
import { describeItems, measureItems } from '../bench/items.bench.ts';
import { describeLoop, measureLoop, type LoopFigures } from '../bench/loop.bench.ts';
import { planAll } from '../bench/makespan.bench.ts';
import { describeFiles, syntheticWorkloads, planFiles } from '../bench/makespan-files.ts';
import { workloads } from '../bench/makespan-workloads.ts';
import { describeMdns, measureMdns } from '../bench/mdns.bench.ts';
import { describeMemory, measureMemory } from '../bench/memory.bench.ts';
import { describeVoter, measureVoter } from '../bench/memory-voter.bench.ts';
import { describePage, measurePage, type PageFigures } from '../bench/page.bench.ts';
import { describePlan, measurePlan } from '../bench/plan.bench.ts';
import { describeSimulator, measureSimulator } from '../bench/simulator.bench.ts';
import { describeTurns, measureTurns } from '../bench/turns.bench.ts';
import { within } from '../bench/within.ts';
import { STEPS_PER_SLICE } from '../src/core/lib/slice.ts';
import { SEARCH_STEPS_MAX } from '../src/core/plan/limits.ts';
import { skipWithoutWorkflows } from './fixtures/find.ts';

/**
 * The search for a better order finishes the round in which it exhausts its steps. For a graph
 * without dependencies, it ends after its first pass.
 */
const SEARCH_SLICES_MAX = (1.25 * SEARCH_STEPS_MAX) / STEPS_PER_SLICE;

test('the planning benchmark covers every graph shape, and large graphs are planned incrementally [full]', async () => {
  const figures = await measurePlan([300, 12_000], 1);
  assert.equal(figures.length, 8);
  for (const { modules, planner, reducer, needs, shape } of figures) {
    if (modules === 300) assert.equal(planner.count, 1, shape);
    else
      assert.ok(
        planner.count >= 3 && planner.count <= 12 + (needs === 0 ? 2 : SEARCH_SLICES_MAX),
        `${shape}: ${planner.count} slices for ${modules} modules, ${needs} needs`,
      );
    assert.ok(
      reducer.count >= modules / 1000 && reducer.count <= 2 + modules / 100,
      `${shape}: the reducer takes ${reducer.count} slices for ${modules} modules`,
    );
  }
  assert.match(
    describePlan(figures),
    /^plan of 300 modules, flat \(0 needs\)$[^]*^ {2}memory: -?\d+ bytes per module in the planner, -?\d+ in the state$/m,
  );
});

test('the history benchmark finds its runs on a restored node [full]', async () => {
  const figures = await measureHistory(2000, 1);
  assert.deepEqual(
    figures.pages.map(({ found }) => found),
    [50, 1, 50, 1, 1, 1, 0, 0],
  );
  assert.match(describeHistory(figures), /^history of 2000 runs: \d+ MB in 1 segments/);
});

test('the event loop benchmark measures how long each operation blocks [full]', async () => {
  const figures = await measureLoop([300]);
  const [{ modules, holdMs }] = figures as [LoopFigures];
  assert.equal(modules, 300);
  assert.deepEqual(Object.keys(holdMs), [
    'submit',
    'invalid pipeline',
    'view',
    'explain',
    'list',
    'follow',
    'cancel',
  ]);
  assert.match(describeLoop(figures), /^loop, 300 modules: longest stall in CPU ms: submit \d+, /);
});

test('the turns benchmark measures the longest turn of each operation [full]', async () => {
  const figures = await measureTurns(0.002, ['items', 'runs', 'values-alone']);
  for (const { turns } of figures) assert.ok(turns.some(({ leaderMs }) => leaderMs > 0));
  assert.match(describeTurns(figures), /^ {2}submit and expand +\d+ +\d+ +\d+ +\d+$/m);
});

test('the items benchmark gathers the values of a foreach [full]', async () => {
  assert.match(describeItems(await measureItems([200], ['output'])), /^ {2}\d+ items\/s; /m);
});

test('the busy benchmark runs an effectful job once beside busy modules and a sweep [full]', async () => {
  const figures = await measureBusy({ jobSeconds: 1, busyPerNode: 1, items: 2, rows: 100 });
  assert.match(
    describeBusy(figures),
    /^ {2}job starts 1, job ends 1, elections \d+\n {2}sweeps [1-9]/m,
  );
});

test('the idle benchmark measures the CPU, memory and network use of three nodes [full]', async (t) => {
  const figures = await measureIdle(0, 1000);
  if (figures.nodes.length === 0) return t.skip('needs /proc');
  assert.deepEqual(
    figures.nodes.map(({ role }) => role),
    ['leader', 'follower', 'follower'],
  );
  for (const { node, kept } of figures.nodes)
    assert.ok(node.rssMb > node.ownMb && node.ownMb > 0 && kept.rssMb === 0);
  assert.ok(figures.nodes.some(({ cpuPercent }) => cpuPercent > 0));
  assert.ok(figures.nodes.some(({ traffic }) => traffic?.packetsPerSecond !== 0));
  assert.match(describeIdle(figures), /^ {2}leader +CPU [\d.]+ %, \d+ wakes\/s; node \d+ MB /m);
});

test('the backlog benchmark holds delayed jobs through a restart [full]', async (t) => {
  const { describeBacklog, measureBacklog } = await import('../bench/backlog.bench.ts');
  const options = { sizes: [700], rounds: 1, jobsPerRound: 10, idleMs: 200, withBullMq: false };
  const figures = await measureBacklog(options);
  if (figures === undefined) return t.skip('needs /proc');
  assert.match(
    describeBacklog(figures),
    /^ {2}700 jobs\n {4}skein: -?\d+ bytes a job.* [1-9]\d* submissions\/s .*; restart [\d.]+ s$/m,
  );
});

test('the mDNS benchmark records the responses to its queries on a private LAN [full]', async (t) => {
  const figures = await measureMdns(1, 4000);
  if (typeof figures === 'string') return t.skip(figures);
  assert.ok(figures.floodResponses > 0 && figures.floodResponses < 2, `${figures.floodResponses}`);
  assert.match(describeMdns(figures), /^ {2}with 20 queries a second: [\d.]+ responses /m);
});

test('the voter benchmark reports the memory of a node without slots beside its limits [full]', async (t) => {
  const figures = await measureVoter(20, 50);
  if (figures === undefined) return t.skip('needs /proc');
  for (const { rssMb, peakMb } of [figures.runs, figures.items])
    assert.ok(rssMb > 0 && peakMb >= rssMb);
  assert.match(describeVoter(figures), /^ +20 retained runs.* 250 MB\n +50 items.* 450 MB$/m);
});

test("the memory benchmark completes every workload and samples each node's memory use [full]", async (t) => {
  const samples = await measureMemory(10, 5);
  if (samples.length === 0) return t.skip('needs /proc');
  for (const { heapMb, rssMb } of samples.flatMap(({ leader, follower }) => [leader, follower]))
    assert.ok(heapMb > 0 && rssMb > heapMb);
  assert.match(describeMemory(samples), /^ +5 +\d+ .*\n +10 +\d+ /m);
});

test('the simulator benchmark forms a cluster in a browser and measures frame times [full]', async (t) => {
  const figures = await measureSimulator([{ machines: 3, steps: 10 }], 20);
  if (figures === undefined) return t.skip('needs Linux and Chromium');
  assert.ok(figures[0]!.formedMs > 0);
  assert.match(
    describeSimulator(figures),
    /^simulator in a browser, 3 nodes, 10 modules, in CPU ms: cluster formed after \d+ /,
  );
});

test('a timeout in the web UI benchmark names the awaited event and includes diagnostics', async () => {
  const never = new Promise<never>(() => undefined);
  await assert.rejects(
    within(5, 'a card', never, () => Promise.resolve('the page shows "gone"')),
    { message: 'timed out after 0.005 s waiting for a card; the page shows "gone"' },
  );
  await assert.rejects(within(5, 'a card', never), {
    message: 'timed out after 0.005 s waiting for a card',
  });
  assert.equal(await within(60_000, 'a card', Promise.resolve(3)), 3);
});

test('the web UI benchmark opens and measures each view of a run [full]', async (t) => {
  const figures = await measurePage([200], 1, { logMiB: 1, tabs: 2, kills: 0 });
  if (figures === undefined) return t.skip('needs Chromium');
  const [, { cpuMs }] = figures as [PageFigures, PageFigures];
  assert.ok(cpuMs['run opened']! > 0);
  const text = describePage(figures);
  assert.match(text, /^page, ms:\n {2}web UI files in the package, KB +\d+ /);
  assert.match(text, /^page, run of 200 modules, ms:\n {2}run opened +\d+ /m);
  assert.doesNotMatch(text, /NaN|KB .* exceeded/);
});

test('the makespan on 4 and 16 slots is no worse than that of the HLFET baseline scheduler [full]', (t) => {
  const skip = skipWithoutWorkflows();
  if (skip !== undefined) return t.skip(skip);
  const rows = planAll(workloads());
  assert.ok(rows.length >= 34);
  for (const { graph, slots, plannedOverLb, plannedOverHlfet } of rows) {
    assert.ok(plannedOverLb >= 1 - 1e-3 && plannedOverHlfet <= 1, `${graph} on ${slots}`);
  }
  const mean = rows.reduce((sum, { plannedOverHlfet }) => sum + plannedOverHlfet, 0) / rows.length;
  assert.ok(mean <= 0.995, `${mean}`);
});

test('accounting for file transfers shortens the makespan in the benchmark [full]', () => {
  const rows = planFiles(syntheticWorkloads(), [4, 16]);
  for (const { graph, slots, plannedOverBlind, plannedMovedMib, blindMovedMib } of rows)
    assert.ok(plannedOverBlind <= 1.01 && plannedMovedMib <= blindMovedMib, `${graph} on ${slots}`);
  assert.ok(rows.filter(({ plannedOverBlind }) => plannedOverBlind < 0.7).length >= 4);
  assert.match(describeFiles(rows).at(-1)!, /^ {2}planned over blind: mean 0\.\d+, worst 1\.00\d$/);
});

test(
  'the home benchmark compares a row with GNU parallel over SSH and with one host [full]',
  { skip: homeBenchProblem(false) },
  async () => {
    const figures = await measureHome({
      rows: ['large-files'],
      rounds: 1,
      scale: 0.01,
      isAlone: false,
    });
    assert.match(
      describeHome(figures),
      /large-files +[\d.]+ s, [\d.]+× GNU parallel .*, [\d.]+× one host/,
    );
  },
);
