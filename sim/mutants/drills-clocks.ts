/** Drills for wrong or adjusted wall clocks. See src/runtime/member/DESIGN.md. */
import { modulesOf } from '../workload/modules.ts';
import type { Drill } from './drill.ts';

const MINUTE_MS = 60_000;
const WEEK_MS = 7 * 24 * 60 * MINUTE_MS;

/**
 * A time service steps every node's wall clock, forwards or backwards, while effectful modules run.
 */
const clockSet: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { nodes } = stage.cluster;
    stage.submit(modulesOf(6, { kind: 'ok', durationMs: 3000 }, { effectful: true }));
    stage.worker();
    for (const [at, node] of nodes.entries()) {
      stage.cluster.setWallClock(node, (at % 2 === 0 ? 5 : -5) * MINUTE_MS);
      stage.run(500);
    }
    stage.run(4000);
  },
};

/**
 * After some runs have ended, all nodes lose power and restart with their clocks two weeks ahead.
 */
const offForWeeks: Drill = {
  scenery: { nodes: 3 },
  play(stage) {
    const { nodes } = stage.cluster;
    stage.submit(modulesOf(3, { kind: 'ok', durationMs: 100 }));
    stage.run(2000);
    for (const node of nodes) stage.crash(node, 'power');
    for (const node of nodes) stage.cluster.setWallClock(node, 2 * WEEK_MS);
    for (const node of nodes) stage.boot(node);
    stage.run(20_000);
  },
};

export const clockDrills = { clockSet, offForWeeks };
