import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kernel } from '../../../sim/kernel/kernel.ts';
import { HostLinks, type Link } from '../../../sim/ports/host-links.ts';

/** Sends 1,000 bytes over each route at once, and returns when each has passed. */
function passingTimes(...routes: Link[][]): number[] {
  const kernel = new Kernel();
  const links = new HostLinks(kernel);
  const times: number[] = [];
  for (const [at, route] of routes.entries())
    links.send(route, route, 1000, () => void (times[at] = Math.round(kernel.now)));
  kernel.run(10_000);
  return times;
}

const unlimited = { bytesPerMs: Infinity };

test('streams share a link equally', () => {
  const uplink = { bytesPerMs: 10 };
  assert.deepEqual(passingTimes([uplink, unlimited], [uplink, unlimited]), [200, 200]);
});

test('a slow receiver leaves the rest of the uplink to a fast one', () => {
  const uplink = { bytesPerMs: 11 };
  assert.deepEqual(passingTimes([uplink, { bytesPerMs: 1 }], [uplink, unlimited]), [1000, 100]);
});

test('the frames of one stream pass in order', () => {
  const route = [{ bytesPerMs: 10 }];
  assert.deepEqual(passingTimes(route, route), [100, 200]);
});
