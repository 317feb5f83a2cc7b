/**
 * A secret of a cached module changes, the key is rotated twice during a partition, and one side
 * removes a secret. In the end, only the node that does not lead can open the old ciphertexts.
 *
 * @invariant L22 After healing, every secret is sealed with the current key.
 */
import { modulesOf } from '../../workload/modules.ts';
import { demandResealed, removeSecret, rotateKey, setSecret } from '../../workload/secrets.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const secretsApart: Scenario = {
  name: 'secrets-apart',
  description: 'secrets survive key rotations and a merge, and a removed one stays removed',
  proof: {
    mutants: [
      'secrets-not-given',
      'missing-secret-accepted',
      'tombstones-dropped',
      'removed-secret-returns',
      'reseal-counts-as-write',
      'cache-ignores-secrets',
      'only-leader-reseals',
    ],
    invariants: ['S65', 'S66', 'S67', 'S68', 'S69', 'L22'],
  },
  scenery: TWO_NODES,
  play(scene) {
    const { cluster } = scene;
    const [first, second] = pairOf(scene);
    const [cached] = modulesOf(1, { kind: 'ok', durationMs: 500 }, { cache: true });
    const submit = (name: string): string => scene.submit([{ ...cached!, secrets: [name] }]);
    scene.run(1000);
    send(scene, first, setSecret(first, 'A', 1));
    send(scene, first, setSecret(first, 'B', 2));
    submit('MISSING');

    // The value changes while the module runs, so the result belongs to the old one.
    const early = submit('A');
    scene.run(200);
    send(scene, first, setSecret(first, 'A', 3));
    scene.demandSuccess(early, 5000);
    scene.demandSuccess(submit('A'), 5000);

    partition(scene, second);
    send(scene, first, removeSecret('B', 4));
    rotateKey(cluster, 'key1');
    scene.run(3000);
    rotateKey(cluster, 'key2');
    merge(scene);
    cluster.checkers.secrets.finish(scene.replica(scene.leader).state);

    rotateKey(cluster, 'key3', scene.leader);
    demandResealed(cluster);
    const again = submit('A');
    scene.demandSuccess(again, 5000);
    scene.demand('S69', scene.executionsOf(again).length === 0, 'resealing caused a cache miss');
  },
};
