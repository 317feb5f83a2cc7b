/**
 * The leader dies after committing a submit but before replying, and the client retries on another
 * node. Elsewhere such requests were lost, duplicated or given the wrong reply (redisraft#52;
 * chapter 6 of the Raft thesis). Here the request key finds the first run, and the replies must be
 * linearizable (S23).
 */
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { checkHistory } from '../../history/check-history.ts';
import { Recorder } from '../../history/recorder.ts';
import { SimClient, type KnownRun } from '../../history/sim-client.ts';
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const retryElsewhere: Scenario = {
  name: 'retry-elsewhere',
  description:
    'the leader dies between the commit and the reply; the client retries on another node',
  proof: { mutants: ['dedupe-off'], invariants: ['S21', 'S23'] },
  scenery: { nodes: 5, network: { delayMinMs: 5 } },
  play(scene) {
    const workload = scene.clients();
    const recorder = new Recorder({ now: () => scene.cluster.kernel.now });
    const client = new SimClient(recorder, 'client');
    const spec: RunSpec = {
      name: 'once',
      params: {},
      env: {},
      modules: modulesOf(2, { kind: 'ok', durationMs: 2000 }),
      bundles: {},
    };
    const known: KnownRun[] = [];
    for (let round = 0; round < 3; round += 1) {
      const leader = scene.newLeader();
      const [near, far] = scene.others(leader) as [SimNode, SimNode];
      const key = `once-${round}`;
      let told: KnownRun | undefined;
      const ask = (node: SimNode): void => {
        client.submit(node, spec, key, (_error, value) => void (told ??= value));
      };
      ask(near);
      const recorded = (): boolean =>
        [...scene.replica(leader).state.runs.values()].some(({ requestKey }) => requestKey === key);
      scene.until('the submit to be committed', recorded, 5000, 0.02);
      scene.demand(
        'S8',
        told === undefined,
        'scenario setup failed: the client already has its reply',
      );
      scene.crash(leader);
      ask(far);
      scene.demandWithin(
        'L9',
        5000,
        () => told !== undefined,
        `the retry of request ${key} was not answered`,
      );
      known.push(told!);
      client.cancel(far, told!, () => undefined);
      client.read(near, told!, 'strong');
      scene.run(500);
      scene.boot(leader);
      scene.run(1500);
      const runs = [...scene.replica(scene.newLeader()).state.runs.values()].filter(
        ({ requestKey }) => requestKey === key,
      );
      scene.demand(
        'S21',
        runs.length === 1 && runs[0]!.runId === told!.runId,
        () => `request ${key} created ${runs.length} runs; expected exactly the acknowledged one`,
      );
    }
    for (const run of known) client.read(scene.newLeader(), run, 'strong');
    scene.run(100);
    const { verdict, problems } = checkHistory(recorder.events);
    scene.demand('S23', verdict === 'ok', () => problems.join('; '));
    scene.demandAllIsWell(workload);
  },
};
