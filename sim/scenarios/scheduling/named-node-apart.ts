/** Modules that name their nodes become ready during a partition, and are later cached. */
import { nameTool } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import type { SimNode } from '../../sim-node.ts';
import { chain, merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

function on(node: SimNode, fields: Partial<ModuleSpec>): ModuleSpec {
  const module = chain(100)[0]!;
  const tools = { [nameTool(node.name)]: '*' };
  return { ...module, ...fields, requires: { ...module.requires, tools } };
}

export const namedNodeApart: Scenario = {
  name: 'named-node-apart',
  description: 'a module that names its node runs only there, through a partition and a merge',
  proof: {
    argument:
      'The ledger records where each execution ran. Without the names, both sides would run both modules, and the nodes would share a cached result.',
  },
  scenery: TWO_NODES,
  play(scene) {
    for (const node of scene.cluster.nodes) {
      scene.crash(node);
      node.capabilities = { tools: { [nameTool(node.name)]: '' } };
      scene.boot(node);
      scene.run(5000);
    }
    const [first, second] = pairOf(scene);
    const named = [first, second].map((node) => on(node, { name: node.name, needs: [0] }));
    const key = scene.submit([...chain(1500), ...named]);
    partition(scene, second);
    scene.run(12_000);
    merge(scene);
    scene.demandSuccess(key, 30_000);
    for (const { name, id } of [first, second]) {
      const executions = scene.executionsOf(key).filter((one) => one.name === name);
      const places = executions.map(({ node }) => node).join();
      scene.demand('S19', places === id, `the module for ${name} ran on ${places}`);
    }
    const counts = [first, second, first].map((node) => {
      const cached = scene.submit([on(node, { cache: true })]);
      scene.demandSuccess(cached, 10_000);
      return scene.executionsOf(cached).length;
    });
    scene.demand('S19', counts.join() === '1,1,0', `the cached module ran ${counts.join()} times`);
  },
};
