/** One side of a partition removes more runs than it can keep tombstones for. */
import { Hasher } from '../../../src/core/lib/hash.ts';
import { RUN_TOMBSTONES_PER_ROW } from '../../../src/records/tables.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const longApart: Scenario = {
  name: 'long-apart',
  description: 'a partition outlasts the tombstones, and the merge pauses a run from before them',
  proof: { mutants: ['stale-run-continues'], invariants: ['S103'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    partition(scene, second);
    const old = scene.submit(chain(200_000), { node: second });
    scene.run(5000);
    // The tombstones of these keys share a row, which fills as 50,000 others would fill the table.
    const keys: string[] = [];
    for (let at = 0; keys.length < RUN_TOMBSTONES_PER_ROW; at++)
      if (new Hasher().text(`key-${at}`).hex().startsWith('00'))
        keys.push(scene.submit(chain(1), { node: first, key: `key-${at}` }));
    const { finished } = scene.replica(first).state;
    scene.until('the runs to finish', () => finished.size === keys.length);
    for (const run of finished.keys()) send(scene, first, { type: 'removeRun', run });
    merge(scene);
    const phase = scene.runOf(old, scene.leader)?.phase;
    scene.demand('S103', phase === 'paused', `a run from before the oldest tombstone is ${phase}`);
  },
};
