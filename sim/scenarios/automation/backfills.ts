/**
 * Starts and checks backfills for their scenarios.
 *
 * @invariant S140 Each time of a backfill has exactly one run, and its effect runs at most once,
 *   across lost leaders, resent writes and merges.
 * @invariant S141 A backfill has no more unfinished runs than its `parallel`.
 */
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import { isRunFinal } from '../../../src/core/cell/state/state.ts';
import { timeKey } from '../../../src/features/triggers/core/backfill/statuses.ts';
import { seriesOf } from '../../../src/features/triggers/core/occasions/series.ts';
import {
  listBackfills,
  type BackfillView,
} from '../../../src/features/triggers/runtime/backfill-views.ts';
import { WALL_EPOCH_MS } from '../../kernel/machine-clock.ts';
import { every } from '../../ports/schedule.ts';
import type { SimNode } from '../../sim-node.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { send } from '../apart.ts';
import type { Scene } from '../scene.ts';

const NAME = 'report';
const DAY_MS = 86_400_000;
const PARALLEL = 2;

/** Returns midnight of each day from `first` to before `end`, counted from a year ago. */
export function days(first: number, end: number): number[] {
  const start = (Math.floor(WALL_EPOCH_MS / DAY_MS) - 365 + first) * DAY_MS;
  return Array.from({ length: end - first }, (_, day) => start + day * DAY_MS);
}

/** A daily trigger with an effect, and its backfills as the leader sees them. */
export class Backfills {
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

  start(node: SimNode, id: string, times: readonly number[], onlyFailed = false): void {
    const period = { from: times[0]!, to: times.at(-1)!, times: seriesOf(times) };
    const choices = { onlyFailed, includeUnknown: false, parallel: PARALLEL };
    const request = { ...period, ...choices, leftOut: 0, leftOutFailed: 0, by: '' };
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

  demandOnce(times: readonly number[], round = 0): void {
    const scene = this.#scene;
    const runs = times.map((time) => runsOfKey(this.#state, timeKey(this.row, time, round)));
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
