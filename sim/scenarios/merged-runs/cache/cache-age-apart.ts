/**
 * Both sides of a partition set `cache-age`, and one of them caches a result. The longer age must
 * apply after the merge, to the result and to its artifact, and then both must expire.
 */
import { clusterRetention } from '../../../../src/core/cell/retention/settings.ts';
import { encodeValue } from '../../../../src/core/cell/tables/values.ts';
import { RUN_AGE_MIN_MS } from '../../../../src/records/limits.ts';
import { RETENTION_KEY } from '../../../../src/records/retention.ts';
import { modulesOf } from '../../../workload/modules.ts';
import type { SimNode } from '../../../sim-node.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

const SHORT_MS = RUN_AGE_MIN_MS;
const EXTRA_MS = 120_000;
const LONG_MS = SHORT_MS + EXTRA_MS;

export const cacheAgeApart: Scenario = {
  name: 'cache-age-apart',
  description:
    'cached results and their files last for `cache-age` through a merge, resends and a restart',
  proof: { mutants: ['cached-files-expire'], invariants: ['S131'] },
  scenery: {
    ...TWO_NODES,
    blobRetentionMs: 10_000,
    storage: { blobSweepMs: 5000, blobRecentMs: 1000 },
  },
  play(scene) {
    const [first, second] = pairOf(scene);
    const setAge = (node: SimNode, cacheAgeMs: number): void => {
      const row = { table: 'retention', key: RETENTION_KEY, row: '' };
      const value = encodeValue('retention', { cacheAgeMs });
      send(scene, node, { type: 'put', ...row, value, write: `age ${cacheAgeMs}` });
    };
    partition(scene, second);
    setAge(first, SHORT_MS);
    setAge(second, LONG_MS);
    const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
    const modules = modulesOf(1, { kind: 'ok', durationMs: 10 }, { files, cache: true });
    const key = scene.submit(modules, { node: first });
    scene.run(5000);
    const { cid } = scene.runOf(key, first)!.modules[0]!.outcome!.files!['o']!;
    const demandCounts = (expected: string, when: string): void => {
      const { state } = scene.replica(scene.leader);
      const copies = scene.cluster.up().filter(({ blobs }) => blobs.whole.has(cid)).length;
      const expiries = state.tables.expiredResults.rows.size;
      const found = `${state.cache.size} cached, ${expiries} expired, ${copies} copies`;
      scene.demand('S131', found === expected, `${when}: ${found}`);
      scene.demand('S131', clusterRetention(state).cacheAgeMs === LONG_MS, `${when}: wrong age`);
    };

    merge(scene);
    setAge(first, SHORT_MS);
    scene.blackout();
    scene.bootAll();
    scene.run(SHORT_MS + EXTRA_MS / 4);
    demandCounts('1 cached, 0 expired, 2 copies', 'after the shorter age');

    scene.run(2 * EXTRA_MS);
    demandCounts('0 cached, 1 expired, 0 copies', 'after the longer age');
  },
};
