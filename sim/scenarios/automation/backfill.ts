/** Backfills meet a lost leader, resent writes, and a partition that ends in a merge. */
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { timeKey } from '../../../src/core/cell/triggers/backfill/ran-times.ts';
import { seriesOf } from '../../../src/core/cell/triggers/backfill/series.ts';
import { listBackfills, type BackfillView } from '../../../src/runtime/triggers/backfill-views.ts';
import { WALL_EPOCH_MS } from '../../kernel/machine-clock.ts';
import { every } from '../../ports/schedule.ts';
import type { SimNode } from '../../sim-node.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const NAME = 'report';
const DAY_MS = 86_400_000;
const PARALLEL = 2;

export const backfillFailover: Scenario = {
  name: 'backfill-failover',
  description: 'a backfill runs each time once, although its leaders die and its write is resent',
  proof: { mutants: ['backfill-unbounded'], invariants: ['S141'] },
  scenery: { nodes: 3 },
  play(scene) {
    const backfills = new Backfills(scene, scene.newLeader(), 300);
    backfills.start(scene.leader, 'first', days(0, 10));
    for (const started of [3, 6]) {
      backfills.runUntil(() => backfills.view('first').counts.pending <= 10 - started);
      scene.pause(400);
      const { leader } = scene;
      scene.crash(leader);
      backfills.start(scene.newLeader(scene.others(leader)), 'first', days(0, 10));
      scene.boot(leader);
    }
    backfills.finish('first');
    backfills.start(scene.leader, 'second', days(7, 13));
    const { skipped } = backfills.finish('second').counts;
    scene.demand('S140', skipped === 3, `an overlapping backfill skipped ${skipped} of 3 times`);
    backfills.demandOnce(days(0, 13));
  },
};

export const backfillApart: Scenario = {
  name: 'backfill-apart',
  description:
    'both sides of a partition continue a backfill; each effect runs once, and a cancel holds',
  proof: { mutants: ['backfill-cancel-not-merged'], invariants: ['S142'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const backfills = new Backfills(scene, first, 4000);
    backfills.start(first, 'first', days(0, 16));
    partition(scene, second);
    scene.pause(6000);
    merge(scene);
    const { succeeded } = backfills.finish('first').counts;
    scene.demand('S140', succeeded === 16, `${succeeded} of 16 times have succeeded`);
    backfills.demandOnce(days(0, 16));

    const [leader, standby] = pairOf(scene);
    backfills.start(leader, 'second', days(20, 200));
    partition(scene, standby);
    send(scene, standby, { type: 'backfillCancel', row: backfills.row, write: 'cancel' });
    merge(scene);
    const { pending } = backfills.view('second').counts;
    scene.run(12_000);
    const { state, counts } = backfills.view('second');
    const isStopped = state === 'cancelled' && counts.pending === pending;
    scene.demand('S142', isStopped, 'a cancelled backfill continues after the merge');
  },
};

/** Returns midnight of each day from `first` to before `end`, counted from a year ago. */
function days(first: number, end: number): number[] {
  const start = (Math.floor(WALL_EPOCH_MS / DAY_MS) - 365 + first) * DAY_MS;
  return Array.from({ length: end - first }, (_, day) => start + day * DAY_MS);
}

/** A daily trigger with an effect, and its backfills as the leader sees them. */
class Backfills {
  readonly row: string;
  readonly #scene: Scene;

  constructor(scene: Scene, leader: SimNode, durationMs: number) {
    this.#scene = scene;
    new TriggerClient().put(leader, NAME, { schedule: [every(DAY_MS)] }, scheduledRun(durationMs));
    scene.run(1000);
    this.row = scene.replica(leader).state.tables.triggers.rows.get(NAME)![0]!.id;
  }

  get #state() {
    return this.#scene.replica(this.#scene.leader).state;
  }

  start(node: SimNode, id: string, times: readonly number[]): void {
    const period = { from: times[0]!, to: times.at(-1)!, times: seriesOf(times) };
    const request = { ...period, leftOut: 0, parallel: PARALLEL, by: '' };
    send(this.#scene, node, {
      type: 'backfill',
      name: NAME,
      row: this.row,
      id,
      request,
      write: id,
    });
  }

  view(id: string): BackfillView {
    return listBackfills(this.#state, this.row).find((one) => one.id === id)!;
  }

  /** Waits for a condition, and checks the bound on unfinished runs meanwhile. */
  runUntil(isDone: () => boolean): void {
    const scene = this.#scene;
    for (let waitedMs = 0; !isDone(); waitedMs += 50) {
      const live = [...this.#state.runs.values()].filter(({ phase }) => !isRunFinal(phase)).length;
      scene.demand('S141', live <= PARALLEL, `a backfill has ${live} unfinished runs`);
      scene.demand('S140', waitedMs < 120_000, 'a backfill makes no progress');
      scene.run(50);
    }
  }

  finish(id: string): BackfillView {
    this.runUntil(() => this.view(id).state !== 'running');
    return this.view(id);
  }

  demandOnce(times: readonly number[]): void {
    const scene = this.#scene;
    const runs = times.map((time) => runsOfKey(this.#state, timeKey(this.row, time)));
    for (const [at, found] of runs.entries()) {
      const isOne = found.length === 1 && found[0]!.spec.trigger?.time === times[at];
      scene.demand('S140', isOne, `time ${times[at]} has ${found.length} runs`);
    }
    // An effect that was running on a killed node fails its run, and is not repeated.
    const succeeded = runs.flat().filter(({ phase }) => phase === 'succeeded').length;
    const effects = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful).length;
    const isOnce = succeeded <= effects && effects <= times.length;
    scene.demand('S140', isOnce, `${times.length} times have had ${effects} effects`);
  }
}
