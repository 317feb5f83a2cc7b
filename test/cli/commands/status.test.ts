/** Every command gives the same reason why a run waits. The reasons come from a real cell state. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type TestContext } from 'node:test';
import { waitModule } from '../../../sim/workload/waits.ts';
import { LEVEL } from '../../../src/core/cell/spec/level.ts';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { runToCompletion, Slice, STEPS_PER_SLICE } from '../../../src/core/lib/slice.ts';
import type { SessionStatus } from '../../../src/core/plan/explain/nodes.ts';
import { activeRunsSchema } from '../../../src/http/views/queue.ts';
import type { ActiveRuns } from '../../../src/runtime/api.ts';
import { activeRuns } from '../../../src/runtime/client/views/active-runs.ts';
import {
  failed,
  module,
  spec,
  TestCell,
  type ModuleSketch,
} from '../../core/cell/support/cells.ts';
import { FakeNode, fakeSpec } from '../../support/fake-node.ts';
import { fourModulesYaml, TestBed } from '../harness.ts';

/** A cell with one node, `node-x`, which has four slots. */
class OneNode extends TestCell {
  readonly session = this.open('x');
  reported: Partial<SessionStatus> = {};

  constructor() {
    super();
    this.apply({ type: 'level', level: LEVEL });
  }

  add(sketch: ModuleSketch = {}): number {
    return this.submit([module('a', [], sketch)]);
  }

  drain(): void {
    this.apply({ type: 'nodeDrain', node: nodeId('x'), on: true });
  }

  active(wanted: readonly string[] = []): ActiveRuns {
    const outlook = [{ session: this.session, slots: 4, silentMs: 0, ...this.reported }];
    return runToCompletion((slice) =>
      activeRuns(this.state, wanted, { outlook, now: this.now }, slice),
    );
  }
}

const php = { requires: { tools: { php: '*' } } };
const gpu = { requires: { labels: ['gpu'] } };

type Arrange = (cell: OneNode) => unknown;

const reporting =
  (reported: Partial<SessionStatus>): Arrange =>
  (cell) => {
    cell.reported = reported;
    cell.add();
  };
const behindEqual =
  (sketch: ModuleSketch): Arrange =>
  (cell) => {
    cell.claim(cell.add(sketch), 0, cell.session);
    cell.add(sketch);
  };

const causes: Record<string, readonly [Arrange, RegExp]> = {
  'a drained node': [
    (cell) => {
      cell.drain();
      cell.add();
    },
    /^blocked: the only node, node-x, is drained.*skein node undrain node-x$/,
  ],
  'a missing label': [
    (cell) => cell.add(gpu),
    /^blocked: requires label gpu.*skein module explain \w+ a$/,
  ],
  'too little memory': [
    (cell) => cell.add({ requires: { memory: 2 ** 30 } }),
    /^blocked: requires .*memory/,
  ],
  'a search for a tool': [(cell) => cell.add(php), /^waiting: the nodes are searching for php/],
  'a missing tool': [
    (cell) => {
      cell.add(php);
      cell.now += 10_000;
    },
    /^blocked: requires tool php/,
  ],
  'a silent node': [reporting({ silentMs: 5000 }), /^blocked: .*is not responding/],
  'a full disk': [
    reporting({ slots: 0, hasFullDisk: true }),
    /^blocked: node-x has a full disk.*skein blob/,
  ],
  'working hours': [
    reporting({ slots: 0, closed: 'is outside its hours' }),
    /^waiting: node-x is outside its hours/,
  ],
  'busy slots': [behindEqual({ requires: { cpu: 4 } }), /^waiting: the only node, node-x, is full/],
  'a mutex': [
    behindEqual({ policy: { limits: [{ key: 'nas', max: 1 }] } }),
    /^waiting: mutex nas is held by/,
  ],
  'a paused queue': [
    (cell) => {
      cell.add();
      cell.apply({ type: 'queuePause', on: true, reason: 'disks' });
    },
    /^waiting: the queue has been paused .*disks.*skein queue resume$/,
  ],
  'a paused run': [
    (cell) => cell.apply({ type: 'runPause', run: cell.add(), on: true, reason: '' }),
    /^waiting: the run has been paused.*skein runs resume \w+$/,
  ],
  'an approval': [
    (cell) => cell.apply({ type: 'waits', runs: [cell.submit([waitModule('gate', [])])] }),
    /^waiting: gate is waiting for approval.*skein runs approve \w+ gate/,
  ],
  'an approval that is about to open': [
    (cell) => cell.submit([waitModule('gate', [])]),
    /^waiting: gate will wait for approval/,
  ],
  'a retry delay': [
    (cell) => {
      const run = cell.add({ retry: { attempts: 2 } });
      cell.result(run, 0, cell.claim(run, 0, cell.session), failed());
    },
    /^waiting: next attempt in 5 s.*skein logs \w+ a$/,
  ],
  'a concurrency group': [
    (cell) => {
      const concurrency = { group: 'deploy', cancelInProgress: false, queue: 'max' } as const;
      for (const requestKey of ['first', 'second'])
        cell.apply({ type: 'submit', requestKey, spec: { ...spec([module('a')]), concurrency } });
    },
    /^waiting: waiting for run \w+ of concurrency group deploy/,
  ],
};

for (const [cause, [arrange, expected]] of Object.entries(causes))
  test(`explains a run that waits because of ${cause}`, () => {
    const cell = new OneNode();
    arrange(cell);
    const { blocked, text, advice } = cell.active().waiting.at(-1)!;
    assert.match(`${blocked ? 'blocked' : 'waiting'}: ${text}. ${advice}`, expected);
  });

test('a running run is also blocked if no node can take one of its other modules', () => {
  const cell = new OneNode();
  cell.claim(cell.submit([module('a'), module('b'), module('c', [], gpu)]), 0, cell.session);
  const { runningCount, waiting } = cell.active();
  assert.deepEqual([runningCount, waiting.map(({ code }) => code)], [1, ['unfit']]);
});

test('finds a blocked run behind a long queue, in slices and with a short answer', () => {
  const cell = new OneNode();
  cell.claim(cell.add({ requires: { cpu: 4 } }), 0, cell.session);
  for (let runs = 0; runs < 1000; runs++) cell.add();
  const { runId } = cell.state.runs.get(cell.add())!;
  cell.add(gpu);
  const groups = cell.active().waiting.map(({ code, count, runs }) => [code, count, runs.length]);
  assert.deepEqual(groups, [
    ['unfit', 1, 1],
    ['full', 1001, 5],
  ]);
  assert.equal(activeRuns(cell.state, [], {}, new Slice(STEPS_PER_SLICE)).next().done, false);
  const { waitingCount, waiting } = cell.active([runId, 'gone-0']);
  assert.deepEqual([waitingCount, waiting[0]!.runs[0]!.runId], [1, runId]);
});

/** Serves a node whose run 7f01 waits as the run of a drained cell does. */
async function drainedBed(t: TestContext): Promise<{ bed: TestBed; url: string }> {
  const cell = new OneNode();
  cell.drain();
  cell.add();
  const api = new FakeNode();
  const answer = async (): Promise<ActiveRuns> => {
    const active = cell.active();
    return { ...active, waiting: [{ ...active.waiting[0]!, runs: await api.runs() }] };
  };
  const bed = new TestBed(t);
  const { listener } = await bed.serve(Object.assign(api, { activeRuns: answer }));
  writeFileSync(join(bed.home, 'four.yaml'), fourModulesYaml);
  return { bed, url: listener.url };
}

test('all commands give the same reason and advice, and only --check-blocked fails', async (t) => {
  const { bed, url } = await drainedBed(t);
  for (const command of ['run four.yaml -d', 'status --check', 'ps', 'queue', 'runs view 7f01']) {
    const { code, stdout, stderr } = await bed.run(command.split(' '));
    assert.equal(code, 0, command);
    assert.match(
      stdout + stderr,
      /the only node, node-x, is drained\n.*skein node undrain node-x/,
      command,
    );
  }
  const { code, stdout } = await bed.run(['status', '--check-blocked']);
  assert.equal(code, 1);
  assert.match(stdout, /^Running: +nothing\nBlocked: +7f01 /);
  assert.match(stdout, /^Drained: +node-x accepts no new modules$/m);
  assert.doesNotMatch(stdout, /cell|term|Voters|entries/);
  activeRunsSchema.parse(await (await fetch(`${url}/api/v1/queue/runs`)).json());
});

test('`status` works without the list of active runs, but --check-blocked does not pass unchecked', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  await api.submit(fakeSpec());
  assert.equal((await bed.run(['status', '--check'])).code, 0);
  const { code, stderr } = await bed.run(['status', '--check-blocked']);
  assert.equal(code, 1);
  assert.match(stderr, /^Could not check for blocked runs/);
});

test('`status` shows a neighbour with another key, which does not fail the check', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  api.cluster = { ...api.cluster, neighbours: [{ address: '192.0.2.7', source: 'inbound' }] };
  const { code, stdout } = await bed.run(['status', '--check']);
  assert.equal(code, 0);
  assert.match(stdout, /^Neighbour: .*192\.0\.2\.7 with another cluster key\n.*skein invite/m);
});
