/** What tasks must do, both in `runLocally` and on a node. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Task } from 'skein/tasks';
import * as tasks from './sample-tasks.ts';

export type Runner = <I, R>(task: Task<I, R>, input: NoInfer<I>) => Promise<R>;

export const awkward = [
  new Date(0),
  new Map([[1n, new Set([NaN])]]),
  Buffer.from('hi'),
  '${{ secrets.X }}',
  { z: -0, 'New York': 1 },
  undefined,
  null,
  '',
  [],
  '1.0',
];

export const cases: Record<string, (run: Runner) => Promise<void>> = {
  async 'passes inputs and results unchanged'(run) {
    for (const input of [awkward, undefined, Buffer.alloc(100_000, 1)])
      assert.deepEqual(await run(tasks.relay, input), input);
  },
  async 'gives a strictly cached task its input'(run) {
    assert.deepEqual([await run(tasks.strict, 1), await run(tasks.strict, 2)], [2, 3]);
  },
  async 'returns cached results like new ones'(run) {
    for (const list of [[1n], [1n], [2n, 1n]])
      assert.deepEqual(await run(tasks.cached, { list }), list);
  },
  async 'fans out over a result, and over the results of that'(run) {
    for (const list of [awkward, []]) {
      assert.deepEqual(await run(tasks.unwrapped, { list }), list);
      assert.deepEqual(await run(tasks.gathered, { list }), { list, unwrapped: list });
    }
  },
  async 'gives an item the input and the whole list'(run) {
    const share = [4, [4, 4]];
    assert.deepEqual(await run(tasks.shares, { list: [0, 0] }), [share, share]);
  },
  async 'runs the dependents of a skipped task without its result and files'(run) {
    assert.deepEqual(await run(tasks.afterSkip, { runs: true }), [1, 'noted']);
    assert.deepEqual(await run(tasks.afterSkip, { runs: false }), [undefined, undefined]);
    assert.equal(await run(tasks.optional, { runs: false }), undefined);
    assert.equal(await run(tasks.skippedItems, { list: [1] }), undefined);
    assert.equal(await run(tasks.alarm, 1), undefined);
  },
  async 'continues without the results of excused failures'(run) {
    for (const list of [[1, null, 3], [null]]) {
      const some = list.filter((element) => element !== null);
      assert.deepEqual(await run(tasks.some, { list }), some);
      assert.deepEqual(await run(tasks.tolerant, { list }), {
        excused: undefined,
        some,
        survivors: some,
      });
    }
  },
  async 'retries a task'(run) {
    assert.equal(await run(tasks.retried, undefined), 2);
  },
  async 'does not retry an error that `retry.never` names'(run) {
    for (const how of ['class', 'subclass', 'name'])
      await assert.rejects(run(tasks.ending, how), { code: 'MODULE_THREW' }, how);
    assert.equal(await run(tasks.ending, 'other'), 'retried');
  },
  async 'does not retry a result that cannot be sent'(run) {
    await assert.rejects(run(tasks.ending, 'unsendable'), /WeakMap/);
    await assert.rejects(run(tasks.endingItems, { list: ['unsendable'] }), /WeakMap/);
    await assert.rejects(run(tasks.ending, 'huge'), { code: 'MODULE_OUTPUT' });
  },
  async 'runs only the cleanup after a failure'(run) {
    const directory = await mkdtemp(path.join(tmpdir(), 'skein-cleanup-'));
    const file = path.join(directory, 'seen');
    await assert.rejects(run(tasks.cleanup, file), /out of range/);
    assert.equal(await readFile(file, 'utf8'), 'undefined');
    await rm(directory, { recursive: true });
  },
  async 'refuses what cannot be sent'(run) {
    await assert.rejects(run(tasks.echo, { f() {} }), /input\.f is a function/);
    await assert.rejects(run(tasks.unsendable, 0), /result\.a\[0\] is a Promise/);
    await assert.rejects(run(tasks.huge, 0), /list it under `outputs`/);
  },
  async 'runs commands'(run) {
    assert.deepEqual(await run(tasks.command, 'ls; echo $WHO'), {
      exitCode: 0,
      stdout: 'Ada\n',
      stderr: '',
    });
    assert.deepEqual(await run(tasks.program, '$a b'), {
      exitCode: 4,
      stdout: '$a b!\n',
      stderr: '',
    });
    await assert.rejects(run(tasks.command, 'echo why >&2; false; true'), /exit code 1: why/);
  },
  async 'passes source files and artifacts'(run) {
    assert.equal(await run(tasks.greeting, 0), 'hello\n');
    assert.deepEqual(await run(tasks.listing, { list: [1, 2] }), [
      ['dist', 'dist/greeting.txt'],
      ['0', '0/page.txt', '1', '1/page.txt'],
    ]);
  },
};
