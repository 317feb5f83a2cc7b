/** A job with a large input waits for a year, while both nodes that had the input are lost. */
import { uploadBlob } from '../../workload/bundles.ts';
import { simBlobOf } from '../../workload/files.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import { SMALL_WINDOWS } from '../stored-jobs/script.ts';
import { DeployedTask } from './deployed-task.ts';
import { HOUR_MS, proof } from './job-options.ts';

const YEAR_MS = 365 * 24 * HOUR_MS;

export const jobsNextYear: Scenario = {
  name: 'jobs-next-year',
  description: 'a job that is due in a year runs once, and its large input outlasts its nodes',
  proof,
  scenery: { nodes: 5, ...SMALL_WINDOWS },
  play(scene) {
    const { cluster } = scene;
    const task = new DeployedTask(scene);
    const first = scene.newLeader();
    task.deploy(first, 'first');
    const blob = simBlobOf(new TextEncoder().encode('input'.repeat(10_000)));
    uploadBlob(first, blob);
    const inputFile = { cid: blob.cid, size: blob.bytes.byteLength };
    const job = task.trigger(first, { inputFile, delayMs: YEAR_MS });
    scene.demand('S240', scene.replica(first).state.backlog.size === 1, 'the job is not stored');

    const holders = (): SimNode[] => cluster.up().filter(({ blobs }) => blobs.whole.has(blob.cid));
    scene.demand('S240', holders().length === 2, 'the job was accepted without a second copy');
    for (const holder of holders()) {
      scene.crash(holder, 'power');
      const isRepaired = (): boolean => holders().length >= 2;
      scene.demandWithin('S240', HOUR_MS, isRepaired, () => 'the input got no further copy');
      scene.run(120_000);
    }

    const advance = (byMs: number): void => {
      for (const node of cluster.nodes) cluster.setWallClock(node, byMs);
      scene.run(120_000);
    };
    advance(YEAR_MS - 3 * HOUR_MS);
    scene.demand('S240', !task.hasStarted(job), 'the job started early');
    const survivors = cluster.up();
    scene.blackout(survivors);
    scene.bootAll(survivors);
    advance(3 * HOUR_MS);
    task.demandVersions(job, 'first');
  },
};
