import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { defineTasks, runLocally, TaskError } from '../../src/tasks/index.ts';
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

test('refuses mistakes in definitions', async () => {
  assert.throws(() => task('a b', { fn }), /cannot name a task/);
  assert.throws(() => task('a', fn as never), /`fn` must be a function/);
  assert.throws(() => task('a', { fn, needs: [echo] as never }), /an object of tasks/);
  assert.throws(() => task('a', { fn, needs: { b: 'b' as never } }), /needs\.b must be a task/);
  await assert.rejects(runLocally(task('echo', { fn, needs: { echo } })), /the same name/);
  assert.throws(() => task('echo', { fn }), /two tasks are named "echo"/);
  const misspelt = { fn, retries: 2 };
  await assert.rejects(runLocally(task('b', misspelt)), /`retries` is not an option/);
  await assert.rejects(runLocally(task('c', { fn, priority: 99 })), /priority/);
  await assert.rejects(runLocally(task('d', { fn, needs: { build } })), /`source` differs/);
  await assert.rejects(runLocally(task('e', { fn, secrets: 'UNSET_KEY' })), /gets UNSET_KEY/);
});
