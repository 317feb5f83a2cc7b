/** Tests that a node without a quorum shows its last known state and the age of that state. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { SimNode } from '../../../sim/sim-node.ts';
import { Stage } from '../../../sim/runner/stage.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { AnswerOf } from '../../../src/runtime/client/queries.ts';
import { createNodeApi, type RuntimeNodeApi } from '../../../src/runtime/node-api.ts';

/** Connections are taken for alive for so long after a cut, as with libp2p's pings. */
const NOTICED_MS = 10_000;

function withOneRun(nodes: number): Stage {
  const stage = new Stage(
    { seed: 'cut off', mutants: new Set() },
    { nodes, network: { cutNoticedMinMs: NOTICED_MS, cutNoticedMaxMs: NOTICED_MS } },
  );
  stage.form();
  stage.submit(modulesOf(1, { kind: 'ok', durationMs: 10 }));
  stage.until('the end of the run', () =>
    [...stage.replica(stage.leader).state.runs.values()].some(({ phase }) => phase === 'succeeded'),
  );
  stage.run(2000);
  return stage;
}

const apiOf = ({ runtime }: SimNode): RuntimeNodeApi => createNodeApi(runtime!);

/** @returns the answer that came within a second, or what failed. */
function read(
  stage: Stage,
  node: SimNode,
  strong: boolean,
  withinMs = 1000,
): AnswerOf<'runs'> | Error {
  let found: AnswerOf<'runs'> | Error = new Error('no answer in time');
  node.incarnation!.process.run(() =>
    node.runtime!.read('runs', { limit: 0, phase: '' }, strong, (error, value) => {
      found = error ?? value!;
    }),
  );
  stage.run(withinMs);
  return found;
}

test('a partitioned leader reports that there is no leader rather than naming its predecessor', () => {
  const scene = new Scene({ seed: 'cut off', mutants: new Set() }, { nodes: 3 });
  scene.form();
  const first = scene.newLeader();
  scene.isolate(first);
  const second = scene.newLeader(scene.others(first));
  scene.healAll();
  scene.run(2000);
  scene.isolate(second);
  scene.run(8000);
  assert.equal(apiOf(second).status().leaderId, '');
});

test('the takeover message lists only unreachable nodes', () => {
  const stage = new Stage({ seed: 'cut off', mutants: new Set() }, { nodes: 5, takeover: 'two' });
  stage.form();
  const minority = stage.others(stage.leader).slice(0, 2);
  const majority = stage.others(...minority);
  let message = '';
  stage.cluster.onNote = (_, note) => {
    if (note.event === 'cell-succeeded') message ||= note.message;
  };
  for (const node of minority) stage.cut(node, ...majority);
  stage.writeTo(...minority);
  stage.until('a takeover', () => message !== '', 60_000, 100);
  assert.deepEqual(
    /^no leader, and (.*) cannot be reached;/.exec(message)?.[1]?.split(', ').sort(),
    majority.map(({ name }) => name).sort(),
  );
});

test('a partitioned voter lacks the majority after a few election timeouts, until it is back', () => {
  const stage = withOneRun(3);
  const [voter, other] = stage.others(stage.leader) as [SimNode, SimNode];
  const lacking = (): boolean[] => [voter, other].map((node) => apiOf(node).lacksMajority());
  stage.isolate(voter);
  stage.run(2000);
  assert.deepEqual(lacking(), [false, false]);
  stage.run(2000);
  assert.deepEqual(lacking(), [true, false]);
  stage.heal(voter, ...stage.others(voter));
  stage.run(15_000);
  assert.deepEqual(lacking(), [false, false]);
});

test('a partitioned voter shows its last known state and how old that state is', () => {
  const stage = withOneRun(3);
  const [voter] = stage.others(stage.leader) as [SimNode];
  assert.equal(apiOf(voter).status().asOf, undefined);
  assert.equal(apiOf(voter).asOf(), undefined);
  const cutAt = voter.clock.wall(stage.cluster.kernel.now);
  stage.isolate(voter);
  stage.run(1500);
  for (let second = 2; second < 25; second += 1) {
    const { voters, runs, quorum, asOf = 0, cellId } = apiOf(voter).status();
    const when = `after ${second} s`;
    assert.deepEqual([voters.length, runs, quorum], [3, { live: 0, finished: 1 }, false], when);
    assert.notEqual(cellId, '', when);
    assert.ok(Math.abs(asOf - cutAt) <= 1500, `${when}: ${asOf - cutAt} ms off`);
    const found = read(stage, voter, false);
    assert.equal(Array.isArray(found) ? found.length : found, 1, when);
  }
  const strong = read(stage, voter, true, 11_000);
  assert.match(strong instanceof Error ? strong.message : 'an answer', /majority/);

  stage.heal(voter, ...stage.others(voter));
  stage.run(15_000);
  assert.equal(apiOf(voter).asOf(), undefined);
  assert.equal(apiOf(voter).status().quorum, true);
});

test('a node without a log reports the voters and run count, even when partitioned', () => {
  const stage = withOneRun(9);
  const worker = stage.cluster.nodes.find(({ replica }) => replica === undefined)!;
  const known = (): unknown[] => {
    const { voters, standbys, runs } = apiOf(worker).status();
    return [voters.length, standbys.length, runs];
  };
  assert.deepEqual(known(), [5, 2, { live: 0, finished: 1 }]);
  const roles = apiOf(worker)
    .nodes()
    .map(({ role }) => role);
  assert.equal(roles.filter((role) => role === 'voter').length, 4);
  assert.equal(roles.filter((role) => role === 'standby').length, 2);
  stage.isolate(worker);
  stage.run(7000);
  assert.deepEqual(known(), [5, 2, { live: 0, finished: 1 }]);
  assert.equal(apiOf(worker).status().quorum, false);
  assert.ok((apiOf(worker).asOf() ?? 0) > 0);
});

test('a node that restarts without a quorum does not report a 1970 timestamp', () => {
  const stage = withOneRun(3);
  const { cluster } = stage;
  const [voter] = stage.others(stage.leader) as [SimNode];
  const stoppedAt = voter.clock.wall(cluster.kernel.now);
  for (const node of cluster.nodes) stage.crash(node);
  stage.boot(voter);
  stage.run(3000);
  const asOf = apiOf(voter).asOf() ?? 0;
  assert.ok(Math.abs(asOf - stoppedAt) < 10_000, `${asOf - stoppedAt} ms off`);
});
