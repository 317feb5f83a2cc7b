/** How failures and counts of a run read in the commands that show them. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { countsText, finishedCount } from '../../../src/core/lib/module-counts.ts';
import { fakeSpec } from '../../support/fake-node.ts';
import { TestBed } from '../harness.ts';

test('`runs watch`, `runs wait` and `runs view` report each failure once, and group items with similar failures', async (t) => {
  const bed = new TestBed(t);
  const { api } = await bed.serve();
  const { runId } = await api.submit(fakeSpec({ test: [] }));
  api.expand(runId, 'test', 4);
  const error = { code: 'MODULE_EXIT', message: 'exit code 2', step: 'unit tests' };
  const tails = [
    'cannot open 0.txt\n',
    'cannot open 1.txt\n',
    'disk full\n',
    'cannot open 3.txt\n',
  ];
  for (const [at, tail] of tails.entries())
    api.module(runId, `test[${at}]`, 'failed', {
      node: 'node1',
      exitCode: 2,
      tail,
      error: at === 1 ? { ...error, keptDirectory: '/data/kept/x' } : error,
    });
  api.module(runId, 'test', 'failed', { error: { code: 'MODULE_FOREACH', message: 'an item' } });
  api.finish(runId, 'failed', 'test[0] failed: MODULE_EXIT');
  const expected = [
    'FAILED test[1] on node1 in step "unit tests": MODULE_EXIT exit code 2',
    '   | cannot open 1.txt',
    '   2 more failed the same way: test[0], test[3]',
    '   Working directory on node1: /data/kept/x',
    "   Full log: skein logs 7f01 'test[1]'",
    '   List its files: skein exec --node node1 -- ls -l /data/kept/x',
    "   Reproduce it here: skein debug 7f01 'test[1]'",
    'FAILED test[2] on node1 in step "unit tests": MODULE_EXIT exit code 2',
    '   | disk full',
    "   Full log: skein logs 7f01 'test[2]'",
    "   Reproduce it here: skein debug 7f01 'test[2]'",
    'Pipeline Summary',
  ].join('\n');
  for (const verb of ['watch', 'wait', 'view']) {
    const { stdout, stderr } = await bed.run(['runs', verb, '7f01']);
    if (verb === 'wait') assert.equal(stdout, '7f01 failed\n');
    const text = (verb === 'wait' ? stderr : stdout).replaceAll('\n\n', '\n');
    assert.ok(text.slice(text.indexOf('FAILED')).startsWith(expected), text);
    assert.match(text, /\n {3}Retry: skein runs rerun 7f01 --failed\n/);
    assert.doesNotMatch(text, /Reason:/);
    if (verb !== 'view') assert.equal(text.split('exit code 2').length - 1, 2);
  }
});

test('the summary shows a count for every state that has at least one module', () => {
  const none = {
    succeeded: 0,
    failed: 0,
    claimed: 0,
    ready: 0,
    waiting: 0,
    cancelled: 0,
    skipped: 0,
  };
  assert.equal(countsText({ ...none, total: 4, succeeded: 4 }), '4');
  const mixed = {
    ...none,
    total: 9,
    succeeded: 4,
    failed: 1,
    skipped: 2,
    cancelled: 1,
    claimed: 1,
  };
  assert.equal(
    countsText(mixed, 3),
    '9 (4 succeeded, 3 of them cached, 1 failed, 1 cancelled, 2 skipped, 1 running)',
  );
  assert.equal(finishedCount(mixed), 8);
});
