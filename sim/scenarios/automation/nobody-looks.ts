/**
 * Nobody looks after a node with triggers. A flood of files and three commits fail, scheduled jobs
 * hang, the inbox breaks twice, and the node is off for longer than the catch-up window. The
 * receiver must learn of all of it.
 */
import { deliver } from '../../workload/unattended/deliveries.ts';
import { Mishaps } from '../../workload/unattended/mishaps.ts';
import { Unattended } from '../../workload/unattended/unattended.ts';
import type { Scenario } from '../scenario.ts';

const HOUR_MS = 3_600_000;

export const nobodyLooks: Scenario = {
  name: 'nobody-looks',
  description: 'files and branches fail, a job hangs and a time is missed; each is notified',
  proof: {
    mutants: [
      'missed-time-not-notified',
      'blocked-schedule-not-notified',
      'separate-work-suppressed',
      'new-commit-suppressed',
      'burst-not-summarised',
      'returning-problem-not-notified',
    ],
    invariants: ['L27'],
  },
  scenery: { nodes: 1 },
  play(scene) {
    const { cluster } = scene;
    const random = cluster.random.fork('unattended');
    const mix = {
      schedules: [
        { periodMs: 10_000, overlap: 'skip', catchUpMs: 60_000 },
        { periodMs: HOUR_MS, overlap: 'allow', catchUpMs: 60_000 },
        { periodMs: 40_000, overlap: 'allow', catchUpMs: 60_000 },
      ],
      webhook: { overlap: 'allow', runsMax: 100 },
      files: { overlap: 'allow' },
    } as const;
    const workload = new Unattended(cluster, mix, random);
    const mishaps = new Mishaps(cluster, workload, random);
    mishaps.outage(1.5 * HOUR_MS);
    workload.stopArrivals();
    workload.edit(scene.leader, workload.schedules[0]!, 'endless');
    workload.edit(scene.leader, workload.schedules[2]!, 'endless');
    for (const branch of ['main', 'next', 'main'])
      deliver(cluster, scene.leader, workload.webhook, { branch, job: 'failing' });
    mishaps.breakOrMendInbox();
    scene.run(40_000);
    mishaps.breakOrMendInbox();
    scene.run(10_000);
    mishaps.flood(35);
    scene.run(30_000);
    mishaps.breakOrMendInbox();
    workload.inbox.write('quick');
    scene.run(30_000);
    mishaps.finish(120_000);
  },
};
