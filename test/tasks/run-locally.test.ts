import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { defineTasks, runLocally, TaskError } from '../../src/tasks/index.ts';
import { stdout } from '../../src/terminal/standard-streams.ts';
import { cases } from './support/cases.ts';
import { build, echo, relay } from './support/sample-tasks.ts';

const task = defineTasks(import.meta.filename);
const fn = (): number => 1;

for (const [title, check] of Object.entries(cases)) test(title, () => check(runLocally));

test('replaces results by name', async () => {
  assert.equal(await runLocally(relay, 1, { results: { echo: 2 } }), 2);
  await assert.rejects(runLocally(relay, 1, { results: { eco: 2 } }), /"eco".* echo, relay/);
});

test('saves the outputs, and restores the current directory', async (t) => {
  const [out, home] = [await mkdtemp(`${tmpdir()}/skein-out-`), process.cwd()];
  t.after(() => rm(out, { recursive: true }));
  await Promise.all([runLocally(build, undefined, { out }), runLocally(build)]);
  assert.equal(await readFile(`${out}/dist/greeting.txt`, 'utf8'), 'hello\n');
  assert.equal(process.cwd(), home);
});

test('names the item that failed, with its error as the cause', async () => {
  const sizes = task('sizes', { fn: () => [1, -1] });
  const texts = task.each('texts', sizes, { fn: (size) => 'x'.repeat(size) });
  const error = await runLocally(texts).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof TaskError && error.cause instanceof RangeError);
  assert.deepEqual([error.task, error.index, error.code], ['texts', 1, 'MODULE_THREW']);
});

test('stops a command when the signal aborts', async () => {
  const controller = new AbortController();
  const slow = task('slow', {
    fn: (_, { exec }) => Promise.all([exec('sleep', ['600']), Promise.resolve(controller.abort())]),
  });
  await assert.rejects(runLocally(slow, 0, { signal: controller.signal }), { name: 'AbortError' });
});

test('fails a task at its timeout, and obeys `retry.never`', async () => {
  const signals: AbortSignal[] = [];
  const stuck = task('stuck', {
    timeout: '1ms',
    retry: { attempts: 3, never: ['MODULE_TIMEOUT'] },
    fn: (_, { signal }) => new Promise(() => void signals.push(signal)),
  });
  await assert.rejects(runLocally(stuck), { code: 'MODULE_TIMEOUT', message: /ran longer than/ });
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [true],
  );
});

test('keeps a task that has timed out in its own directory', async () => {
  let isInWorkDir = false;
  const late = task('late', {
    timeout: '1ms',
    outputs: { log: 'log.txt' },
    async fn(_, { signal, workDir }) {
      await once(signal, 'abort');
      await readFile(import.meta.filename);
      isInWorkDir = process.cwd() === workDir;
    },
  });
  await assert.rejects(runLocally(late), { code: 'MODULE_TIMEOUT' });
  assert.ok(isInWorkDir);
});

test('warns once of progress that is not a fraction', async (t) => {
  const write = t.mock.method(stdout, 'write', () => undefined);
  await runLocally(
    task('percent', { fn: (_, { progress }) => [1, 50, 100].map((done) => progress(done)) }),
  );
  assert.deepEqual(
    write.mock.calls.map((call) => call.arguments[0]),
    ['warning: progress() takes a number from 0 to 1, but got 50\n'],
  );
});

test('refuses mistakes in definitions', async () => {
  assert.throws(() => task('a b', { fn }), /cannot name a task/);
  assert.throws(() => task('a', fn as never), /`fn` must be a function/);
  assert.throws(() => task('a', { fn, needs: [echo] as never }), /an object of tasks/);
  assert.throws(() => task('a', { fn, needs: { b: 'b' as never } }), /needs\.b must be a task/);
  await assert.rejects(runLocally(task('echo', { fn, needs: { echo } })), /the same name/);
  assert.throws(() => task('echo', { fn }), /two tasks are named "echo"/);
  const never = (entry: string) => ({ fn, retry: { never: ['Declined', entry] } });
  await assert.rejects(runLocally(task('f', never('MODULE_TREW'))), /MODULE_THREW/);
  await assert.rejects(runLocally(task('g', never(URIError as never))), /'URIError' in quotes/);
  const misspelt = { fn, retries: 2 };
  await assert.rejects(runLocally(task('b', misspelt)), /`retries` is not an option/);
  await assert.rejects(runLocally(task('c', { fn, priority: 99 })), /priority/);
  await assert.rejects(runLocally(task('d', { fn, needs: { build } })), /`source` differs/);
  const unset = { secrets: 'UNSET_KEY', env: { UNSET_RUN: '${{ run.id }}' } };
  assert.deepEqual(await runLocally(task('e', { ...unset, fn: (_, { env }) => env })), {});
  const reads = task('reads', { ...unset, fn: () => new URL(process.env['UNSET_KEY']!) });
  await assert.rejects(runLocally(reads), /Invalid URL\n.*gets UNSET_RUN, UNSET_KEY/);
});
