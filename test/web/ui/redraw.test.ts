/** Tests that redraw requests are coalesced. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { RedrawScheduler } from '../../../src/web/ui/redraw.ts';

test('redraw requests are coalesced, and a request made during a redraw schedules another redraw', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let drawn = 0;
  const pace = new RedrawScheduler(() => {
    drawn += 1;
    if (drawn === 1) pace.schedule();
  });
  for (let i = 0; i < 10; i++) pace.schedule();
  assert.equal(drawn, 0);
  t.mock.timers.tick(16);
  assert.equal(drawn, 1);
  t.mock.timers.tick(1);
  assert.equal(drawn, 1);
  // The next redraw begins as soon as the pause ends.
  t.mock.timers.tick(60_000);
  assert.equal(drawn, 2);
  for (let i = 0; i < 2; i++) t.mock.timers.tick(60_000);
  pace.schedule();
  pace.end();
  t.mock.timers.tick(10_000);
  assert.equal(drawn, 2);
});
