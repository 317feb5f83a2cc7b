/**
 * The cluster has three plain nodes, one with a GPU label, one with a tool version and one with a
 * different OS. Modules run only on nodes that meet their requirements. A module that no node can
 * run waits, without failing, until a suitable node joins.
 */
import type { ModuleSpec, Requires } from '../../../src/core/cell/spec/types.ts';
import type { ExecutionRecord } from '../../ledger.ts';
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const capabilitySelection: Scenario = {
  name: 'capability-selection',
  description:
    'modules run only on nodes that meet their requirements, and wait until such a node exists',
  proof: {
    argument:
      'The ledger records the node on which each execution really ran, and the scenario asserts that a module without a suitable node waits.',
  },
  scenery: { nodes: 6, absent: 3 },
  play(scene) {
    const workload = scene.idle();
    const [gpu, encoder, mac] = scene.cluster.nodes.slice(3) as [SimNode, SimNode, SimNode];
    gpu.capabilities = { labels: { gpu: 'a100' } };
    encoder.capabilities = { tools: { ffmpeg: '6.1.1' } };
    mac.capabilities = { os: 'darwin', arch: 'arm64' };
    scene.boot(gpu);
    scene.boot(encoder);
    scene.run(3000);
    const [module] = modulesOf(1, { kind: 'ok', durationMs: 300 });
    const wants = (name: string, requires: Partial<Requires>): ModuleSpec => ({
      ...module!,
      name,
      requires: { ...module!.requires, ...requires },
    });
    const modules = [0, 1, 2].flatMap((at) => [
      wants(`train${at}`, { labels: ['gpu=a100'] }),
      wants(`encode${at}`, { tools: { ffmpeg: '>=6' } }),
      wants(`sign${at}`, { os: ['darwin'] }),
      wants(`any${at}`, {}),
    ]);
    const key = scene.submit(modules);
    scene.run(5000);
    const executions = (name: string): ExecutionRecord[] =>
      scene.executionsOf(key).filter((one) => one.name.startsWith(name));
    scene.demand(
      'S19',
      executions('sign').length === 0,
      'a module that requires darwin ran on another OS',
    );
    scene.demand(
      'L2',
      executions('train').length === 3 &&
        executions('encode').length === 3 &&
        executions('any').length === 3,
      'modules did not run although a suitable node was available',
    );
    scene.boot(mac);
    scene.demandSuccess(key, 20_000);
    const wrong = [
      ['train', gpu],
      ['encode', encoder],
      ['sign', mac],
    ] as const;
    for (const [name, node] of wrong)
      scene.demand(
        'S19',
        executions(name).every((one) => one.node === node.id),
        `${name} ran on a node that does not meet its requirements`,
      );
    scene.demandAllIsWell(workload);
  },
};
