/**
 * Every node gets a burst of jobs while all CPUs are slow, as on small virtual servers, and then the
 * leader dies. Without admission, real clusters failed half of such calls and killed healthy modules.
 */
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { SimNode } from '../../sim-node.ts';
import { JobClient, taskRun } from '../../workload/job-client.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { demandUninterrupted, fillWithEffects } from './script.ts';

const JOBS_PER_NODE = 300;
/** The cluster can then store about 25 jobs a second, so some must wait until they are refused. */
const ENTRY_MS = 20;
/** The first commits are slow, because no node knows yet that the CPUs are. */
const ADAPT_MS = 8000;
const ANSWER_MS_MAX = 4000;
/** An election may repeat only the requests that were in flight. */
const REPEATED_MAX = 64;

export const burstOnSlowCpus: Scenario = {
  name: 'burst-on-slow-cpus',
  description: 'a burst of jobs on slow CPUs only waits, and delays no other work',
  proof: { mutants: ['starts-unlimited'], invariants: ['L9'] },
  scenery: {
    nodes: 3,
    slots: 1,
    capabilities: { tools: ownTools },
    // Virtual time stands still within a turn, so small slices stand in for its time limit.
    storage: { stepsPerSlice: 50 },
  },
  play(scene) {
    const { cluster } = scene;
    const [leader, second, third] = scene.three();
    const client = new JobClient(cluster);
    for (const name of ['mail', 'charge'])
      client.deploy(leader, taskRun(name, { kind: 'ok', durationMs: 10 }));
    const effects = fillWithEffects(scene, 600_000);
    const entries = countJobEntries(scene, second);

    for (const node of cluster.nodes) cluster.slowCpu(node, ENTRY_MS);
    cluster.checkers.stability.demand('L10', 'the nodes are only busy', cluster.nodes);
    const burst = { accepted: 0, refusals: 0 };
    const startJob = (node: SimNode): void => {
      const job = client.newJob(node, 'mail')!;
      const send = (): void =>
        client.start(node, job, (reply, error) => {
          if (reply?.type === 'run') burst.accepted++;
          else if (error?.data['retryable'] === true) {
            burst.refusals++;
            cluster.kernel.after(250, undefined, send);
          } else cluster.report('L9', `a job of the burst failed: ${error?.message}`);
        });
      send();
    };
    for (const node of [second, third])
      for (let count = 0; count < JOBS_PER_NODE; count++) startJob(node);
    scene.run(ADAPT_MS);

    let isAccepted = false;
    client.start(second, client.newJob(second, 'charge')!, (reply) => {
      isAccepted = reply?.type === 'run';
    });
    client.setPaused(third, 'mail', true);
    const isPaused = (): boolean => scene.replica(leader).state.tables.taskPauses.rows.has('mail');
    scene.demandWithin(
      'L9',
      ANSWER_MS_MAX,
      () => isAccepted && isPaused(),
      () => `${isAccepted ? 'a pause' : 'the job of another task'} waits behind the burst`,
    );
    scene.until('a job is refused', () => burst.refusals > 0, 30_000, 100);
    demandUninterrupted(scene, effects, 'the burst');

    cluster.checkers.stability.release();
    scene.crash(leader, 'process');
    const total = 2 * JOBS_PER_NODE;
    scene.demandWithin('L9', 120_000, () => burst.accepted === total, 'the burst has not ended');
    scene.run(1000);
    scene.demand(
      'L9',
      entries() <= total + REPEATED_MAX,
      `${total} jobs have made ${entries()} log entries`,
    );
  },
};

function countJobEntries(scene: Scene, member: SimNode): () => number {
  let count = 0;
  scene.cluster.checkers.watch({
    applied: ({ node, command }) => {
      if (node.id === member.id && command?.type === 'fire') count++;
    },
  });
  return () => count;
}
