/**
 * Work that is handed to a poll whose client has gone must not lie idle until it times out, as in
 * camunda/camunda#2979 and temporalio/temporal#1058.
 */
import { ScriptedWorker, workerModules } from '../../http-workers/scripted-worker.ts';
import type { Scenario } from '../scenario.ts';

export const workerPollClosed: Scenario = {
  name: 'worker-poll-closed',
  description:
    'a closed poll gets no work, an undelivered claim is requeued, and a repeated poll gets the same claim',
  proof: { mutants: ['poll-key-ignored'], invariants: ['S97'] },
  scenery: { nodes: 3 },
  play(scene) {
    const [leader, second, third] = scene.three();
    const gone = new ScriptedWorker(scene, second, { id: 'gone' });
    const worker = new ScriptedWorker(scene, third, { id: 'worker', slots: 2 });

    const closed = gone.client.poll(second, { waitMs: 20_000 }, () =>
      scene.cluster.report('S97', 'a closed poll got a reply'),
    );
    scene.run(100);
    closed.abandon();
    scene.run(100);
    const key = scene.submit(workerModules(3));
    const modules = (): string[] => scene.runOf(key)!.modules.map(({ phase }) => phase);
    scene.run(100);
    scene.demand('S97', !modules().includes('claimed'), 'a closed poll got a claim');

    const unwritten = gone.client.poll(second, { waitMs: 1000 }, () => undefined);
    scene.until('a claim', () => modules().includes('claimed'));
    scene.pause(5);
    unwritten.abandon();
    const isRequeued = (): boolean => !modules().includes('claimed');
    scene.demandWithin('S97', 500, isRequeued, 'an undelivered claim was not requeued');
    const isCounted = scene
      .runOf(key)!
      .modules.some(({ losses, failures }) => losses + failures > 0);
    scene.demand('S97', !isCounted, 'an undelivered claim was counted against its module');

    const first = worker.claim(second, 'repeated');
    const again = worker.claim(third, 'repeated');
    scene.crash(leader);
    const later = worker.claim(scene.newLeader(), 'repeated');
    const isSame = first.id === again.id && first.id === later.id;
    scene.demand('S97', isSame, 'a repeated poll got another claim');

    const others = [worker.claim(second)];
    scene.demand('S96', worker.poll(third) === null, 'a worker got more claims than it has slots');
    others.push(gone.claim(third));
    for (const claim of [first, ...others]) {
      const holder = claim.worker === 'gone' ? gone : worker;
      holder.demandReply(third, holder.client.finish(claim, true), 'succeeded');
    }
    scene.demandSuccess(key, 1000);
  },
};
