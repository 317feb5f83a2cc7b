/** Goal: the last ten minutes of a node's resource usage are kept, and no more. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { nodeId } from '../../../src/core/lib/ids.ts';
import { UsageHistory } from '../../../src/runtime/cluster/usage-history.ts';

const node = nodeId('a');
const room = { memoryUsed: 7, diskFree: 8, diskTotal: 9 };

test('the usage history stores samples by arrival time, with null for missing values', () => {
  const history = new UsageHistory();
  for (const [seconds, load] of [
    [0, 1],
    [2, 2],
    [5, 3],
    [21, 4],
  ] as const)
    history.note(node, seconds * 1000, { load, slotsUsed: 0, ...(load > 2 && { room }) });
  const { stepMs, load, memoryUsed, diskFree } = history.of(node, 29_000);
  assert.deepEqual([stepMs, load.length], [5000, 120]);
  assert.deepEqual(load.slice(-7), [null, 2, 3, null, null, 4, null]);
  assert.deepEqual(memoryUsed.slice(-7), [null, null, 7, null, null, 7, null]);
  assert.deepEqual(diskFree.slice(-7), [null, null, 8, null, null, 8, null]);
  assert.ok(history.of(nodeId('b'), 0).load.every((value) => value === null));
});

test('the usage history drops samples older than ten minutes, even after a long gap in reporting', () => {
  const history = new UsageHistory();
  for (let at = 0; at < 3_600_000; at += 2000) history.note(node, at, { load: at, slotsUsed: 0 });
  assert.ok(
    history
      .of(node, 3_600_000)
      .load.slice(0, -1)
      .every((load) => load! > 2_990_000),
  );
  history.note(node, 3_900_000, { load: 1, slotsUsed: 0 });
  const after = history.of(node, 3_900_000).load;
  assert.equal(after.filter((load) => load !== null).length, 60);
  history.note(node, 9_900_000, { load: 1, slotsUsed: 0 });
  assert.equal(history.of(node, 9_900_000).load.filter((load) => load !== null).length, 1);
  assert.ok(history.of(node, 99_900_000).load.every((load) => load === null));
});
