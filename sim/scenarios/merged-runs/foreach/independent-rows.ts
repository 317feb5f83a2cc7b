/** Rows pass their stages by themselves, while files are lost and the cluster is split. */
import type { Json, ModuleSpec } from '../../../../src/core/cell/spec/types.ts';
import { producersOf } from '../../../../src/core/cell/state/foreach.ts';
import { ordinaryModule } from '../../../../src/core/cell/spec/policy.ts';
import type { SimNode } from '../../../sim-node.ts';
import { isRunFinal, type ModuleRecord } from '../../../../src/core/cell/state/state.ts';
import { BEHAVIOURS_COLUMN, outputOf, UNIQUE_FILES_VARIABLE } from '../../../workload/behaviour.ts';
import { cidsOf } from '../../../workload/files.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';

const OUTPUT = 'o';

/** Returns stages over rows that behave as given in the first. Each takes the artifact of the one before. */
function stages(behaviours: readonly string[], ...durations: readonly number[]): ModuleSpec[] {
  const values = behaviours.map(rowOf);
  return chain(...durations).map((module, at) => ({
    ...module,
    timeoutMs: 0,
    rows: { param: 'samples' },
    independentRows: { startsEarly: true },
    foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 },
    files: {
      inputs: at === 0 ? [] : [{ variable: 'IN', module: at - 1, output: OUTPUT }],
      outputs: [{ name: OUTPUT, pattern: OUTPUT }],
    },
  }));
}

function rowOf(m0: string, id: number): Json {
  return { id, [BEHAVIOURS_COLUMN]: { m0 } };
}

function itemOf(scene: Scene, key: string, stage: number, row: number): ModuleRecord | undefined {
  const run = scene.runOf(key);
  return run?.expansions.has(stage) ? producersOf(run, stage)[row] : undefined;
}

function countExecutions(scene: Scene, key: string, module: string): number {
  return scene.executionsOf(key).filter(({ name }) => name === module).length;
}

export const rowLostBesideFailure: Scenario = {
  name: 'row-lost-beside-failure',
  description: 'the lost artifact of a healthy row is rebuilt, although its stage has failed',
  proof: { argument: 'Without `goesByRow` in `isLeftOver`, the row runs without its input.' },
  scenery: TWO_NODES,
  play(scene) {
    pairOf(scene);
    const [trim, align] = stages(['ok 1000', 'fail 1000'], 1000, 1000);
    const pause = { ...chain(20_000)[0]!, name: 'pause', timeoutMs: 0 };
    const key = scene.submit([trim!, { ...align!, needs: [0, 2], effectful: true }, pause]);
    scene.until('the failure', () => scene.runOf(key)?.modules[0]!.phase === 'failed', 15_000);
    for (const { blobs } of scene.cluster.nodes)
      for (const cid of cidsOf('m0', OUTPUT, outputOf('m0', {}, rowOf('ok 1000', 0))))
        blobs.lose(cid);
    scene.until('the end', () => isRunFinal(scene.runOf(key)!.phase), 400_000);
    const phases = [0, 1].map((row) => itemOf(scene, key, 1, row)!.phase).join();
    scene.demand('S245', phases === 'succeeded,skipped', `the second stage has ${phases}`);
    scene.demand('S245', itemOf(scene, key, 0, 0)!.generation === 2, 'the row was not rebuilt');
    scene.demand('S18', scene.runOf(key)!.phase === 'failed', 'the run did not fail');
  },
};

export const rowsAheadApart: Scenario = {
  name: 'rows-ahead-apart',
  description: 'a merge keeps the later stages of a row while the first stage is still open',
  proof: { argument: 'If `takeResults` compares whole stages, the second stage runs again.' },
  scenery: TWO_NODES,
  play(scene) {
    const [, second] = pairOf(scene);
    const [trim, align] = stages(['ok 20000', 'ok 200000'], 0, 1000);
    // A module with a limit waits on the side that takes over, whose record the merge keeps.
    const policy = { ...ordinaryModule, limits: [{ key: 'gpu', max: 1 }] };
    const key = scene.submit([trim!, { ...align!, policy }]);
    partition(scene, second);
    scene.run(70_000);
    scene.demand('L2', countExecutions(scene, key, 'm1[0]') === 1, 'the fast row has waited');
    merge(scene);
    scene.demandSuccess(key, 400_000);
    scene.demand('S18', countExecutions(scene, key, 'm1[0]') === 1, 'a finished row ran again');
  },
};

export const rowUsedApart: Scenario = {
  name: 'row-used-apart',
  description: 'a merge keeps the result of a row that an effect has used while its stage is open',
  proof: { argument: 'If `resultsDiffer` compares whole stages, the used result is dropped.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const [trim, deploy] = stages(['ok 20000', 'ok 200000'], 0, 1000);
    const key = scene.submit([
      { ...trim!, env: { [UNIQUE_FILES_VARIABLE]: '1' } },
      { ...deploy!, effectful: true },
    ]);
    const artifactOn = (node: SimNode): string | undefined =>
      producersOf(scene.runOf(key, node)!, 0)[0]!.outcome?.files?.[OUTPUT]?.cid;
    partition(scene, second);
    scene.run(70_000);
    const used = artifactOn(first);
    scene.demand('L2', countExecutions(scene, key, 'm1[0]') === 1, 'the fast row has waited');
    scene.demand('L2', ![used, undefined].includes(artifactOn(second)), 'no result differs');
    merge(scene);
    scene.demandSuccess(key, 400_000);
    scene.demand('S19', artifactOn(scene.leader) === used, 'the used result was dropped');
    scene.demand('S20', countExecutions(scene, key, 'm1[0]') === 1, 'the effect ran twice');
  },
};
