/**
 * Parents start a job each, and fail. Their repairs are asked for twice, and run through a failover and
 * on both sides of a partition.
 *
 * @invariant S275 A repair has the idempotency key of the run that it continues, and a full rerun has
 *   another one.
 *   A failed run remembers the jobs that it has started, and no repair starts them again.
 *   `--failed` starts nothing while a repair is unfinished or has succeeded.
 */
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import type { SimNode } from '../../sim-node.ts';
import { modulesOf } from '../../workload/modules.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { chain, merge } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';
import { startedJob } from '../../../src/core/cell/state/requests/started-jobs.ts';

const PARENT_MS = 3000;
const child: RunSpec = { name: 'child', params: {}, env: {}, bundles: {}, modules: chain(50) };
const parent: RunSpec = {
  ...child,
  name: 'parent',
  modules: modulesOf(1, { kind: 'ok', durationMs: PARENT_MS }),
};

/** Sends two requests to rerun a run, and returns the request keys of those that have started one. */
function askTwice(
  scene: Scene,
  node: SimNode,
  key: string,
  as: string,
  failedOnly = true,
): string[] {
  const { process, runtime } = node.incarnation!;
  const started: string[] = [];
  let answers = 0;
  for (const requestKey of [`${as} 1`, `${as} 2`]) {
    const request = { run: scene.runOf(key, node)!.number, requestKey, failedOnly, modules: [] };
    process.run(() =>
      runtime.rerun(request, (error, answer) => {
        answers += 1;
        if (answer === undefined)
          return scene.demand('S275', error?.code === 'RUN_REPAIRED', String(error));
        started.push(requestKey);
        scene.cluster.checkers.requests.answered(requestKey, answer.runId);
      }),
    );
  }
  scene.until('the answers', () => answers === 2);
  return started;
}

export const continuedRepairs: Scenario = {
  name: 'continued-repairs',
  description: 'a repair keeps the idempotency key and the started jobs, and starts only once',
  proof: {
    mutants: ['repair-gets-new-key', 'started-job-forgotten', 'repaired-run-rerun'],
    invariants: ['S275'],
  },
  scenery: { nodes: 3, takeover: 'always', slots: 4 },
  play(scene) {
    const { nodes, ledger } = scene.cluster;
    const first = scene.newLeader();
    new TriggerClient().put(first, 'child', { overlap: 'allow' }, child);
    scene.run(500);
    const parentKeys = new Set<string>();
    let isDown = true;
    ledger.watchers.push({
      opened(record, { runName, runId, idempotencyKey }) {
        if (runName !== 'parent') return;
        parentKeys.add(idempotencyKey);
        const node = nodes.find(({ id }) => id === record.node)!;
        node.incarnation!.process.setTimer(100, () =>
          new TriggerClient().fire(node, 'child', 'manual', idempotencyKey, undefined, runId),
        );
      },
      closed: () => undefined,
    });
    const setOutage = (): void => {
      for (const node of nodes) node.failsModule = () => isDown;
    };
    const awaitPhase = (node: SimNode, keys: readonly string[], phase: string): void =>
      scene.until(
        `the runs have ${phase}`,
        () => keys.every((key) => scene.runOf(key, node)?.phase === phase),
        120_000,
      );
    const repair = (node: SimNode, key: string, as: string, expected: 0 | 1): string[] => {
      const started = askTwice(scene, node, key, as);
      const text = `${key} got ${started.length} repairs instead of ${expected}`;
      scene.demand('S275', started.length === expected, text);
      return started;
    };
    const demandRemembered = (node: SimNode, keys: readonly string[]): void => {
      const { state } = scene.replica(node);
      const jobs = [...state.runs.values()].filter(({ spec }) => spec.name === 'child');
      for (const key of keys) {
        const run = scene.runOf(key, node)!;
        const known = jobs.filter((job) => startedJob(state, run, job.requestKey) !== undefined);
        scene.demand('S275', known.length === 1, `${key} remembers ${known.length} jobs`);
      }
    };

    setOutage();
    const parents = [0, 1].map(() => scene.submitRun(parent, { node: first }));
    const [failover, apart] = parents as [string, string];
    awaitPhase(first, parents, 'failed');
    const failedAgain = repair(first, failover, 'early', 1);
    awaitPhase(first, failedAgain, 'failed');
    demandRemembered(first, [...parents, ...failedAgain]);

    isDown = false;
    const interrupted = repair(first, failover, 'interrupted', 1);
    scene.pause(PARENT_MS);
    scene.crash(first);
    const second = scene.newLeader(scene.others(first));
    scene.boot(first);
    repair(second, failover, 'unfinished', 0);
    awaitPhase(second, interrupted, 'succeeded');
    repair(second, failedAgain[0]!, 'succeeded', 0);

    const minority = scene.others(second).find((node) => node !== first)!;
    scene.isolate(minority);
    scene.demandTakeover(minority);
    demandRemembered(minority, [apart]);
    const both = [...repair(second, apart, 'here', 1), ...repair(minority, apart, 'there', 1)];
    merge(scene);
    const { leader } = scene;
    awaitPhase(leader, both, 'succeeded');
    repair(leader, apart, 'merged', 0);
    scene.demand('S275', parentKeys.size === 2, `2 parents had ${parentKeys.size} keys`);
    const jobs = [...scene.replica(leader).state.runs.values()].filter(
      ({ spec }) => spec.name === 'child',
    );
    scene.demand('S275', jobs.length === 2, `2 parents have started ${jobs.length} jobs`);

    awaitPhase(leader, askTwice(scene, leader, apart, 'full', false), 'succeeded');
    scene.demand('S275', parentKeys.size === 4, 'a full rerun has kept its key');
  },
};
