/** When the leader confirms that an item on a share has not run, and how long a worker trusts that. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { simBlobOf } from '../../../../sim/workload/files.ts';
import { LEVEL } from '../../../../src/core/cell/spec/level.ts';
import { ROW_FILES, storedFile } from '../../../../src/core/cell/spec/lists/rows.ts';
import type { InvocationSpec } from '../../../../src/core/cell/spec/types.ts';
import { advanceEvents } from '../../../../src/core/cell/state/lineage/lineage.ts';
import { nodeId } from '../../../../src/core/lib/ids.ts';
import { FirstExecutions } from '../../../../src/runtime/leader/claims/first-executions.ts';
import { FirstClaims } from '../../../../src/runtime/worker/first-claims.ts';
import { module, TestCell } from '../../../core/cell/support/cells.ts';
import { FakeContext } from '../../fake-context.ts';

const SILENCE_MS = 5000;
const node = nodeId('a');
const withShare = { capabilities: { tools: { 'share:lab': '1' } } };
const invocation: InvocationSpec = {
  words: [{ pieces: ['edit'] }],
  isShell: false,
  env: [],
  directory: 'files',
  directories: [],
  stdin: '',
  stdout: '',
  isNumbered: false,
  omitsUnchanged: true,
};
const { cid } = simBlobOf(Uint8Array.of(1));
const file = storedFile({
  kind: 'file',
  cid,
  name: 'log',
  size: 1,
  count: 1,
  share: { name: 'lab', path: 'log' },
});
const values = [{ argument: 'log', [ROW_FILES]: { argument: file } }];
const edit = module('edit', [], {
  invocation,
  rows: { param: '' },
  requires: { tools: { 'share:lab': '*' } },
  foreach: { source: { type: 'list', values }, failFast: false, parallelMax: 0 },
});

function submitted() {
  const [cell, host] = [new TestCell(), new FakeContext()];
  cell.apply({ type: 'level', level: LEVEL });
  const session = cell.open('a', withShare);
  const init = { context: host.context, state: () => cell.state, silenceMsMax: () => SILENCE_MS };
  const leader = new FirstExecutions(init);
  const run = cell.submit([edit]);
  const item = cell.module(run, 1);
  assert.ok(leader.confirm(item));
  return { cell, host, session, init, leader, run, item };
}

const doubts: Record<string, (batch: ReturnType<typeof submitted>) => void> = {
  'an earlier claim': ({ cell, run, session }) => {
    const claims = [{ run, module: 1, fence: cell.claim(run, 1, session) }];
    cell.apply({ type: 'release', claims, reason: 'lost' });
  },
  'a silence that has ended': ({ host, leader }) => {
    host.pass(SILENCE_MS + 1);
    leader.heard(node);
  },
  'the end of a session': ({ cell, session, leader }) => {
    cell.apply({ type: 'sessionExpire', session, reason: 'silent' });
    leader.heard(node);
  },
  'a merge': ({ cell, leader }) => {
    advanceEvents(cell.state, 0);
    leader.applied();
  },
  'a change of leader': (batch) => {
    batch.leader = new FirstExecutions(batch.init);
  },
};

for (const [name, cause] of Object.entries(doubts))
  test(`after ${name}, an item may have run, but not that of a later batch`, () => {
    const batch = submitted();
    cause(batch);
    const { cell, leader, item } = batch;
    assert.equal(leader.confirm(item), false);
    assert.equal(leader.confirm(cell.module(cell.submit([edit]), 1)), true);
  });

test('an item of a rerun may have run in the original run', () => {
  const { cell, leader, run } = submitted();
  cell.apply({ type: 'cancel', run, reason: '' });
  cell.apply({ type: 'rerun', requestKey: 'again', run, failedOnly: false, modules: [] });
  assert.equal(leader.confirm(cell.module(cell.index, 1)), false);
});

test('a node that replaces its session without a restart is not lost', () => {
  const { cell, leader, item } = submitted();
  cell.open('a', withShare);
  leader.heard(node);
  assert.ok(leader.confirm(item));
});

test('a worker trusts a confirmation only while the leader renews it', () => {
  const host = new FakeContext();
  const { context } = host;
  const claims = new FirstClaims(context);
  claims.sessionOpened(context.now());
  const isConfirmed = claims.watch(10);
  assert.equal(isConfirmed(), true);
  host.pass(context.timing.sessionTtlMs);
  assert.equal(isConfirmed(), false);
  const answers = [9, 10, undefined].map((disturbedAt) => {
    claims.renew(context.now(), disturbedAt);
    return isConfirmed();
  });
  assert.deepEqual(answers, [true, false, false]);
});
