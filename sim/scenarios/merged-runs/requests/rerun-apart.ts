/** Two releases fail on a laptop, whose user reruns them. The server still has both originals. */
import { modulesOf } from '../../../workload/modules.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const rerunApart: Scenario = {
  name: 'rerun-apart',
  description: 'after a merge, a failed run and its rerun do not both run an effect',
  proof: { mutants: ['rerun-not-recorded'], invariants: ['S43'] },
  scenery: { ...TWO_NODES, slots: 8 },
  play(scene) {
    const [server, laptop] = pairOf(scene);
    laptop.failsModule = (name) => name === 'm1';
    send(scene, server, { type: 'drain', node: laptop.id, on: true });
    const deploy = modulesOf(
      1,
      { kind: 'ok', durationMs: 10 },
      { name: 'deploy', needs: [1], effectful: true },
    );
    // The server deploys the first during the partition, and is still building the second.
    const keys = [10, 45_000].map((ms) =>
      scene.submit(
        [...chain(2000, ms), ...deploy].map((one) => ({ ...one, timeoutMs: 0 })),
        { node: server },
      ),
    );
    partition(scene, laptop);
    send(scene, laptop, { type: 'drain', node: laptop.id, on: false });
    scene.until(
      'the failures',
      () => keys.every((key) => scene.runOf(key, laptop)?.phase === 'failed'),
      30_000,
    );
    send(scene, laptop, { type: 'drain', node: laptop.id, on: true });
    const { process, runtime } = laptop.incarnation!;
    for (const key of keys) {
      const requestKey = `${key}-again`;
      const run = scene.runOf(key, laptop)!.number;
      process.run(() =>
        runtime.rerun({ run, requestKey, failedOnly: true, modules: [] }, (_error, answer) => {
          if (answer !== undefined)
            scene.cluster.checkers.requests.answered(requestKey, answer.runId);
        }),
      );
    }
    scene.run(500);
    merge(scene);
    const all = keys.flatMap((key) => [key, `${key}-again`]);
    const phases = (): string => all.map((key) => scene.runOf(key)?.phase).join();
    scene.demandWithin(
      'S43',
      70_000,
      () => phases() === 'succeeded,paused,failed,succeeded',
      () => `the runs and their reruns are ${phases()}`,
    );
    send(scene, server, { type: 'cancel', run: scene.runOf(all[1]!, server)!.number, reason: '' });
  },
};
