/** The receiver of a run that streams takes nothing for a minute. */
import type { Scenario } from '../scenario.ts';
import { BatchClient } from './batch-client.ts';
import { complete, KIB } from './play.ts';

export const streamStalled: Scenario = {
  name: 'stream-stalled',
  description: 'a client that saves nothing pauses its batch, however large the disks are',
  proof: { mutants: ['result-window-ignored'], invariants: ['S201'] },
  scenery: { nodes: 1, slots: 2 },
  play(scene) {
    const shape = {
      key: 'batch',
      items: 30,
      inputBytes: KIB,
      resultBytes: 1024 * KIB,
      capacityBytes: Infinity,
    };
    const client = new BatchClient(scene, scene.newLeader(), shape);
    client.isStalled = true;
    const resume = (): void => {
      const { length } = scene.executionsOf(shape.key);
      scene.demand('S201', length <= 17 + 2, `${length} items ran while no result was saved`);
      client.isStalled = false;
    };
    complete(scene, shape.key, client, () => client.saved.size, [[0, () => [60_000, resume]]]);
  },
};
