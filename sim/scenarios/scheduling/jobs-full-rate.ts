/** Twenty customers' jobs share a rate of 20 a second, and the leader fails on the way. */
import { ordinaryModule } from '../../../src/core/cell/spec/policy.ts';
import { jobSpec } from '../../workload/job-spec.ts';
import type { Scenario } from '../scenario.ts';
import { proof } from './job-options.ts';

const RATE = { key: 'crm', max: 20, perMs: 1000 };
const JOBS = 400;
const CUSTOMERS = 20;
/** The jobs may take this multiple of what the rate requires. */
const SLACK = 1.2;

export const jobsFullRate: Scenario = {
  name: 'jobs-full-rate',
  description: 'a batch takes little longer than its rate limit requires, despite a failover',
  proof,
  scenery: { nodes: 3, slots: 2 },
  play(scene) {
    const starts: number[] = [];
    scene.cluster.ledger.watchers.push({
      opened: ({ startedAt }) => void starts.push(startedAt),
      closed: () => undefined,
    });
    const job = jobSpec({}, 20);
    for (let serial = 0; serial < JOBS; serial++) {
      const jobLimits = [{ key: `customer ${Math.floor((serial * CUSTOMERS) / JOBS)}`, max: 1 }];
      const policy = { ...ordinaryModule, limits: [RATE, ...jobLimits] };
      scene.submitRun({ ...job, jobLimits, modules: [{ ...job.modules[0]!, policy }] });
      scene.run(5);
    }
    scene.until('half of the jobs have started', () => starts.length >= JOBS / 2, 60_000, 10);
    scene.crash(scene.leader, 'power');
    scene.until('all jobs have started', () => starts.length >= JOBS, 60_000, 10);
    const [tookMs, requiredMs] = [
      starts[JOBS - 1]! - starts[0]!,
      (JOBS / RATE.max - 1) * RATE.perMs,
    ];
    scene.demand('S240', tookMs <= SLACK * requiredMs, `the jobs took ${tookMs} ms`);
  },
};
