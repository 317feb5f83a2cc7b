/** What a leader does with stored jobs besides running them, on a simulated node. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { steadyCluster } from '../../../sim/scenarios/steady.ts';
import { jobSpec } from '../../../sim/workload/job-spec.ts';
import { captureState } from '../../../src/io/backup/create.ts';
import type { JobSettings } from '../../../src/records/automation/job-settings.ts';
import type { RunEvent } from '../../../src/runtime/api.ts';
import type { HistoryPlace, HistoryQuery } from '../../../src/runtime/api/history.ts';
import { EventFeed } from '../../../src/runtime/client/events/event-feed.ts';
import { restoreImage } from '../../../src/runtime/member/snapshot-image.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { within } from '../within.ts';

const HOUR_MS = 3_600_000;

/** Returns a node that stores every job that has to wait. */
async function stage(spec = jobSpec({})) {
  const storage = { jobWindows: { freeRuns: 0, min: 1, total: 1, crowdedRuns: 9000 } };
  const cluster = steadyCluster({ seed: 'stored-jobs', nodes: 1, storage });
  const runtime = cluster.nodes[0]!.runtime!;
  const api = createNodeApi(runtime);
  const on = { schedule: [], overlap: 'default', catchUpMs: 0 } as const;
  const { name, id, version } = await within(
    cluster,
    api.triggers.put('job', { on, spec, by: '' }),
  );
  let count = 0;
  const start = (job: JobSettings): Promise<unknown> => {
    const occasion = { kind: 'manual', id: String(++count) } as const;
    return within(cluster, api.triggers.fire({ trigger: { name, id }, version, occasion, job }));
  };
  return { cluster, runtime, api, start, state: runtime.replica!.state };
}

test('a job waits for its time, although that has passed by the clock of the node that received it', async () => {
  const { cluster, runtime, start, state } = await stage();
  await start({});
  await start({ delayMs: 0, dueAt: Math.floor(runtime.context.ports.clock.wall()) + HOUR_MS });
  cluster.run(10_000);
  assert.equal(state.finished.size, 1);
  assert.equal(state.backlog.size, 1);
});

test('a correction of the clock does not shorten the `deadline` of a stored job', async () => {
  const { cluster, start, state } = await stage({ ...jobSpec({}), deadlineMs: 10 * HOUR_MS });
  await start({ delayMs: 9 * HOUR_MS });
  assert.equal(state.backlog.size, 1);
  cluster.setWallClock(cluster.nodes[0]!, 11 * HOUR_MS);
  cluster.run(60_000);
  assert.deepEqual(
    Array.from(state.finished.values(), ({ phase }) => phase),
    ['succeeded'],
  );
});

test('a backup describes the state that it has captured, although entries are applied meanwhile', async () => {
  const { cluster, runtime, api, start } = await stage();
  for (let job = 0; job < 50; job++) await start({ delayMs: HOUR_MS });
  const { replica } = runtime;
  const capture = replica!.capture.bind(replica);
  // A large backlog takes this long to encode.
  replica!.capture = (done, atIndex) =>
    capture((snapshot) => runtime.context.after(1000, () => done(snapshot)), atIndex);
  const backup = captureState(runtime);
  await within(cluster, api.submit(jobSpec({})));
  const { runs, sections } = await within(cluster, backup);
  const restored = restoreImage(sections);
  assert.equal(restored.backlog.size, 50);
  assert.equal(runs, restored.runs.size + restored.backlog.size);
});

test('the history lists, filters and pages stored jobs like runs', async () => {
  const { cluster, api, start, state } = await stage();
  await start({});
  for (let job = 0; job < 7; job++) await start({ delayMs: (9 - job) * HOUR_MS });
  cluster.run(10_000);
  assert.equal(state.backlog.size, 7);
  const { runs } = await within(cluster, api.runList({ limit: 100 }));
  const ids = runs.map(({ runId }) => runId);
  const search = async (filter: Omit<HistoryQuery, 'limit'>): Promise<string[]> => {
    const found: string[] = [];
    for (let after: HistoryPlace | null | undefined; after !== null;) {
      const query: HistoryQuery = { ...filter, limit: 2, ...(after && { after }) };
      const page = await within(cluster, api.history(query));
      found.push(...page.runs.map(({ runId }) => runId));
      after = page.next;
    }
    return found;
  };
  assert.deepEqual(await search({}), ids);
  assert.deepEqual(await search({ trigger: 'job', phase: 'running' }), ids.slice(0, 7));
  assert.deepEqual(await search({ trigger: 'other' }), []);
  assert.deepEqual(await search({ run: ids[5]! }), [ids[5]]);
  assert.deepEqual(await search({ find: runs[5]!.shortId }), [ids[5]]);
  const [since, until] = [runs[4]!, runs[2]!].map(({ submittedAt }) => Math.floor(submittedAt));
  assert.deepEqual(await search({ since: since!, until: until! }), ids.slice(2, 5));
});

test('the queue lists the stored jobs that are delayed, and its explanation counts those that are due', async () => {
  const { cluster, api, start, state } = await stage();
  await within(cluster, api.pauseQueue(''));
  for (let job = 0; job < 4; job++) await start({});
  for (let job = 0; job < 3; job++) await start({ delayMs: HOUR_MS });
  assert.equal(state.backlog.size, 6);
  const { waitingRuns } = await within(cluster, api.queue());
  assert.equal(new Set(waitingRuns.map(({ runId }) => runId)).size, 3);
  assert.equal((await within(cluster, api.explainQueue())).runs, 4);
});

test('a watcher of all runs that has missed events is sent the stored jobs too', async () => {
  const { start, state } = await stage();
  for (let job = 0; job < 3; job++) await start({ delayMs: HOUR_MS });
  assert.equal(state.backlog.size, 3);
  const feed = new EventFeed();
  feed.reset(state);
  const events: RunEvent[] = [];
  feed.watch(0, 0, state, (batch) => events.push(...batch));
  const queued = events.filter(({ type, phase }) => type === 'run' && phase === 'queued');
  assert.equal(new Set(queued.map(({ runId }) => runId)).size, 3);
});
