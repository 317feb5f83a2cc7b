/** The slot of a result that waits for a stop signal, in virtual time. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { WAITING_VARIABLE } from '../../../sim/ports/executor.ts';
import { modulesOf } from '../../../sim/runner/stage.ts';
import { Scene } from '../../../sim/scenarios/scene.ts';
import { SIGNAL_SPREAD_MS } from '../../../src/records/limits.ts';

/** Returns the times for which the only slot is idle between the modules of a batch. */
function idleTimesMs(durationMs: number, effectful = false): number[] {
  const scene = new Scene({ seed: 'waiting', mutants: new Set() }, { nodes: 1, slots: 1 });
  scene.form();
  const env = { [WAITING_VARIABLE]: '1' };
  const key = scene.submit(modulesOf(4, { kind: 'ok', durationMs }, { env, effectful }));
  scene.demandSuccess(key, 60_000);
  const all = scene.executionsOf(key);
  assert.equal(all.length, 4);
  return all.slice(1).map(({ startedAt }, at) => startedAt - all[at]!.endedAt);
}

test('the next module starts while a result waits, whether or not it was claimed ahead', () => {
  for (const idleMs of [...idleTimesMs(2_000), ...idleTimesMs(8_000)])
    assert.ok(idleMs < 20, `idle for ${idleMs} ms`);
});

test('an exclusive module keeps its reservation while its result waits', () => {
  for (const idleMs of idleTimesMs(2_000, true)) assert.ok(idleMs >= SIGNAL_SPREAD_MS);
});
