import assert from 'node:assert/strict';
import test from 'node:test';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';

const RUNS = 30;
const MODULES = 4;

test('after a takeover, a worker does not confuse a new run with an old one that had the same number [full]', () => {
  const scene = new Scene(
    { seed: 'run numbers', mutants: new Set() },
    { nodes: 4, absent: 1, slots: 1, takeover: 'two' },
  );
  scene.form();
  // A temporary node never stores the log, so it gets each run's specification from the leader.
  const worker = scene.cluster.nodes.at(-1)!;
  worker.exitWhenIdleMs = 600_000;
  scene.boot(worker);
  scene.run(3000);
  const member = scene.others(worker, scene.leader)[0]!;
  const submitAll = (name: string, node = scene.leader): string[] =>
    Array.from({ length: RUNS }, (_, at) => {
      const key = `${name}-${at}`;
      scene.submit(modulesOf(MODULES, { kind: 'ok', durationMs: 10 }), { key, node });
      return key;
    });

  // The worker runs modules of runs that never reach the member's log.
  scene.isolate(member);
  submitAll('before');
  scene.run(3000);
  scene.split([worker]);
  scene.heal(worker, member);
  const { cell } = worker.runtime!;
  scene.writeTo(worker);
  scene.until('the worker follows a takeover', () => worker.runtime!.cell !== cell, 40_000, 100);
  scene.run(2000);

  const keys = submitAll('after', member);
  scene.run(10_000);
  for (const key of keys) assert.equal(scene.executionsOf(key).length, MODULES, key);
});
