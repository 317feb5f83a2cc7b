/**
 * Two nodes watch one share and offer its files again and again, as they do after every restart.
 * Some files appear during a partition, on one side or on both.
 *
 * @invariant S80 A file that has started a run stays seen through edits, restarts and merges.
 * @invariant S81 Each file has one run that is not cancelled, however many nodes offer it.
 */
import { hasSeen } from '../../../../src/features/triggers/core/seen-files.ts';
import { Hasher } from '../../../../src/core/lib/hash.ts';
import type { SimNode } from '../../../sim-node.ts';
import { scheduledRun, TriggerClient } from '../../../workload/triggering.ts';
import { merge, pairOf, partition, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';
import type { Scene } from '../../scene.ts';

const NAME = 'scans';
const FILES = { path: '/in', glob: ['*'], settledMs: 1000, pollMs: 1000, param: 'file', node: '' };

function digestOf(path: string): string {
  return new Hasher().text(path).hex().slice(16);
}

/** Requests a run for each file, without waiting for the answers. */
function offer(node: SimNode, paths: readonly string[]): void {
  const { process, runtime } = node.incarnation!;
  const { id: row, versions } = node.replica!.state.tables.triggers.rows.get(NAME)![0]!;
  const place = digestOf(node.name).slice(8);
  const request = { name: NAME, row, version: versions[0].id, kind: 'files', spec: '' } as const;
  for (const occasion of paths) {
    const file = { digest: digestOf(occasion), place };
    process.run(() =>
      runtime.request({ type: 'fire', ...request, occasion, file }, () => undefined),
    );
  }
}

function demandSeen(scene: Scene, paths: readonly string[]): void {
  const { state } = scene.replica(scene.newLeader());
  const { id } = state.tables.triggers.rows.get(NAME)![0]!;
  for (const path of paths)
    scene.demand('S80', hasSeen(state, id, digestOf(path)), `${path} has a run but is not seen`);
}

export const filesApart: Scenario = {
  name: 'files-apart',
  description: 'two watchers, a partition, an edit and a blackout make one run for each file',
  proof: { mutants: ['seen-file-not-recorded', 'seen-files-not-merged'], invariants: ['S80'] },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    const client = new TriggerClient();
    const on = { files: { ...FILES, labels: ['share'] } };
    client.put(first, NAME, on, scheduledRun(10));
    scene.run(1000);
    for (const node of [first, second]) offer(node, ['early']);
    scene.run(1000);
    demandSeen(scene, ['early']);

    // These are enough files for both sides to change some of the same rows.
    const [left, right] = ['l', 'r'].map((side) =>
      Array.from({ length: 20 }, (_, at) => side + at),
    );
    partition(scene, second);
    offer(first, ['early', 'both', ...left!]);
    offer(second, ['early', 'both', ...right!]);
    scene.run(2000);
    merge(scene);
    const all = ['early', 'both', ...left!, ...right!];
    demandSeen(scene, all);

    client.put(second, NAME, on, scheduledRun(20));
    scene.run(5000);
    scene.blackout();
    scene.bootAll();
    scene.run(5000);
    demandSeen(scene, all);
    for (const node of [first, second]) offer(node, all);
    scene.run(3000);
    const runs = [...scene.replica(scene.newLeader()).state.runs.values()];
    const kept = runs.filter(({ phase }) => phase !== 'cancelled');
    scene.demand(
      'S81',
      kept.length === all.length && kept.every(({ phase }) => phase === 'succeeded'),
      () => `${all.length} files have these runs: ${runs.map(({ phase }) => phase).join(' ')}`,
    );
  },
};
