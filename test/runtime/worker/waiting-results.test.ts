/** The slot of a result that waits for a stop signal, in virtual time. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { WAITING_VARIABLE } from '../../../sim/ports/executor.ts';
import { modulesOf } from '../../../sim/workload/modules.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import type { BehaviourKind } from '../../../sim/workload/behaviour.ts';
import { gpusOfSizes, SMALL_GPU } from '../../../sim/workload/gpus.ts';
import { modulePolicy } from '../../../src/core/cell/spec/policy.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { SIGNAL_SPREAD_MS } from '../../../src/records/limits.ts';

function waiting(
  count: number,
  change: Partial<ModuleSpec> = {},
  kind: BehaviourKind = 'ok',
  durationMs = 2_000,
): ModuleSpec[] {
  const retry = { attempts: 1, backoffMs: 0, factor: 1, jitter: false, capMs: 0 };
  return modulesOf(
    count,
    { kind, durationMs },
    { env: { [WAITING_VARIABLE]: '1' }, retry, ...change },
  );
}

/** Runs the modules on one slot, and returns their order and the idle times between them. */
function run(modules: readonly ModuleSpec[]): { order: number[]; idleMs: number[] } {
  const scene = new Scene(
    { seed: 'waiting', mutants: new Set() },
    { nodes: 1, slots: 1, capabilities: gpusOfSizes([SMALL_GPU]) },
  );
  scene.form();
  const key = scene.submit(modules.map((module, at) => ({ ...module, name: `m${at}` })));
  scene.run(40_000);
  const all = scene.executionsOf(key);
  return {
    order: all.map(({ module }) => module),
    idleMs: all.slice(1).map(({ startedAt }, at) => startedAt - all[at]!.endedAt),
  };
}

const onGpu = {
  requires: { ...waiting(1)[0]!.requires, gpu: { count: 1, memory: 0 } },
  durationMs: 60_000,
};

for (const [name, modules] of Object.entries({
  'a short module': waiting(4),
  'a long module': waiting(4, {}, 'ok', 8_000),
  'an effectful module': waiting(2, { effectful: true }),
  'a failed module': waiting(2, {}, 'fail'),
  'a module with a GPU': [...waiting(1, onGpu), ...waiting(1)],
}))
  test(`the next module starts while the result of ${name} waits`, () => {
    const { order, idleMs } = run(modules);
    assert.deepEqual(order, [...modules.keys()]);
    assert.ok(Math.max(...idleMs) < 20, `idle for ${idleMs.join(', ')} ms`);
  });

test('a slot is kept only for a dependent that is about to be ready', () => {
  const last = waiting(1, { needs: [0, 1, 2], durationMs: 60_000 });
  const { order, idleMs } = run([...waiting(3), ...last, ...waiting(1, {}, 'ok', 8_000)]);
  assert.deepEqual(order, [0, 1, 2, 3, 4]);
  assert.deepEqual(
    idleMs.map((ms) => ms < 20),
    [true, true, false, true],
  );
});

test('a module that waits for the GPU of a waiting result is not overtaken', () => {
  const { order, idleMs } = run([...waiting(2, onGpu), ...waiting(1)]);
  assert.deepEqual(order, [0, 1, 2]);
  assert.ok(idleMs[0]! >= SIGNAL_SPREAD_MS && idleMs[0]! < 2 * SIGNAL_SPREAD_MS);
});

test('a waiting failure starts no module that it is about to cancel', () => {
  assert.deepEqual(run(waiting(2, { together: ['both'] }, 'fail')).order, [0]);
});

test('a mutex is held while a result waits', () => {
  const policy = { ...modulePolicy(waiting(1)[0]!), limits: [{ key: 'deploy', max: 1 }] };
  assert.ok(run(waiting(2, { policy })).idleMs[0]! >= SIGNAL_SPREAD_MS);
});
