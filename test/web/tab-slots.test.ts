/** Tests how the tabs of one browser share its connections to a node. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { TabSlots } from '../../src/web/api/tab-slots.ts';

test('the oldest browser tabs keep their event streams, and newer tabs poll until a connection is free', () => {
  const tabs = ['1', '2', '3'].map((tab) => new TabSlots(tab));
  const [first, second, third] = tabs as [TabSlots, TabSlots, TabSlots];
  for (const tab of tabs) tab.wanted = 3;
  const free = (now: number): number[] => tabs.map((tab) => tab.free(now));
  assert.equal(third.free(0), 4, 'alone');
  assert.equal(third.receive(first.announcement, 0), true);
  assert.equal(third.receive(first.announcement, 1000), false);
  first.receive(third.announcement, 0);
  second.receive(first.announcement, 0);
  third.receive(second.announcement, 5000);
  assert.deepEqual(free(5000), [4, 1, 0]);
  // The second tab is now hidden, and the first was closed without notice.
  second.wanted = 0;
  third.receive(second.announcement, 6000);
  assert.equal(third.free(6000), 1);
  assert.equal(third.free(9000), 4);
});
