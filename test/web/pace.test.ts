/** Tests that redraw requests are coalesced. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { Pace } from '../../src/web/ui/redraw.ts';

test('requests are coalesced, and a request during a redraw schedules another', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let drawn = 0;
  const pace = new Pace(() => {
    drawn += 1;
    if (drawn === 1) pace.ask();
  });
  for (let i = 0; i < 10; i++) pace.ask();
  assert.equal(drawn, 0);
  t.mock.timers.tick(16);
  assert.equal(drawn, 1);
  // Advance through three timers: the end of the redraw, the pause, and the next redraw.
  for (let i = 0; i < 3; i++) t.mock.timers.tick(100);
  assert.equal(drawn, 2);
  pace.ask();
  pace.end();
  t.mock.timers.tick(10_000);
  assert.equal(drawn, 2);
});
