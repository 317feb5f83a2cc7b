/**
 * Both sides of a partition store summaries, delete runs, and end one run differently.
 *
 * @invariant S137 The history lists every run once, with its final result, or reports a gap. It
 *   lists no deleted run.
 */
import { segmentsOf } from '../../../src/features/history/core/segments.ts';
import { chain, merge, pairOf, partition, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { expire, briefRun, complete, demandHistory, demandPurged, readPage } from './script.ts';

export const historyApart: Scenario = {
  name: 'history-apart',
  description: 'a merged history has every run once, with its final result, and no deleted run',
  proof: { argument: 'The scenario compares the whole history with the runs that it submitted.' },
  scenery: TWO_NODES,
  play(scene) {
    const [first, second] = pairOf(scene);
    for (const mark of ['secret-expired', 'shared']) complete(scene, mark, first);
    expire(scene, 'secret-expired');
    scene.submitRun({ ...briefRun('secret-retained'), name: 'other' }, { key: 'secret-retained' });
    scene.submitRun(briefRun('contested', chain(20_000)), { key: 'contested' });
    scene.run(1000);
    partition(scene, second);

    send(scene, second, {
      type: 'cancel',
      run: scene.runOf('contested', second)!.number,
      reason: '',
    });
    send(scene, first, { type: 'removeRun', run: scene.runOf('secret-retained', first)!.number });
    const known = demandHistory(scene, second, ['secret-expired', 'shared', 'contested']);
    const { keys, submittedAt } = known.get('secret-expired')!;
    send(scene, second, { type: 'forgetSummary', keys, submittedAt });
    // The side that cancelled the run stores more segments, so its summary has the higher version.
    const theirs = ['b0', 'b1', 'b2', 'b3', 'b4'];
    for (const mark of theirs) {
      complete(scene, mark, second);
      expire(scene, mark, second);
    }
    expire(scene, 'contested', second);
    const hasEnded = (): boolean => scene.runOf('contested', first)?.phase === 'succeeded';
    scene.until('the contested run to succeed', hasEnded, 30_000, 5);
    complete(scene, 'a0', first);
    expire(scene, 'contested', first);
    merge(scene);

    const marks = ['shared', 'contested', 'a0', ...theirs];
    const demandMerged = (): void => {
      for (const node of [first, second]) {
        const { phase } = demandHistory(scene, node, marks).get('contested')!;
        scene.demand('S137', phase === 'succeeded', `the contested run is shown as ${phase}`);
        for (const filter of [{ phase: 'cancelled' }, { find: 'secret' }] as const) {
          const { runs } = readPage(scene, node, { ...filter, limit: 10 });
          scene.demand('S137', runs.length === 0, `${JSON.stringify(filter)} finds a run`);
        }
      }
    };
    demandMerged();
    demandPurged(scene, 'secret');
    const isCopied = (): boolean =>
      segmentsOf(scene.replica(scene.leader).state).every(({ cid }) =>
        [first, second].every(({ blobs }) => blobs.whole.has(cid)),
      );
    scene.demandWithin('L13', 120_000, isCopied, 'a segment has only one copy after the merge');
    demandMerged();
  },
};
