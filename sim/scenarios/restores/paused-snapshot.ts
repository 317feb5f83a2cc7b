/**
 * The story of a snapshot with memory that is taken while the standby is off. Neither branch begins
 * a new term at the snapshot, so their last common term has different entries on each.
 */
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { chain, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scene } from '../scene.ts';
import { demandBothHistories, revertWithMemory, runSeveral } from './memory-snapshot.ts';

const FORGOTTEN_RUNS = 3;
const SNAPSHOT_AGE_MS = 30_000;

/** Each of these runs has an effect of the same name, and is paused in the snapshot. */
const PAUSED_KEYS = ['resumed', 'cancelled', 'repeated'];

/** The standby's successor yields too, so only their ages decide which is the merge target. */
export const YIELDING_PAIR = { ...TWO_NODES, takeover: 'never' } as const;

interface Variation {
  /** How many runs the reverted leader accepts. Their entries may outnumber the forgotten ones. */
  readonly runsSince: number;
  readonly restarts: boolean;
}

/** Plays the story up to the end of the merge, and returns the reverted node. */
export function playPausedSnapshot(scene: Scene, { runsSince, restarts }: Variation): SimNode {
  const first = revertWithMemory(scene, {
    scenery: YIELDING_PAIR,
    before: pauseRunsAlone,
    forgotten(future, node) {
      future.run(SNAPSHOT_AGE_MS / 2);
      finishPaused(future, node, 'resumed');
      finishPaused(future, node, 'repeated');
      send(future, node, { type: 'cancel', run: future.runOf('cancelled')!.number, reason: '' });
      runSeveral(future, node, 'forgotten', FORGOTTEN_RUNS);
      future.bootAll();
      future.run(10_000);
    },
    othersStop: 'power',
  });
  // The wall clocks are set right, while the log's time stays that of the snapshot.
  for (const node of scene.cluster.nodes) scene.cluster.setWallClock(node, SNAPSHOT_AGE_MS);
  const earlierIds = PAUSED_KEYS.map((key) => scene.runOf(key)!.runId);
  runSeveral(scene, first, 'since', runsSince);
  finishPaused(scene, first, 'repeated');
  const laterIds = Array.from({ length: runsSince }, (_, at) => scene.runOf(`since-${at}`)!.runId);
  if (restarts) {
    scene.run(1500);
    scene.crash(first);
    scene.boot(first);
    scene.demandCell(first);
  }
  const report = demandBothHistories(scene, first, { forgotten: FORGOTTEN_RUNS, since: runsSince });

  const phases = PAUSED_KEYS.map((key) => scene.runOf(key)?.phase).join();
  scene.demand('S221', phases === 'succeeded,cancelled,succeeded', `the runs are ${phases}`);
  // The only execution in this simulation is that of the module before the effect.
  const executions = scene.executionsOf('resumed').length;
  scene.demand('S221', executions === 1, 'an effect that the standby knew of ran again');
  for (const [at, key] of PAUSED_KEYS.entries())
    scene.demand('S222', scene.runOf(key)?.runId === earlierIds[at], `${key} has a new ID`);
  const { state } = scene.replica(scene.leader);
  for (const [at, runId] of laterIds.entries()) {
    const key = findRun(state, runId)?.requestKey ?? 'no run';
    const isRight = key === `since-${at}` || (key.startsWith('forgotten') && /is now/.test(report));
    scene.demand(
      'S222',
      isRight,
      `the ID of since-${at} names ${key}, and the report is: ${report}`,
    );
  }
  const expected = new RegExp(
    `^this node came back .* both sides: repeated of run \\w+; .* ${runsSince} runs that it had`,
  );
  scene.demand('S221', expected.test(report), `the report is: ${report}`);
  return first;
}

function pauseRunsAlone(scene: Scene): SimNode {
  const [leader, standby] = pairOf(scene);
  scene.run(1500);
  scene.until('the standby has left', scene.leave(standby), 30_000, 1);
  for (const key of PAUSED_KEYS) {
    const effect = { name: key, needs: [0], effectful: true };
    scene.submit([...chain(1000), ...modulesOf(1, { kind: 'ok', durationMs: 100 }, effect)], {
      key,
    });
    scene.run(200);
    setPaused(scene, leader, key, true);
  }
  scene.run(5000);
  return leader;
}

function finishPaused(scene: Scene, node: SimNode, key: string): void {
  setPaused(scene, node, key, false);
  scene.demandSuccess(key, 30_000);
}

function setPaused(scene: Scene, node: SimNode, key: string, on: boolean): void {
  const run = scene.runOf(key)!.number;
  send(scene, node, { type: 'pauseRun', run, on, reason: '', write: `${key} ${on}` });
}
