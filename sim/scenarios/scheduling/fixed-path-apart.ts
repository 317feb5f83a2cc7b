/** A partition leaves a node without the fixed path alone with modules that ask for it. */
import { FIXED_PATH_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const COUNT = 12;

/** Submits cached modules with the fixed path, twice under one request key. */
function submit(scene: Scene, node: SimNode, key: string, version: string): void {
  const fields = { fixedPath: true, cache: true } as const;
  const modules = modulesOf(COUNT, { kind: 'ok', durationMs: 300 }, fields).map((module) => ({
    ...module,
    env: { NAME: module.name, VERSION: version },
  }));
  const spec = { name: 'shards', params: {}, env: {}, bundles: {}, modules };
  for (let sent = 0; sent < 2; sent++) scene.submitRun(spec, { node, key });
  scene.run(10_000);
}

export const fixedPathApart: Scenario = {
  name: 'fixed-path-apart',
  description: 'a node without the fixed path runs no module that needs it, even while it is alone',
  proof: {
    argument:
      'Without `Requirement.fixedPath`, both nodes run the first modules, and the lone node runs those of the partition.',
  },
  scenery: TWO_NODES,
  play(scene) {
    const able = scene.cluster.random.fork('able').pick(scene.cluster.nodes);
    const unable = scene.others(able)[0]!;
    scene.crash(able);
    able.capabilities = { tools: { [FIXED_PATH_TOOL]: '' } };
    scene.boot(able);
    scene.run(15_000);
    const demandRun = (key: string, node: SimNode, executions: number): void => {
      scene.demandSuccess(key, 30_000);
      const places = scene.executionsOf(key).map((execution) => execution.node);
      const isPlaced = places.length === executions && places.every((id) => id === node.id);
      scene.demand('S19', isPlaced, `the run ${key} ran on [${places.join()}]`);
    };

    submit(scene, unable, 'before', '1');
    demandRun('before', able, COUNT);

    partition(scene, pairOf(scene)[1]);
    scene.run(30_000);
    submit(scene, unable, 'partitioned', '2');
    merge(scene);
    demandRun('partitioned', able, COUNT);

    submit(scene, unable, 'again', '2');
    demandRun('again', able, 0);
  },
};
