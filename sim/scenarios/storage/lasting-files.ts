/**
 * Runs outlive the retention of files, and then a node is lost. The last run of a pipeline must still
 * have two copies of its log, and a kept run of all its files. Everything else must expire.
 *
 * @invariant S131 The logs of the last runs, the files of kept runs and the artifacts that
 *   `cache-age` retains keep two copies beyond the retention of files, and other files expire.
 */
import { blobRefs, logRefs } from '../../../src/core/cell/state/files/blob-refs.ts';
import type { Cid } from '../../../src/core/lib/ids.ts';
import { modulesOf } from '../../workload/modules.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

const RETENTION_MS = 10_000;

export const lastingFiles: Scenario = {
  name: 'lasting-files',
  description: 'the logs of the last runs and the files of kept runs outlast retention and a node',
  proof: { mutants: ['retained-logs-expire'], invariants: ['S131'] },
  scenery: {
    nodes: 3,
    blobRetentionMs: RETENTION_MS,
    storage: { blobSweepMs: 1000, blobRecentMs: 1000 },
  },
  play(scene) {
    const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
    const finished = (name: string) => {
      const modules = modulesOf(1, { kind: 'ok', durationMs: 4000 }, { name, files });
      const retention = { keepLast: 1 };
      const spec = { name: 'nightly', params: {}, env: {}, bundles: {}, modules, retention };
      const key = scene.submitRun(spec);
      scene.demandSuccess(key, 30_000);
      const run = scene.runOf(key)!;
      const logs = Array.from(logRefs(run.modules[0]!), ({ cid }) => cid);
      const all = Array.from(blobRefs(run), ({ cid }) => cid);
      scene.demand('S131', logs.length > 0 && all.length > logs.length, 'a run lacks files');
      return { run: run.number, logs, all };
    };
    const copiesOf = (cid: Cid) => scene.cluster.up().filter(({ blobs }) => blobs.whole.has(cid));
    const kept = finished('kept');
    const keep = (on: boolean): void =>
      send(scene, scene.leader, { type: 'keep', run: kept.run, on, reason: '' });
    keep(true);
    const [older, last] = [finished('older'), finished('last')];
    const demandOnly = (wanted: readonly Cid[], when: string): void => {
      for (const cid of [...kept.all, ...older.all, ...last.all]) {
        const { length } = copiesOf(cid);
        const isRight = wanted.includes(cid) ? length >= 2 : length === 0;
        scene.demand('S131', isRight, `${cid} has ${length} copies ${when}`);
      }
    };
    scene.run(3 * RETENTION_MS);
    demandOnly([...kept.all, ...last.logs], 'after the retention');

    const lost = copiesOf(last.logs[0]!).find((node) => copiesOf(kept.all[0]!).includes(node))!;
    scene.crash(lost, 'power');
    scene.run(45_000);
    demandOnly([...kept.all, ...last.logs], 'after the loss of a node');

    keep(false);
    scene.run(3 * RETENTION_MS);
    demandOnly(last.logs, 'after the release');
  },
};
