/**
 * One of three nodes is cut off twice. The first time nobody writes to it, so it rejoins through
 * Raft. The second time it founds a cell for a run, and reports nothing but its own isolation.
 */
import { urlOf } from '../../checkers/automation/notifications.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { chain, send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandOneCell } from '../two-clusters.ts';

export const minorityWaits: Scenario = {
  name: 'minority-waits',
  description: 'a cut-off node founds a cell only for a write, and reports only its own isolation',
  proof: {
    mutants: ['minority-founds-at-once', 'write-founds-no-cell', 'minority-reports-others'],
    invariants: ['L5', 'L9', 'L24'],
  },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [leader, , laptop] = scene.three();
    const runtime = laptop.runtime!;
    const { cell } = runtime;
    send(scene, leader, addReceiver(leader, 'ops', ['offline', 'stalled']));
    const earlier = scene.submit(chain(3000));
    scene.run(500);
    const hasEnded = scene.follow(earlier, laptop);
    scene.isolate(laptop);
    scene.demandNever('L5', 20_000, () => runtime.cell !== cell, 'a cell was founded for nobody');
    scene.demand('L9', runtime.isCutOff, 'the node does not serve its clients');
    scene.healAll();
    const isBack = (): boolean => runtime.host.hasLiveLeader() && runtime.cell === cell;
    scene.demandWithin('L5', 30_000, isBack, 'the node did not rejoin through Raft');
    scene.demandWithin('L9', 10_000, hasEnded, 'a subscriber missed the end of a run');

    scene.run(2000);
    scene.isolate(laptop);
    scene.until('the node to be cut off', () => runtime.isCutOff, 20_000, 10);
    const key = scene.submit(chain(10), { node: laptop });
    const hasRun = (): boolean => scene.runOf(key, laptop)?.phase === 'succeeded';
    scene.demandWithin('L9', 10_000, hasRun, 'the cut-off node did not run a new pipeline');
    scene.run(90_000);
    const reports = scene.cluster.receivers
      .accepted(urlOf('ops'))
      .map(({ event, node }) => `${event} ${node}`)
      .toSorted()
      .join(', ');
    const expected = `offline ${laptop.name}, stalled ${laptop.name}`;
    scene.demand('L24', reports === expected, `the notifications were: ${reports}`);
    scene.healAll();
    demandOneCell(scene);
  },
};
