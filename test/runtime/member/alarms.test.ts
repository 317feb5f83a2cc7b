import assert from 'node:assert/strict';
import { test } from 'node:test';
import { memberId, nodeId } from '../../../src/core/lib/ids.ts';
import { Alarms } from '../../../src/runtime/member/alarms.ts';
import { FakeContext } from '../fake-context.ts';

const MEMBER = memberId(nodeId('other'), 'disk');

function recorder() {
  const reasons: string[] = [];
  return { reasons, alarm: (_member: unknown, reason: string) => void reasons.push(reason) };
}

test('a node that does not lead logs an alarm, once a minute', () => {
  const fake = new FakeContext();
  const alarms = new Alarms(fake.context);
  for (let second = 0; second < 90; second += 1) {
    alarms.raise(MEMBER, 'claims to be the leader', undefined);
    fake.pass(1000);
  }
  const logged = fake.notes.filter(({ event }) => event === 'member-suspect');
  assert.equal(logged.length, 2);
  assert.match(logged[0]!.message, /claims to be the leader/);
});

test('a new leader acts on an alarm from its election, but not on an older one', () => {
  const fake = new FakeContext();
  const alarms = new Alarms(fake.context);
  const autopilot = recorder();
  alarms.raise(memberId(nodeId('third'), 'disk'), 'old', undefined);
  fake.pass(5000);
  alarms.raise(MEMBER, 'recent', undefined);
  alarms.elected(autopilot);
  assert.deepEqual(autopilot.reasons, ['recent']);
});
