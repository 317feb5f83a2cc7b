/** Compares the shop's database with the cluster's runs. */
import assert from 'node:assert/strict';
import type { RunSummaryJson } from '../../../../src/http/views/runs.ts';

const DELAY_MS = 5000;
/** A call that began longer before the kill, or after it, was not interrupted by it. */
const KILL_WINDOW_MS = 10_000;

interface Job {
  readonly id: string;
  readonly kind: string;
  readonly user: string;
  readonly runId: string;
  readonly requestedAt: number;
}

interface Call {
  readonly job: string;
  readonly attempt: number;
  readonly node: string;
  readonly release: number;
  readonly startedAt: number;
  readonly endedAt: number | null;
}

/** The rows of `shop/schema.prisma`. The calls are in order of their start. */
export interface Records {
  readonly jobs: readonly Job[];
  readonly calls: readonly Call[];
}

export interface Disruptions {
  readonly killedNode: string;
  readonly killedAt: number;
  readonly deployedAt: number;
}

/** Checks that only the kill has caused repeats. Returns the calls that it has not interrupted. */
export function checkRepeats({ calls }: Records, { killedNode, killedAt }: Disruptions): Call[] {
  const attempts = [...Map.groupBy(calls, ({ job, attempt }) => `${job} ${attempt}`).values()];
  for (const call of attempts.flatMap((same) => same.slice(0, -1))) {
    // A surviving node stops a call that holds a mutex if the election takes too long.
    const wasHit = call.node === killedNode || call.endedAt === null;
    const isNear = Math.abs(call.startedAt - killedAt) < KILL_WINDOW_MS;
    assert.ok(wasHit && isNear, `repeated without a cause: ${JSON.stringify(call)}`);
  }
  return attempts.map((same) => same.at(-1)!);
}

export function checkOutcomes({ jobs, calls }: Records, runs: readonly RunSummaryJson[]): void {
  const runsById = new Map(runs.map((run) => [run.runId, run]));
  const ended = Map.groupBy(
    calls.filter(({ endedAt }) => endedAt !== null),
    ({ job }) => job,
  );
  const countOf = (id: string): number => ended.get(id)?.length ?? 0;
  let receipts = 0;
  for (const job of jobs) {
    const { phase, failure } = runsById.get(job.runId)!;
    const seen = { phase, calls: countOf(job.id), receipts: countOf(`receipt-${job.id}`) };
    assert.deepEqual(seen, expectedOf(job, phase), JSON.stringify({ job, seen, failure }));
    if (phase === 'failed') assert.match(failure!.message, /the card was declined/);
    receipts += seen.receipts;
  }
  assert.equal(runs.length, jobs.length + receipts, 'a job has two runs');
}

function expectedOf({ kind, user }: Job, phase: string): object {
  if (kind === 'reindex' && phase === 'cancelled') return { phase, calls: 0, receipts: 0 };
  if (kind !== 'charge') return { phase: 'succeeded', calls: 1, receipts: 0 };
  if (user === 'declined') return { phase: 'failed', calls: 1, receipts: 0 };
  return { phase: 'succeeded', calls: user === 'unlucky' ? 2 : 1, receipts: 1 };
}

export function checkOptions({ jobs, calls }: Records, { deployedAt }: Disruptions): void {
  const jobsById = new Map(jobs.map((job) => [job.id, job]));
  const latestCalls = new Map<string, Call>();
  for (const call of calls) {
    const job = jobsById.get(call.job);
    if (job === undefined) continue;
    const { id, kind, user, requestedAt } = job;
    const previous = latestCalls.get(`${kind} ${user}`);
    latestCalls.set(`${kind} ${user}`, call);
    if (kind === 'sync') assert.ok((previous?.endedAt ?? 0) <= call.startedAt, `${id} overlapped`);
    if (kind === 'remind' || kind === 'reindex')
      assert.ok(call.startedAt >= requestedAt + DELAY_MS, `${id} ran early`);
    if (requestedAt > deployedAt) assert.equal(call.release, 2, `${id} ran the old code`);
  }
  assert.deepEqual(new Set(calls.map(({ release }) => release)), new Set([1, 2]));
  const reindexes = jobs.filter(({ kind }) => kind === 'reindex');
  for (const { id, user, requestedAt } of reindexes)
    assert.ok(latestCalls.get(`reindex ${user}`)!.startedAt > requestedAt, `${id} was dropped`);
  const ran = calls.filter(({ job }) => jobsById.get(job)?.kind === 'reindex');
  assert.ok(ran.length < reindexes.length / 2, 'the reindexes were not debounced');
}
