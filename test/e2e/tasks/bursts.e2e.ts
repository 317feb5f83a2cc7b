/** Concurrent calls of `skein/tasks` share requests and a stream, but each stays a run of its own. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import type { ClientRequest } from 'node:http';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { connect, type ConnectOptions, type TaskClient } from 'skein/tasks';
import type { BatchAnswerJson } from '../../../src/http/submissions/job-batch.ts';
import type { TaskListJson } from '../../../src/http/views/queue.ts';
import { skein as cli } from '../support/features/limited-tokens.ts';
import { LAST_RELEASE } from '../../protocol/releases.ts';
import { released } from '../support/released.ts';
import { scenario } from '../support/scenario.ts';
import type { TestNode } from '../support/test-node.ts';
import { until } from '../support/until.ts';
import { echo, gated } from './client-tasks.ts';

const TASKS = join(import.meta.dirname, 'client-tasks.ts');
const FIRST_BURST_JOBS = 100;
const old = released(LAST_RELEASE.commit);

const requests: string[] = [];
subscribe('http.client.request.start', (message) => {
  requests.push((message as { request: ClientRequest }).request.path);
});

function range(length: number): number[] {
  return Array.from({ length }, (_, index) => index);
}

/** Submits the even inputs, and triggers the odd ones. */
async function call(client: TaskClient, n: number): Promise<unknown> {
  return n % 2 === 0 ? client.run(echo, n) : (await client.trigger('echo', n)).result();
}

async function checkBurst(client: TaskClient, count: number): Promise<void> {
  assert.deepEqual(await Promise.all(range(count).map((n) => call(client, n))), range(count));
}

/**
 * Triggers jobs with a new client, and asks for their results only when they have all ended. Checks
 * that hardly any is polled, which happens if an end takes seconds to arrive.
 */
async function checkFirstBurst(
  options: ConnectOptions,
  node: TestNode,
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  const client = connect(options);
  const runs = await Promise.all(range(FIRST_BURST_JOBS).map((n) => client.trigger('echo', n)));
  await until('the jobs have ended', async () => {
    const { tasks } = await node.get<TaskListJson>('/api/v1/queue/tasks');
    return tasks.every(({ ready, executing }) => ready + executing === 0);
  });
  await meanwhile?.();
  requests.length = 0;
  assert.deepEqual(await Promise.all(runs.map((run) => run.result())), range(FIRST_BURST_JOBS));
  const polls = requests.filter((path) => path.includes('/table'));
  assert.ok(polls.length <= FIRST_BURST_JOBS / 4, `${polls.length} polls`);
}

const codeOf = (error: unknown) => (error as { code: string }).code;

scenario('bursts of jobs', { size: 3, profile: 'default' }, async (cluster, step) => {
  Object.assign(process.env, cluster.env, { XDG_CACHE_HOME: cluster.newDirectory() });
  const leader = await cluster.leader();
  const nodes = [leader, ...cluster.others(leader)];
  const api = await Promise.all(nodes.map(async (node) => (await node.status()).httpUrl));
  // The clients find the token of these nodes as they would the user's.
  Object.assign(process.env, cluster.env);
  const skein = connect({ api });
  await cli(cluster, leader, `trigger add ${TASKS}#echo`);

  await step('share their requests', async () => {
    requests.length = 0;
    await checkBurst(skein, 200);
    assert.ok(requests.filter((path) => /(?:\/runs|:run|:batch)$/.test(path)).length <= 10);
  });

  await step('get their results from one stream, also one at a time', async () => {
    requests.length = 0;
    for (const n of range(20)) assert.equal(await skein.run(echo, n), n);
    assert.deepEqual(
      requests.filter((path) => path.startsWith('/api/v1/runs/')),
      [],
    );
  });

  await step(
    'get the results of a first burst from the stream, with a `--start` token',
    async () => {
      const token = await cli(cluster, leader, 'token create producer --start echo --param input');
      await checkFirstBurst({ api, token }, leader);
    },
  );

  await step('keep their own keys, options, refusals and cancellations', async () => {
    const gate = cluster.newDirectory();
    const submit = (n: number, key: number) =>
      skein.submit(gated, { n, gate }, { key: `job-${key}`, ...(n === 7 && { delay: '1h' }) });
    const runs = await Promise.all(range(12).map((n) => submit(n, n)));
    const again = range(12).map((n) => submit(n === 9 ? 99 : n, n).then(({ id }) => id, codeOf));
    assert.deepEqual(
      await Promise.all(again),
      runs.map(({ id }) => id).with(9, 'REQUEST_KEY_USED'),
    );
    await runs[11]!.result();
    await runs[7]!.cancel();
    const ends = await Promise.all(runs.map((run) => run.result().catch(codeOf)));
    assert.deepEqual(
      ends,
      range(12).map((n) => (n === 7 ? 'RUN_CANCELLED' : n)),
    );
  });

  await step('return large, empty and repeated results', async () => {
    const inputs = [...range(6), undefined, 'x'.repeat(20_000), 'y'.repeat(100_000)];
    const runs = await Promise.all(inputs.map((input) => skein.submit(echo, input)));
    for (const round of ['first', 'second'])
      assert.deepEqual(await Promise.all(runs.map((run) => run.result())), inputs, round);
  });

  await step('do not send a job that was aborted while it waited', async () => {
    const abort = new AbortController();
    const others = checkBurst(skein, 20);
    const aborted = skein.run(echo, 1, { key: 'aborted', signal: abort.signal });
    abort.abort(new Error('enough'));
    await Promise.all([others, assert.rejects(aborted, /enough/)]);
    assert.equal(await skein.run(echo, 2, { key: 'aborted' }), 2);
  });

  await step('count towards the rate and the scope of a token one by one', async () => {
    const token = await cli(cluster, leader, 'token create app --start echo --rate 3');
    const jobs = range(5).map((n) => ({ requestKey: `rate-${n}`, ...(n === 1 && { mutex: 'm' }) }));
    const response = await fetch(`${api[0]}/api/v1/triggers/echo:batch`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ jobs }),
    });
    const answer = (await response.json()) as BatchAnswerJson;
    assert.deepEqual(
      answer.jobs.map(({ refused }) => refused?.status ?? 202),
      [202, 403, 202, 429, 429],
    );
  });

  await step('leave nothing that keeps the program alive', async () => {
    const program = `import { connect } from 'skein/tasks';
      const skein = connect({ api: process.argv[1] });
      for (const n of [1, 2, 3]) await (await skein.trigger('echo', n)).result();
      setImmediate(() => console.log(process.getActiveResourcesInfo().join()));`;
    const { stdout } = await evaluate(import.meta.dirname, program, api[0]!);
    assert.doesNotMatch(stdout, /TCP|Timeout/);
  });

  await step('of the last release work on these nodes', async () => {
    if (old.skip !== undefined) return;
    const directory = cluster.newDirectory();
    mkdirSync(join(directory, 'node_modules'));
    symlinkSync(dirname(dirname(old.program)), join(directory, 'node_modules/skein'));
    writeFileSync(
      join(directory, 'tasks.mjs'),
      `import { defineTasks } from 'skein/tasks';
      export const same = defineTasks(import.meta.filename)('same', { fn: (n) => n });`,
    );
    const program = `import { connect } from 'skein/tasks';
      const { same } = await import(process.cwd() + '/tasks.mjs');
      const skein = connect({ api: process.argv[1] });
      const call = async (_, n) =>
        n % 2 === 0 ? skein.run(same, n) : (await skein.trigger('echo', n)).result();
      console.log((await Promise.all(Array.from({ length: 50 }, call))).join());`;
    const { stdout } = await evaluate(directory, program, api[0]!);
    assert.equal(stdout.trim(), range(50).join());
  });

  await step('return every result once although the leader is killed', async () => {
    const countRuns = async () =>
      (await (await cluster.leader()).get<{ count: number }>('/api/v1/runs?name=echo')).count;
    const before = await countRuns();
    const current = await cluster.leader();
    const results = range(1500).map((n) => call(skein, n));
    await results[10];
    await cluster.kill(current);
    assert.deepEqual(await Promise.all(results), range(1500));
    assert.equal(await countRuns(), before + 1500);
  });
});

scenario('bursts of jobs on a node of the last release', { skip: old.skip }, async (cluster) => {
  const node = await cluster.launch('old', { program: old.program, bootstrap: [] });
  await cluster.ready();
  await cli(cluster, node, `trigger add ${TASKS}#echo`);
  const skein = connect({ dataDir: node.dataDir });
  await checkBurst(skein, 100);
  for (const n of range(4)) assert.equal(await call(skein, n), n);
});

scenario(
  'a first burst beside a leader of the last release',
  { skip: old.skip },
  async (cluster) => {
    const leader = await cluster.launch('old', { program: old.program, bootstrap: [] });
    await cluster.ready();
    const [first, second] = [await cluster.launch('first'), await cluster.launch('second')];
    await cluster.ready();
    await cli(cluster, leader, `trigger add ${TASKS}#echo`);
    const api = [(await first.status()).httpUrl, (await second.status()).httpUrl];
    // Another node replays the ends than the one that has accepted the jobs.
    await checkFirstBurst({ api, token: first.token }, second, () => cluster.kill(first));
  },
);

/** Runs a program with the `skein/tasks` of the checkout that contains `cwd`. */
function evaluate(cwd: string, program: string, argument: string) {
  return promisify(execFile)(process.execPath, ['--input-type=module', '-e', program, argument], {
    cwd,
  });
}
