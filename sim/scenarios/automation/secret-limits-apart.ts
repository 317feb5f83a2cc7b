/**
 * Secrets are limited to a trigger that a runner has added, and while a run that needs them waits.
 * During a partition, one side sets a limit, and the other changes that secret and its trigger. Another
 * secret is limited on one side, and removed and created again on the other.
 *
 * @invariant S166 A secret keeps its limit, and its triggers keep the secret, through a new value,
 *   a merge and a key rotation.
 */
import { encodeStoredRun } from '../../../src/core/cell/occasions/stored-run.ts';
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { RunSpec } from '../../../src/core/cell/spec/types.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import type { SimNode } from '../../sim-node.ts';
import { demandResealed, rotateKey, setSecret } from '../../workload/secrets.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

/** Returns a run whose second module needs the secret. */
function using(secret: string, delayMs = 10): RunSpec {
  const [wait, use] = chain(delayMs, 10);
  const modules = [wait!, { ...use!, secrets: [secret] }];
  return { name: 'uses', params: {}, env: {}, bundles: {}, modules };
}

function limit(scene: Scene, node: SimNode, key: string, trigger: string): void {
  send(scene, node, { type: 'limitSecret', key, row: '', value: '', triggers: [trigger] });
}

function add(
  scene: Scene,
  node: SimNode,
  name: string,
  spec: RunSpec,
  role: 'admin' | 'runner',
): void {
  const on = { schedule: [], overlap: 'allow', catchUpMs: 0 } as const;
  const isAdmin = role === 'admin';
  const value = encodeValue('triggers', {
    on,
    spec: encodeStoredRun(spec),
    by: role,
    byAdmin: isAdmin,
  });
  send(scene, node, { type: 'trigger', action: 'put', name, row: '', value, isAdmin });
}

export const secretLimitsApart: Scenario = {
  name: 'secret-limits-apart',
  description:
    'a limited secret reaches only the runs of its trigger, also after a merge and a key rotation',
  proof: {
    mutants: ['runner-trigger-trusted', 'claimed-trigger-trusted', 'merge-loosens-secret-limit'],
    invariants: ['S165', 'S166'],
  },
  scenery: { ...TWO_NODES, capabilities: { tools: ownTools } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const client = new TriggerClient();
    let serial = 0;
    const succeeds = (trigger: string): boolean => {
      const { runs } = scene.replica(scene.leader).state;
      const known = new Set(runs.keys());
      client.fire(scene.leader, trigger, 'manual', String(++serial));
      scene.run(2000);
      return [...runs.values()].some((run) => !known.has(run.number) && run.phase === 'succeeded');
    };
    for (const name of ['A', 'B', 'C']) send(scene, first, setSecret(first, name, ++serial));
    add(scene, first, 'deploy', using('A'), 'runner');
    add(scene, first, 'report', using('B'), 'admin');
    scene.submitRun(using('A', 1000));
    scene.run(300);
    limit(scene, first, 'A', 'deploy');
    scene.demand('S165', !succeeds('deploy'), 'the trigger of a runner got the secret');

    add(scene, first, 'deploy', using('A'), 'admin');
    add(scene, first, 'deploy', using('A', 20), 'runner');
    scene.demand('S166', succeeds('deploy'), 'the trigger of an admin did not get its secret');
    const { trigger, occasion } = [...scene.replica(first).state.runs.values()].at(-1)!.spec;
    scene.submitRun({ ...using('A'), trigger: trigger!, occasion: occasion! });

    // The side without the limit makes more writes, so its versions win the merge.
    partition(scene, second);
    limit(scene, first, 'B', 'report');
    for (const delayMs of [20, 30]) {
      send(scene, second, setSecret(second, 'B', ++serial));
      add(scene, second, 'report', using('B', delayMs), 'runner');
    }
    limit(scene, first, 'C', 'report');
    send(scene, second, { type: 'delete', table: 'secrets', key: 'C', row: '' });
    send(scene, second, setSecret(second, 'C', ++serial));
    merge(scene);
    rotateKey(scene.cluster, 'key1');
    demandResealed(scene.cluster);
    scene.demand('S165', !succeeds('report'), 'the edit of a runner got the secret after a merge');

    send(scene, scene.leader, setSecret(scene.leader, 'B', ++serial));
    for (const secret of ['A', 'B', 'C']) {
      const key = scene.submitRun(using(secret));
      scene.run(1000);
      scene.demand('S166', scene.runOf(key) === undefined, `${secret} has lost its limit`);
    }
    add(scene, scene.leader, 'report', using('B'), 'admin');
    scene.demand('S166', succeeds('deploy') && succeeds('report'), 'a trigger lost its secret');
    add(scene, scene.leader, 'report', using('C'), 'admin');
    scene.demand('S166', succeeds('report'), 'the trigger did not get the recreated secret');
  },
};
