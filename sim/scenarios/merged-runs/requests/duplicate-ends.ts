/** Four requests are accepted on both sides of a partition, and get further on one of them. */
import { compileCondition } from '../../../../src/pipeline/expressions/condition.ts';
import { ScriptedWorker, workerModules } from '../../../http-workers/scripted-worker.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const duplicateEnds: Scenario = {
  name: 'duplicate-ends',
  description: 'a run continues after its duplicate has failed, but repeats no effect or cleanup',
  proof: { mutants: ['duplicate-repeats-effect'], invariants: ['S106'] },
  scenery: { ...TWO_NODES, slots: 8 },
  play(scene) {
    const [first, second] = pairOf(scene);
    scene.submit(chain(10));
    partition(scene, second);
    const [build, last] = chain(15_000, 10);
    const effect = { ...last!, effectful: true };
    const requests = {
      plain: [build!, last!],
      paid: [build!, { ...effect, name: 'pay' }, { ...last!, needs: [1] }],
      undone: [build!, { ...effect, name: 'undo', condition: compileCondition('always()', {}) }],
      mailed: [build!, ...workerModules(1, { name: 'mail' })],
    };
    first.failsModule = (name) => name === 'm1';
    for (const [key, modules] of Object.entries(requests))
      scene.submit(modules, { node: first, key });
    scene.run(500);
    send(scene, first, { type: 'cancel', run: scene.runOf('undone', first)!.number, reason: '' });
    scene.until(
      'the failures',
      () => ['plain', 'paid'].every((key) => scene.runOf(key, first)?.phase === 'failed'),
      30_000,
    );
    scene.until(
      'the build',
      () => scene.runOf('mailed', first)?.modules[0]!.phase === 'succeeded',
      30_000,
    );
    first.failsModule = () => false;
    for (const [key, modules] of Object.entries(requests))
      scene.submit(modules, { node: second, key });
    const worker = new ScriptedWorker(scene, second, { id: 'mailer', sendsNoFence: true });
    worker.claim(second);
    merge(scene);
    scene.run(10_000);

    for (const module of ['pay', 'undo']) {
      const count = [...scene.cluster.ledger.records()].filter(
        ({ name }) => name === module,
      ).length;
      scene.demand('S106', count === 1, `the effect ${module} ran ${count} times`);
    }
    const { runs, requests: keys } = scene.replica(scene.leader).state;
    scene.demand(
      'S107',
      runs.get(keys.get('plain')!.run)?.phase === 'succeeded',
      'a failure ended its duplicate',
    );
    scene.demand('S92', worker.poll(second) === null, 'a worker got work that it may still report');
  },
};
