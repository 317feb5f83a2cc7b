/**
 * Tests that the simulation matches the real cluster, and that its workload survives being shared
 * as a link.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { copySettings } from '../../../sim/browser/copied-settings.ts';
import { decodeStory } from '../../../sim/browser/story-link.ts';
import { Session } from '../../../sim/browser/session.ts';
import type { NodeListJson } from '../../../src/http/views/cluster.ts';
import { compileRun } from '../../../src/pipeline/compile/compile.ts';
import { loadPipeline } from '../../../src/pipeline/load.ts';
import { copyCluster } from '../../../src/web/simulator/cluster-copy.ts';
import { packWorkloads, unpackWorkloads } from '../../../src/web/simulator/packed-workloads.ts';
import { submittedAt, tableOf, type TestModule } from '../support/run.ts';

type Node = NodeListJson['nodes'][number];

function node(name: string, change: Partial<Node> = {}): Node {
  return {
    nodeId: `id-${name}`,
    name,
    state: 'alive',
    role: 'voter',
    capabilities: { slots: 2 },
    ...change,
  } as Node;
}

const nodes = [node('anser'), node('Büro, 1;+', { role: 'leader' }), node('chen')];
const live = { name: 'film', shortId: 'w3mk', finishedAt: null };
const film: readonly TestModule[] = [
  { name: 'cut', from: 0, to: 1000 },
  { name: 'encode', needs: ['cut'], phase: 'claimed' },
  { name: 'encode[0]', itemOf: 'encode', from: 1000, to: 4000 },
  { name: 'encode[1]', itemOf: 'encode', phase: 'claimed', node: 'chen', from: 1500 },
  { name: 'encode[2]', itemOf: 'encode', phase: 'ready' },
  { name: 'join', needs: ['encode'] },
];

/** The current time in these tests is four seconds after the submission. */
const nowMs = submittedAt + 4000;

test('simulating a live cluster omits finished modules and estimates durations from similar modules', () => {
  const { works, remarks, story } = copyCluster(nodes, [{ table: tableOf(film, live) }], '', nowMs);
  assert.deepEqual(works, {
    'film #w3mk': {
      steps: [
        { name: 'encode[1]', needs: [], durationMs: 4500, running: { on: 2, ranMs: 2500 } },
        { name: 'encode[2]', needs: [], durationMs: 3000 },
        { name: 'encode', needs: [0, 1], durationMs: 0 },
        { name: 'join', needs: [2], durationMs: 5000 },
      ],
    },
  });
  assert.equal(remarks.length, 2);
  assert.match(remarks.join('\n'), /default settings[^]*no longer has its settings/);
  assert.match(story, /&first=2,1,3$/);
});

test("simulating a live cluster preserves each module's slots, eligible nodes and effectful flag", () => {
  const table = tableOf(film, live);
  const demands = [{ slots: 2, effectful: true, nodes: [table.nodes.indexOf('chen')] }];
  const modules = { ...table.modules, demand: [-1, -1, -1, -1, 0, -1] };
  const { works } = copyCluster(nodes, [{ table: { ...table, demands, modules } }], '', nowMs);
  const step = {
    name: 'encode[2]',
    needs: [],
    durationMs: 3000,
    cpu: 2,
    effectful: true,
    only: [2],
  };
  assert.deepEqual(works['film #w3mk']!.steps[1], step);
});

test("the simulator estimates a module's duration from its elapsed time if no similar module has finished", () => {
  const first: TestModule[] = [{ name: 'render', phase: 'claimed', node: 'chen', from: 0 }];
  const { works } = copyCluster(nodes, [{ table: tableOf(first, live) }], '', submittedAt + 9000);
  assert.deepEqual(works['film #w3mk']!.steps, [
    { name: 'render', needs: [], durationMs: 18_000, running: { on: 2, ranMs: 9000 } },
  ]);
});

test('the simulator scales down long module durations and tells the user', () => {
  const hour: TestModule[] = [
    { name: 'render-1', from: 0, to: 3_600_000 },
    { name: 'render-2', phase: 'ready' },
  ];
  const { works, remarks } = copyCluster(nodes, [{ table: tableOf(hour, live) }], '', nowMs);
  assert.equal(works['film #w3mk']!.steps[0]!.durationMs, 20_000);
  assert.match(remarks.at(-1)!, /^Modules run 180 times faster than in reality, so deadlines/);
});

test('simulating the failure of a selected node requeues its module, and the run succeeds', () => {
  const table = tableOf(film, live);
  const { story, works } = copyCluster(nodes, [{ table }], 'id-chen', nowMs);
  const session = new Session(decodeStory(story), works);
  const before = session.view();
  assert.equal(before.machines[before.leader]!.name, 'Büro, 1;+');
  assert.deepEqual(
    before.machines[2]!.executions.map(({ module }) => module),
    ['encode[1]'],
  );
  session.advance(1000);
  assert.equal(session.view().machines[2]!.state, 'down');
  session.advance(60_000);
  const { runs, happened } = session.view();
  assert.match(runs[0]!.name, /^film #w3mk#/);
  assert.equal(runs[0]!.phase, 'succeeded');
  assert.match(happened.map(({ text }) => text).join(' '), /chen is not responding, so 1 module /);
});

test("a copy of the cluster keeps a run's max-parallel and the rest of its deadline [full]", async () => {
  const phaseWith = async (settings: string): Promise<string> => {
    const text = `name: film\n${settings}\nmodules:\n  a: { run: x }\n  b: { run: x }\n`;
    const spec = await compileRun(await loadPipeline({ text, file: 'film.yaml', directory: null }));
    const table = tableOf(
      ['a', 'b'].map((name) => ({ name, phase: 'ready' })),
      live,
    );
    const { story, works } = copyCluster(
      nodes,
      [{ table, copied: copySettings(spec, 4000) }],
      '',
      nowMs,
    );
    const session = new Session(decodeStory(story), works);
    session.advance(11_000);
    return session.view().runs[0]!.phase;
  };
  // Each module is assumed to take 5 s, and 4 s of the deadline have passed.
  assert.equal(await phaseWith('deadline: 12s'), 'succeeded');
  assert.equal(await phaseWith('deadline: 12s\nmax-parallel: 1'), 'failed');
});

test('a copy of the cluster names the settings that it cannot simulate', async () => {
  const text = `name: film
modules:
  big: { run: x, requires: { memory: 8GB } }
  boxed: { run: x, container: localhost/tools }
`;
  const spec = await compileRun(await loadPipeline({ text, file: 'film.yaml', directory: null }));
  const remarks = copySettings(spec, 0).remarks.join('\n');
  assert.match(remarks, /^big: .*unlimited memory/m);
  assert.match(remarks, /^boxed: preparing images/m);
});

test('a live cluster can be simulated despite duplicate or empty names, dead nodes or too many nodes', () => {
  const many = Array.from({ length: 40 }, (_, at) =>
    node(at < 2 ? 'pi' : at === 2 ? '' : `m${at}`, { role: at < 5 ? 'voter' : 'worker' }),
  );
  many[1] = node('pi', { nodeId: 'dead', state: 'dead' });
  many[39] = node('last', { role: 'leader' });
  const { story, remarks } = copyCluster(many, [], 'id-m30', nowMs);
  const { machines, first, away, deeds } = decodeStory(story);
  assert.equal(machines.length, 25);
  assert.deepEqual(
    machines.slice(0, 3).map(({ name }) => name),
    ['pi', 'pi (2)', 'unnamed'],
  );
  assert.deepEqual([first, away], [[24, 0, 2, 3, 4], [1]]);
  assert.equal(machines[24]!.name, 'last');
  assert.deepEqual(deeds.at(-1)!.action, {
    type: 'power',
    nodes: [machines.findIndex(({ name }) => name === 'm30')],
  });
  assert.equal(remarks.length, 3);
});

test('a simulator workload round-trips through a URL, and invalid input is rejected', async () => {
  const steps = Array.from({ length: 2000 }, (_, at) => ({
    name: `encode-${at}`,
    needs: at < 500 ? [] : [at - 500],
    durationMs: 3000,
    ...(at < 24 && { effectful: true, running: { on: at % 3, ranMs: at } }),
  }));
  const packed = await packWorkloads({ film: { steps } });
  assert.match(packed ?? '', /^[\w-]{10,12000}$/);
  assert.deepEqual(await unpackWorkloads(packed!), { film: { steps } });
  assert.equal(await packWorkloads({}), '');
  const noise = steps.map((step, at) => ({ ...step, name: `${Math.sin(at)} ${Math.cos(at)}` }));
  assert.equal(await packWorkloads({ noise: { steps: noise } }), undefined);
  const damaged = [
    'x',
    '%%%',
    packed!.slice(0, 50),
    await packWorkloads({ a: { steps: [{ name: 'a', needs: [0], durationMs: 1 }] } }),
    await packWorkloads({ a: { steps: [{ name: 'a', durationMs: -1 }] } }),
    await packWorkloads({
      a: { steps: [{ name: 'a', durationMs: 1, running: { on: 99, ranMs: 0 } }] },
    }),
  ];
  for (const text of damaged) await assert.rejects(unpackWorkloads(text!), /is damaged/);
});
