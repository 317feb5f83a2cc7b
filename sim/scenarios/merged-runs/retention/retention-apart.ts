/**
 * A run ends on one side of a partition that outlasts the retention of files. On the other side it
 * is unfinished, and that side counts on the files of this one.
 */
import { chain, merge, pairOf, TWO_NODES } from '../../apart.ts';
import type { Scenario } from '../../scenario.ts';

export const retentionApart: Scenario = {
  name: 'retention-apart',
  description: 'files do not expire while their run may be unfinished across a partition',
  proof: { mutants: ['diverged-files-expire'], invariants: ['S24'] },
  scenery: { ...TWO_NODES, blobRetentionMs: 0, storage: { blobSweepMs: 500, blobRecentMs: 1000 } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const [source, slow] = chain(100, 3000);
    const key = scene.submit([
      { ...source!, files: { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] } },
      slow!,
    ]);
    scene.run(1500);
    const { cid } = scene.runOf(key)!.modules[0]!.outcome!.files!['o']!;
    const isKept = (): boolean => second.blobs.whole.has(cid);
    scene.until('a second copy', isKept, 1000, 10);
    scene.crash(first, 'power');
    scene.demandTakeover(second);
    scene.demandSuccess(key, 30_000);
    scene.run(70_000);
    scene.demand('S24', isKept(), 'a file expired although the other side still needs it');

    scene.boot(first);
    merge(scene);
    scene.demand('L11', !isKept(), 'the file did not expire after the merge');
  },
};
