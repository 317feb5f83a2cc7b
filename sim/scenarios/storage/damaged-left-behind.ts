/**
 * A voter's log is damaged, and the two others continue in new cells while it is down. It keeps its
 * log as long as only one of them is reachable, and joins them once they have merged.
 */
import { chain } from '../apart.ts';
import { flipLog } from '../disks.ts';
import type { Scenario } from '../scenario.ts';

export const damagedLeftBehind: Scenario = {
  name: 'damaged-left-behind',
  description: 'a node with a damaged log joins the cell in which the other voters have continued',
  proof: { mutants: ['damaged-log-has-no-heir'], invariants: ['L4'] },
  scenery: { nodes: 3, takeover: 'two' },
  play(scene) {
    const [first, second, damaged] = scene.three();
    for (let runs = 0; runs < 10; runs += 1) scene.demandSuccess(scene.submit(chain(10)), 5000);
    flipLog(scene, damaged);
    scene.isolate(first);
    scene.demandCell(second);
    scene.boot(damaged);
    const hasLeft = (): boolean => damaged.runtime?.host.damaged === undefined;
    scene.demandNever('S37', 20_000, hasLeft, 'the log was given up for a single voter of three');
    scene.healAll();
    const isMember = (): boolean => damaged.runtime?.phase === 'member';
    scene.demandWithin('L4', 60_000, isMember, 'the damaged node did not rejoin');
    const isKept = [...damaged.disk.syncedImage().keys()].some((name) =>
      name.startsWith('damaged-'),
    );
    scene.demand('S37', isKept, 'the damaged log was deleted');
  },
};
