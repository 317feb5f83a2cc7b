/** The story in which both sides of a partition work on their backlogs. */
import type { SimNode } from '../../sim-node.ts';
import { merge } from '../apart.ts';
import type { Scene } from '../scene.ts';
import { Tasks } from './script.ts';

const NAMES = ['shared', 'dropped-here', 'dropped-there', 'own'];

/** @param split Makes `second` lead a cell of its own. */
export function playBothSides(
  scene: Scene,
  [first, second]: readonly [SimNode, SimNode],
  split: () => void,
): void {
  const tasks = new Tasks(scene, ...NAMES);
  const shared = tasks.start(first, 'shared', 8);
  const dropped = ['dropped-here', 'dropped-there'].flatMap((name) =>
    tasks.start(first, name, 5, { delayMs: 70_000 }),
  );
  const older = tasks.start(first, 'own', 1, { delayMs: 70_000, debounce: 'digest' });
  tasks.demandStored(first, 16);
  split();

  tasks.cancelWaiting(first, 'dropped-here');
  tasks.cancelWaiting(second, 'dropped-there');
  // A pause turns the other side's copy of a cancelled job into a run.
  tasks.client.pauseJob(second, dropped[0]!.runId);
  tasks.client.pauseJob(first, dropped[5]!.runId);
  const own = [first, second].flatMap((node) => tasks.start(node, 'own', 5));
  const newer = tasks.start(second, 'own', 1, { delayMs: 70_000, debounce: 'digest' });
  const [twice] = tasks.start(first, 'own', 1);
  tasks.send(second, twice!.request);
  // The side that had the leader runs the shared jobs, and the other must not repeat them.
  tasks.setPaused(first, false, 'shared');
  scene.run(600);

  merge(scene);
  const leader = scene.newLeader();
  tasks.demandSameIds(leader, [...shared, ...own]);
  tasks.setPaused(leader, false, ...NAMES);
  for (const { runId } of dropped) tasks.client.pauseJob(leader, runId, false);
  tasks.demandDrained();
  tasks.demandRuns([...shared, ...own, ...newer, twice!], 1);
  tasks.demandRuns([...dropped, ...older], 0);
}
