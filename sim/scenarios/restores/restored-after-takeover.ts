/** The standby has taken over, and the restored leader gives used IDs to new runs before they meet. */
import { chain, pairOf, TWO_NODES } from '../apart.ts';
import { putBack } from '../../faults/restores.ts';
import type { Scenario } from '../scenario.ts';
import { demandReconciled, demandReported, imageAndMoveOn, runOn } from './script.ts';

export const restoredAfterTakeover: Scenario = {
  name: 'restored-after-takeover',
  description:
    'the runs that a restored leader has accepted survive, and earlier runs keep their IDs',
  proof: {
    argument: 'It requires that an ID was given to two runs, and that both are there afterwards.',
  },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const story = imageAndMoveOn(scene, first);
    putBack(scene.cluster, story.image);
    scene.demandTakeover(second);
    const earlierIds = new Set(scene.cluster.checkers.requests.promised.values());
    scene.isolate(first);
    scene.boot(first);
    // Each of these takes the next index of the log, and so meets every ID that was given before.
    const keys = Array.from({ length: 40 }, () => scene.submit(chain(1), { node: first }));
    runOn(scene, first);
    const reused = keys.filter((key) => earlierIds.has(scene.runIdOf(key)!));
    scene.demand('S222', reused.length > 0, 'no ID was given twice');
    demandReconciled(scene, story);
    const report = demandReported(scene, first);
    const { runs, requests } = scene.replica(first).state;
    const newId = runs.get(requests.get(reused[0]!)!.run)!.shortId;
    const change = `${scene.runIdOf(reused[0]!)!.split('-')[0]} is now ${newId}`;
    scene.demand('S222', report.includes(change), `the report lacks "${change}": ${report}`);
  },
};
