/** Schedules wait after the only voter has restarted. The wait must not lose or reorder their times. */
import assert from 'node:assert/strict';
import test from 'node:test';
import type { TriggerSettings } from '../../../../src/records/automation/trigger.ts';
import { cron, iso, MINUTE, Schedules } from './schedules.ts';

const MISSED = '2026-05-01T03:00';

/** Returns a node that was off at its scheduled time, and has been waiting for a second. */
function restarted(on: Partial<TriggerSettings> = {}, lateMs = 10 * MINUTE): Schedules {
  const node = new Schedules('2026-05-01T02:00');
  node.endsRuns = false;
  node.put({ ...cron('0 3 * * *'), ...on });
  node.wall = Date.parse(`${MISSED}Z`) + lateMs;
  node.isRestarting = true;
  node.elect();
  node.drift(0.25);
  node.pass(1000);
  return node;
}

function endWait(node: Schedules): void {
  node.pass(15_000, 1000);
  node.isRestarting = false;
  node.pass(2000, 100);
}

test('a missed time fires only when the wait has ended', () => {
  const node = restarted();
  node.expectRequest('trigger', 'another');
  assert.deepEqual(node.history(), []);
  endWait(node);
  assert.deepEqual(node.fired.map(iso), [MISSED]);
});

test('the wait does not use up the catch-up window, and does not revive a late time', () => {
  const outcomes = [50_000, 61_000].map((lateMs) => {
    const node = restarted({ catchUpMs: MINUTE }, lateMs);
    endWait(node);
    return node.history();
  });
  assert.deepEqual(outcomes, [[`${MISSED} fired`], [`${MISSED} late`]]);
});

test('a missed time fires before an edit or a pause that arrives during the wait', () => {
  const changes = [
    (node: Schedules) => node.put(cron('0 4 * * *')),
    (node: Schedules) => node.change('pause'),
  ];
  for (const change of changes) {
    const node = restarted();
    node.expectRequest('trigger');
    change(node);
    endWait(node);
    assert.deepEqual(node.history(), [`${MISSED} fired`]);
  }
});

for (const overlap of ['default', 'replace'] as const)
  test(`with the ${overlap} overlap, a missed time goes before a manual run during the wait`, () => {
    const node = restarted({ overlap });
    node.expectRequest('fire');
    node.fire('by hand', { kind: 'manual' });
    endWait(node);
    const runs = [...node.cell.state.runs.values()];
    assert.deepEqual(
      runs.map(({ spec }) => spec.trigger!.kind),
      ['schedule', 'manual'],
    );
    assert.notEqual(runs[1]!.phase, 'cancelled');
  });
