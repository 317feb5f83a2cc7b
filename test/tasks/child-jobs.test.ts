/** How a task starts jobs. `runLocally` and a node share this code. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, defineTasks, runLocally, type TriggeredJob } from '../../src/tasks/index.ts';
import { ChildJobs } from '../../src/tasks/node/child-jobs.ts';

const skein = connect();

async function jobsOf(fn: (attempt: number) => unknown): Promise<TriggeredJob[]> {
  const started: TriggeredJob[] = [];
  const parent = defineTasks(import.meta.filename)('parent', {
    retry: 2,
    fn: (_, { attempt }) => fn(attempt),
  });
  await runLocally(parent, undefined, { onTrigger: (job) => started.push(job) });
  return started;
}

test('passes the name, the input and the options to `onTrigger`', async () => {
  const job = {
    name: 'mail',
    input: new Set([1n]),
    options: { delay: '1h', mutex: 'ada' },
  } as const;
  assert.deepEqual(await jobsOf(() => skein.trigger(job.name, job.input, job.options)), [job]);
});

test('without `onTrigger`, a task cannot reach a cluster', async () => {
  const task = defineTasks(import.meta.filename);
  const starts = task('starts', { fn: () => skein.trigger('mail') });
  await assert.rejects(runLocally(starts), /"mail".*`onTrigger`/);
  const attaches = task('attaches', { fn: () => void skein.attach('id') });
  await assert.rejects(runLocally(attaches), /only `trigger` works/);
});

test('`onTrigger` has an ordinary client, so that it can forward a job', async () => {
  const parent = defineTasks(import.meta.filename)('parent', { fn: () => skein.trigger('mail') });
  const ids: string[] = [];
  await runLocally(parent, undefined, {
    onTrigger: () => nextTurn().then(() => ids.push(skein.attach('id').id)),
  });
  assert.deepEqual(ids, ['id']);
});

test('a retry starts only the jobs that the first attempt did not start', async () => {
  const started = await jobsOf(async (attempt) => {
    for (const to of attempt === 1 ? 'aab' : 'cbaaa') await skein.trigger('mail', to);
    await skein.trigger('mail', attempt, { key: 'own' });
    await skein.trigger('mail', 'x', { delay: `${attempt}h` });
    await skein.trigger('mail', 'y', { delay: '1h', debounce: `page-${attempt}` });
    if (attempt === 1) throw new Error('busy');
  });
  assert.equal(started.map(({ input }) => input).join(''), 'aab1xycay');
});

test('refuses what a task cannot do on a node', async () => {
  const refusals: [() => unknown, RegExp][] = [
    [async () => (await skein.trigger('mail')).result(), /only its `id`/],
    [() => skein.submitFile('absent.yaml'), /only `trigger` works/],
    [() => skein.attach('id'), /only `trigger` works/],
    [() => connect({ dataDir: import.meta.dirname }).trigger('mail'), /without `api`/],
    [() => skein.trigger('mail', 1, { jobId: 1 } as never), /no option jobId/],
  ];
  for (const [fn, message] of refusals) await assert.rejects(jobsOf(fn), message);
});

test('a key is any text, and one that a header can carry stays as it is', async () => {
  const keys: string[] = [];
  const jobs = new ChildJobs('parent', async ({ key }) => String(keys.push(key)));
  const given = ['order-7', 'a+1@b.c', 'a_1@b.c', '\ud800', '\ud801', 'x'.repeat(500)];
  for (const key of given) await jobs.trigger({}, 'mail', 1, { key });
  assert.deepEqual([keys[0], new Set(keys).size], ['order-7', given.length]);
  for (const key of keys) assert.match(key, /^[\w.:-]{1,120}$/);
});

test('a call that is repeated after an error keeps its key', async () => {
  const keys: string[] = [];
  const jobs = new ChildJobs('parent', async ({ key }) => {
    keys.push(key);
    if (keys.length === 1) throw new Error('the reply was lost');
    return 'id';
  });
  await assert.rejects(jobs.trigger({}, 'mail'), /lost/);
  await Promise.all([jobs.trigger({}, 'mail'), jobs.trigger({}, 'mail')]);
  assert.deepEqual(
    keys.map((key) => keys.indexOf(key)),
    [0, 0, 2],
  );
});

test('a task ends only after its unawaited requests, and starts nothing later', async () => {
  let sent = 0;
  const jobs = new ChildJobs('parent', async () => String(++sent));
  for (let at = 0; at < 200; at++) void jobs.trigger({}, 'mail');
  await jobs.end();
  assert.equal(sent, 200);
  await assert.rejects(jobs.trigger({}, 'mail'), /the task has ended/);
});

test('the last job with a `debounce` key follows the earlier ones, even if one fails', async () => {
  const settled: string[] = [];
  const jobs = new ChildJobs('parent', async (_, input) => {
    if (input === '1') await nextTurn();
    settled.push(input);
    if (input === '1') throw new Error('refused');
    return 'id';
  });
  const start = (input: number, debounce: string) =>
    jobs.trigger({}, 'index', input, { delay: '1h', debounce });
  await Promise.allSettled([start(1, 'page'), start(2, 'page'), start(3, 'other')]);
  assert.deepEqual(settled, ['3', '1', '2']);
});
