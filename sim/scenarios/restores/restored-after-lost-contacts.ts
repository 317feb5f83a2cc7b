/** So many terms have begun since the image that the standby remembers none of the image's. */
import { TERMS_KEPT_MAX } from '../../../src/core/cell/state/lineage/term-history.ts';
import { putBack, takeImage } from '../../faults/restores.ts';
import type { Scene } from '../scene.ts';
import { pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandBothHistories, runSeveral } from './memory-snapshot.ts';

const LOST_CONTACTS = 2000;

export const restoredAfterLostContacts: Scenario = {
  name: 'restored-after-lost-contacts',
  description: 'an image from before 2,000 lost contacts is noticed, and no run is lost',
  proof: { argument: 'It requires a full history of terms, and then the runs of both branches.' },
  scenery: TWO_NODES,
  play: (scene) => restoreAfterLostContacts(scene, false),
};

/** @param takesOver Whether the standby takes over before the nodes meet. */
export function restoreAfterLostContacts(scene: Scene, takesOver: boolean): void {
  const [first, second] = pairOf(scene);
  runSeveral(scene, first, 'common', 2);
  const image = takeImage(first);
  runSeveral(scene, first, 'forgotten', 3);
  const { raft, state } = scene.replica(first);
  for (let count = 0; count < LOST_CONTACTS; count += 1) {
    const { term } = raft;
    scene.cluster.pauseNode(second);
    scene.until('the leader has a new term', () => raft.term > term, 30_000, 50);
    scene.cluster.resumeNode(second);
    scene.run(300);
  }
  const { starts } = state.lineage.terms.at(-1)!;
  scene.demand('S221', starts.length === TERMS_KEPT_MAX, `${starts.length} terms are remembered`);
  if (!takesOver) scene.crash(second, 'power');
  putBack(scene.cluster, image);
  scene.isolate(first);
  scene.boot(first);
  runSeveral(scene, first, 'since', 4);
  if (takesOver) scene.demandTakeover(second);
  demandBothHistories(scene, first, { common: 2, forgotten: 3, since: 4 });
}
