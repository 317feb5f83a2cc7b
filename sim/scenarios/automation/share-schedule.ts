/** A schedule over a share meets a lost share, a partition, a lost leader and a backfill. */
import { progressOf } from '../../../src/features/triggers/core/occasions/progress.ts';
import { seriesOf } from '../../../src/features/triggers/core/occasions/series.ts';
import { filesOfParam } from '../../../src/core/cell/spec/files/files.ts';
import { runsOfKey } from '../../../src/core/cell/state/requests/duplicates.ts';
import { timeKey } from '../../../src/features/triggers/core/backfill/statuses.ts';
import { every } from '../../ports/schedule.ts';
import { COMPILE_MS } from '../../ports/trigger-compiler.ts';
import type { SimNode } from '../../sim-node.ts';
import { listOf, simBlobOf } from '../../workload/files.ts';
import { scheduledRun, TriggerClient } from '../../workload/triggering.ts';
import { merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

const PERIOD_MS = 70_000;
const FILE = simBlobOf(Uint8Array.of(1));

/** Makes these nodes find `count` files, which tells the listings apart. */
function fill(nodes: readonly SimNode[], count: number): void {
  const files = new Map(Array.from({ length: count }, (_, at) => [String(at), FILE]));
  for (const { shares } of nodes) shares.set('lab', files);
}

export const shareSchedule: Scenario = {
  name: 'share-schedule',
  description: 'each scheduled time lists its share, and runs once despite outages and a merge',
  proof: { argument: 'Without `isCompiledEachRun`, every run has the one file that was stored.' },
  scenery: TWO_NODES,
  play(scene) {
    const nodes = pairOf(scene);
    const [first, second] = nodes;
    const { cid, bytes } = listOf([FILE]);
    const { process, runtime } = first.incarnation!;
    first.blobs.put(cid, bytes, undefined, process.wall());
    process.run(() => runtime.blobs.added(cid, bytes.byteLength));
    const share = { name: 'lab', path: '' };
    const params = { files: { kind: 'tree', cid, name: '', size: 1, count: 1, share } };
    const wall = (): number => scene.leader.incarnation!.process.wall();
    /** Advances to the next scheduled time, whose run is then being compiled. */
    const nextTime = (): number => {
      const time = (Math.floor(wall() / PERIOD_MS) + 1) * PERIOD_MS;
      scene.run(time - wall() + COMPILE_MS / 2);
      return time;
    };
    nextTime();
    scene.run(5000);
    const name = 'nightly';
    new TriggerClient().put(
      first,
      name,
      { schedule: [every(PERIOD_MS)] },
      { ...scheduledRun(10), params },
    );
    scene.run(2000);
    const state = (node = scene.leader) => scene.replica(node).state;
    const row = state().tables.triggers.rows.get(name)![0]!.id;
    const demandListed = (time: number, count: number, node?: SimNode): void => {
      scene.run(15_000);
      const counts = runsOfKey(state(node), timeKey(row, time, 0))
        .map(({ spec }) => filesOfParam(spec.params, 'files')!.count)
        .join();
      scene.demand(
        'S60',
        counts === `${count}`,
        `the runs of ${time} have [${counts}] files, not ${count}`,
      );
    };

    // The share is missing for all of one time, and for the start of the next.
    const failed = nextTime();
    const delayed = nextTime();
    scene.run(5000);
    fill(nodes, 2);
    demandListed(delayed, 2);
    const entry = progressOf(state(), row).history.find(({ time }) => time === failed);
    scene.demand('L20', entry?.detail === 'the share is gone', 'the lost time has no reason');

    fill(nodes, 3);
    const period = { from: failed, to: delayed, times: seriesOf([failed, delayed]) };
    const choices = { onlyFailed: false, includeUnknown: false, parallel: 1 };
    const request = { ...period, ...choices, leftOut: 0, leftOutFailed: 0, by: '' };
    for (const node of nodes)
      send(scene, node, { type: 'backfill', name, row, id: 'b', request, write: 'b' });
    demandListed(failed, 3);
    demandListed(delayed, 2);

    // The two sides find different files for one time.
    fill([first], 4);
    fill([second], 5);
    const split = nextTime();
    partition(scene, second);
    demandListed(split, 4, first);
    demandListed(split, 5, second);
    merge(scene);

    fill(nodes, 6);
    const interrupted = nextTime();
    const { leader } = scene;
    scene.crash(leader);
    scene.boot(leader);
    scene.run(15_000);
    demandListed(interrupted, 6);

    scene.cluster.checkers.triggers.finish(state());
    const effects = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful).length;
    scene.demand('S61', effects === 4, `4 times ran their effectful module ${effects} times`);
  },
};
