import assert from 'node:assert/strict';
import test from 'node:test';
import { resolveOptions } from '../../../src/options.ts';
import type { NodeContext } from '../../../src/runtime/context.ts';
import { WorkerLease } from '../../../src/runtime/fencing/worker-lease.ts';
import { cellName } from '../../core/cell/support/cells.ts';

test('a lease that is about to end admits no new exclusive module until it is renewed', () => {
  const { timing } = resolveOptions({}, {});
  const ports = { executor: { setFenceDeadline: () => undefined } };
  const context = { timing, ports, init: {}, now: () => timing.selfFenceMs - 10 };
  const hooks = { checkSuspended: () => undefined, soleVoterMs: () => 0 };
  const lease = new WorkerLease(context as unknown as NodeContext, hooks);
  lease.renew(cellName, 0);
  assert.equal(lease.mayBegin(), true);
  assert.equal(lease.mayAccept(), false);
  lease.renew(cellName, timing.keepaliveMs);
  assert.equal(lease.mayAccept(), true);
});
