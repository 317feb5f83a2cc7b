/**
 * A laptop founds a cell at home, where some modules fail that work in the office, and the other
 * way round. It is the merge target, but its verdicts count no more than the server's.
 */
import { packsOf } from '../../../src/core/cell/state/packs/refs.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { compileCondition } from '../../../src/pipeline/expressions/condition.ts';
import { modulesOf } from '../../workload/modules.ts';
import { TEXT_VARIABLE } from '../../workload/behaviour.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

function step(name: string, durationMs: number, more: Partial<ModuleSpec> = {}): ModuleSpec {
  return modulesOf(1, { kind: 'ok', durationMs }, { name, needs: [0], timeoutMs: 0, ...more })[0]!;
}

export const failureApart: Scenario = {
  name: 'failure-apart',
  description:
    "a failure on one side of a partition yields to the other side's work, unless it was cleaned up",
  proof: { mutants: ['one-failure-ends-run'], invariants: ['S104'] },
  scenery: { ...TWO_NODES, slots: 16 },
  play(scene) {
    const [server, laptop] = pairOf(scene);
    server.failsModule = (name) => name === 'home' || name === 'nowhere';
    laptop.failsModule = (name) => name === 'office' || name === 'nowhere';
    send(scene, server, { type: 'drain', node: laptop.id, on: true });
    const submit = (...steps: ModuleSpec[]): string =>
      scene.submit([...chain(2000), ...steps], { node: server });
    const large = { env: { [TEXT_VARIABLE]: '270000' } };
    const retry = { attempts: 2, backoffMs: 300_000, capMs: 300_000, factor: 1, jitter: false };
    const undo = { needs: [1], effectful: true, condition: compileCondition('always()', {}) };
    const healthy = submit(step('office', 55_000));
    const crossed = submit(
      step('office', 10, large),
      step('home', 10, large),
      step('report', 10, { needs: [1, 2] }),
    );
    const exhausted = submit(step('nowhere', 10, { retry }));
    const undone = submit(step('home', 10), step('undo', 10, undo));
    const cancelled = submit(step('office', 55_000));
    partition(scene, laptop);
    send(scene, laptop, { type: 'drain', node: laptop.id, on: false });
    send(scene, server, {
      type: 'cancel',
      run: scene.runOf(cancelled, server)!.number,
      reason: '',
    });
    const isPacked = (): boolean =>
      [server, laptop].every(
        (node) => packsOf(scene.runOf(crossed, node)!.modules, 'values').size > 0,
      );
    scene.until('the values are packed', isPacked, 60_000);
    scene.until('the failure', () => scene.runOf(healthy, laptop)?.phase === 'failed', 10_000);
    merge(scene);
    const fates = (): string =>
      [healthy, crossed, exhausted, undone, cancelled].map((key) => scene.runOf(key)?.phase).join();
    const expected = 'succeeded,succeeded,failed,failed,cancelled';
    scene.demandWithin(
      'S104',
      90_000,
      () => fates() === expected,
      () => `the runs are ${fates()}`,
    );
    const onServer = scene
      .executionsOf(healthy)
      .filter(({ node, name }) => node === server.id && name === 'office');
    scene.demand('S45', onServer.length === 1, "the server's execution was restarted");
  },
};
