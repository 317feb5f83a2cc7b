/**
 * The ordinary case, with seven workers and forty modules. Every module runs exactly once, every
 * node gets work, and the run takes little longer than its critical path.
 */
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

const LAYER = 10;

export const manyJobs: Scenario = {
  name: 'many-jobs',
  description:
    'seven workers run forty modules in four layers; each module runs once and every worker is used',
  proof: { mutants: ['claim-before-needs'], invariants: ['S19'] },
  scenery: { nodes: 7, slots: 2 },
  play(scene) {
    const workload = scene.idle();
    const layer = modulesOf(LAYER, { kind: 'ok', durationMs: 400 });
    // Each module depends on two modules of the previous layer.
    const modules = [0, 1, 2, 3].flatMap((depth) =>
      layer.map((module, at) => ({
        ...module,
        name: `m${depth}-${at}`,
        needs:
          depth === 0 ? [] : [(depth - 1) * LAYER + at, (depth - 1) * LAYER + ((at + 1) % LAYER)],
      })),
    );
    const key = scene.submit(modules);
    const started = scene.cluster.kernel.now;
    scene.demandSuccess(key, 10_000);
    const tookMs = scene.cluster.kernel.now - started;
    scene.demand(
      'L2',
      tookMs < 4000,
      `forty modules in four layers of 0.4 s took ${tookMs.toFixed(0)} ms on fourteen slots`,
    );
    const executions = scene.executionsOf(key);
    scene.demand(
      'S18',
      executions.length === modules.length &&
        executions.every(({ end, ok }) => end === 'finished' && ok),
      `expected ${modules.length} successful executions, one per module, but found ${executions.length} executions`,
    );
    const idle = scene.cluster.nodes.filter(
      ({ id }) => !executions.some(({ node }) => node === id),
    );
    scene.demand(
      'L2',
      idle.length === 0,
      `these nodes got no work: ${idle.map(({ name }) => name).join(' ')}`,
    );
    scene.demandAllIsWell(workload);
  },
};
