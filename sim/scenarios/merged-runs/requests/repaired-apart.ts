/**
 * Failed jobs are rerun with `--skip-repaired` before, during and after a partition. Each request is
 * sent twice, and races with another one for the same job.
 *
 * @invariant S255 With `skipRepaired`, a cell starts no rerun while it knows of another one that has
 *   succeeded or is unfinished, and otherwise starts exactly one.
 */
import type { SimNode } from '../../../sim-node.ts';
import { jobSpec } from '../../../workload/job-spec.ts';
import { expire, merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const repairedApart: Scenario = {
  name: 'repaired-apart',
  description: 'a failed job is repaired once, also after its rerun has expired or was merged',
  proof: { mutants: ['repaired-run-rerun', 'repair-not-recorded'], invariants: ['S255'] },
  scenery: { ...TWO_NODES, slots: 8 },
  play(scene) {
    const pair = pairOf(scene);
    const [first, second] = pair;
    let serial = 0;
    /** Returns the request keys of the reruns that have started. */
    const repair = (node: SimNode, key: string, expected: 0 | 1): string[] => {
      const { process, runtime } = node.incarnation!;
      const started = new Set<string>();
      const [full, failed] = [`repair-${++serial}`, `repair-${++serial}`];
      let answers = 0;
      for (const requestKey of [full, failed, full, failed]) {
        const run = scene.runOf(key, node)!.number;
        const failedOnly = requestKey === failed;
        const request = { run, requestKey, failedOnly, modules: [], skipRepaired: true } as const;
        process.run(() =>
          runtime.rerun(request, (error, answer) => {
            answers += 1;
            if (answer === undefined)
              return scene.demand('S255', error?.code === 'RUN_REPAIRED', String(error));
            started.add(requestKey);
            scene.cluster.checkers.requests.answered(requestKey, answer.runId);
          }),
        );
      }
      scene.until('the answers', () => answers === 4);
      const text = `${key} got ${started.size} reruns instead of ${expected}`;
      scene.demand('S255', started.size === expected, text);
      return [...started];
    };
    const awaitPhase = (node: SimNode, keys: readonly string[], phase: string): void =>
      scene.until(
        `the runs have ${phase}`,
        () => keys.every((key) => scene.runOf(key, node)?.phase === phase),
        120_000,
      );
    const setOutage = (isDown: boolean): void => {
      for (const node of pair) node.failsModule = () => isDown;
    };

    setOutage(true);
    const add = (ms: number): string => scene.submitRun(jobSpec({}, ms), { node: first });
    const quick = [add(500), add(500), add(500), add(500)] as const;
    const [twice, expired, target, both] = quick;
    const slow = add(40_000);
    awaitPhase(first, [...quick, slow], 'failed');
    const failedAgain = repair(first, twice, 1);
    awaitPhase(first, failedAgain, 'failed');
    setOutage(false);
    awaitPhase(first, repair(first, twice, 1), 'succeeded');
    repair(first, failedAgain[0]!, 0);

    partition(scene, second);
    repair(second, twice, 0);
    const [gone] = repair(first, expired, 1) as [string];
    awaitPhase(first, [gone], 'succeeded');
    expire(scene, first, gone);
    repair(first, expired, 0);
    const reruns = [
      ...repair(second, target, 1),
      ...pair.flatMap((node) => repair(node, both, 1)),
      ...repair(first, slow, 1),
    ];

    merge(scene);
    const { leader } = scene;
    const all = [...quick, slow, ...failedAgain];
    for (const key of all) repair(leader, key, 0);
    awaitPhase(leader, reruns, 'succeeded');
    for (const key of all) repair(leader, key, 0);
  },
};
