/** A node offers no more slots than the system's limits allow, and reports why. */
import assert from 'node:assert/strict';
import test from 'node:test';
import { launchersAllowed, slotsAllowed } from '../../../src/executor/capabilities/slots.ts';

test('caps the number of slots to fit the open file and process limits', () => {
  assert.deepEqual(slotsAllowed(8, 1024, Infinity), { slots: 8, why: '' });
  const byFiles = slotsAllowed(300, 256, Infinity);
  assert.equal(byFiles.slots, 64);
  assert.match(byFiles.why, /^using 64 slots instead of 300: .*open files is 256 .*ulimit -n/);
  const byProcesses = slotsAllowed(300, 20_000, 100);
  assert.equal(byProcesses.slots, 18);
  assert.match(byProcesses.why, /100 more processes.*ulimit -u/);
  assert.equal(slotsAllowed(300, 20, 20).slots, 1);
  assert.equal(slotsAllowed(0, 20, 20).slots, 0, 'none were asked for');
});

test('launcher processes are limited to the resources that module slots do not need', () => {
  assert.equal(launchersAllowed(64, 256, Infinity), 0);
  assert.equal(launchersAllowed(18, 20_000, 100), 0);
  assert.equal(launchersAllowed(1, 20, 20), 0);
  assert.equal(launchersAllowed(8, 20_000, 100), 10);
  assert.equal(launchersAllowed(8, 100, Infinity), 6);
});

test('the resource limits of this host allow at least one slot', () => {
  const { slots, why } = slotsAllowed(1);
  assert.deepEqual([slots, why], [1, '']);
});
