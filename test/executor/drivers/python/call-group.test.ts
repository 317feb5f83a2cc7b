/** When the supervisor lets a group of Python calls continue, and what it reports. */
import assert from 'node:assert/strict';
import test, { type TestContext } from 'node:test';
import {
  CallGroup,
  GROUPED_CALL_MS_MAX,
} from '../../../../src/executor/drivers/function/call-group.ts';

/** Returns a group whose first call has returned `AAAA`. */
function inSecondCall(t: TestContext): { group: CallGroup; log: string[] } {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const log: string[] = [];
  const group = new CallGroup((text) => log.push(text));
  assert.ok(group.advance('"AAAA"'));
  return { group, log };
}

test('a group that ends in time reports its results as values and logs nothing', (t) => {
  const { group, log } = inSecondCall(t);
  group.close();
  t.mock.timers.tick(GROUPED_CALL_MS_MAX);
  assert.deepEqual(JSON.parse(group.addRecordTo('{"own":1}')), {
    own: 1,
    call0: 'AAAA',
    started: 2,
  });
  assert.deepEqual(log, []);
});

test('a slow group logs its results and starts no further call', (t) => {
  const { group, log } = inSecondCall(t);
  t.mock.timers.tick(GROUPED_CALL_MS_MAX);
  assert.match(log.join(), /earlier results: AAAA /);
  assert.equal(group.advance('"BBBB"'), false);
  assert.deepEqual(JSON.parse(group.addRecordTo('{}')), { call0: 'AAAA', started: 2 });
});

test('a call that prints ends its group, and the notice precedes a flood of output', (t) => {
  const { group, log } = inSecondCall(t);
  group.beforeOutput(1);
  assert.equal(group.advance('"BBBB"'), false);
  assert.equal(log.length, 0);
  group.beforeOutput(1e6);
  group.beforeOutput(2e6);
  assert.equal(log.length, 1);
});

test('a group refuses a malformed or oversized result', (t) => {
  const { group } = inSecondCall(t);
  for (const json of ['{', '7', '""', '"a,b"', `"${'A'.repeat(4001)}"`])
    assert.equal(group.advance(json), false, json);
});
