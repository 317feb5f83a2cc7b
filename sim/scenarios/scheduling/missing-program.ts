/** One node lacks the program of `skein exec`, before and during a partition. */
import { absenceTool } from '../../../src/core/cell/spec/builtin-tools.ts';
import { anyRequires } from '../../../src/core/cell/spec/matching.ts';
import type { ToolFinder } from '../../../src/ports/tools.ts';
import { modulesOf } from '../../workload/modules.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const missingProgram: Scenario = {
  name: 'missing-program',
  description: 'modules avoid a node that lacks their program, until it is installed there',
  proof: { argument: 'Without `programsStep`, the first claims run on the node that lacks it.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const absences = new Map([[absenceTool('flac'), '']]);
    const { process, runtime } = second.incarnation!;
    const toolFinder: ToolFinder = { find: (_tools, done) => process.defer(() => done(absences)) };
    Object.assign(runtime.context.ports, { toolFinder });
    const requires = { ...anyRequires, programs: ['flac'] };
    const modules = modulesOf(24, { kind: 'ok', durationMs: 3000 }, { requires });
    const spec = { name: 'exec', params: {}, env: {}, bundles: {}, modules };
    const submitTwice = (): string =>
      scene.submitRun(spec, { node: second, key: scene.submitRun(spec, { node: second }) });
    const demandAvoided = (key: string): void => {
      scene.demandSuccess(key, 120_000);
      const isAvoided = scene
        .executionsOf(key)
        .every(({ node, attempt }) => node === first.id && attempt === 1);
      scene.demand('S19', isAvoided, 'a module ran without its program, or lost an attempt');
    };
    demandAvoided(submitTwice());

    // The side without the program waits for the merge, and claims nothing meanwhile.
    partition(scene, second);
    const apart = submitTwice();
    scene.run(5000);
    const isUnclaimed = scene.runOf(apart, second)!.modules.every(({ fence }) => fence === 0);
    scene.demand('S19', isUnclaimed, 'a node got a claim after it had advertised the absence');
    merge(scene);
    demandAvoided(apart);

    absences.clear();
    const wanted = [{ name: absenceTool('flac'), withVersion: false }];
    process.run(() => runtime.toolSearches.ask([second.id], wanted, () => undefined));
    scene.run(100);
    const isCurrent = !(absenceTool('flac') in runtime.context.capabilities.tools);
    scene.demand('S19', isCurrent, 'a search did not update what the node advertises');
    const installed = submitTwice();
    scene.demandSuccess(installed, 120_000);
    const isUsed = scene.executionsOf(installed).some(({ node }) => node === second.id);
    scene.demand('S19', isUsed, 'the node is still avoided after the program was installed');
  },
};
