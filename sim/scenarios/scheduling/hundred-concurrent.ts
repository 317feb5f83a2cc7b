/**
 * More than 100 modules of eleven runs execute at the same time on five nodes, each exactly once.
 * One module of each run depends on all the others.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const hundredConcurrent: Scenario = {
  name: 'hundred-concurrent',
  description: '110 modules run at once, and one module per run waits for the others',
  proof: { mutants: ['claim-before-needs'], invariants: ['S19'] },
  scenery: { nodes: 5, slots: 24 },
  play(scene) {
    const workload = scene.idle();
    const keys = Array.from({ length: 11 }, () =>
      scene.submit([
        ...modulesOf(10, { kind: 'ok', durationMs: 2000 }),
        ...modulesOf(
          1,
          { kind: 'ok', durationMs: 10 },
          { name: 'last', needs: Array.from({ length: 10 }, (_, at) => at) },
        ),
      ]),
    );
    const running = (): number =>
      [...scene.cluster.ledger.records()].filter(({ end }) => end === 'running').length;
    let most = 0;
    const hundred = (): boolean => (most = Math.max(most, running())) >= 100;
    scene.demandWithin(
      'L2',
      3000,
      hundred,
      () => `expected 100 modules to run at once, but the maximum was ${most}`,
    );
    for (const key of keys) scene.demandSuccess(key, 20_000);
    for (const key of keys) {
      const executions = scene.executionsOf(key);
      const last = executions.at(-1);
      scene.demand(
        'S18',
        executions.length === 11,
        `expected 11 executions for 11 modules, found ${executions.length}`,
      );
      scene.demand(
        'S19',
        last?.name === 'last' &&
          executions.every((one) => one === last || one.endedAt <= last.startedAt),
        'the last module did not wait for its dependencies',
      );
    }
    scene.demandAllIsWell(workload);
  },
};
