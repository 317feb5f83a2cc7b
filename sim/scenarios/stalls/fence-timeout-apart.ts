/**
 * A standby that runs an effectful module is partitioned under a long fence timeout. Neither side may
 * start the module again before its lease has ended, and no longer timeout is granted meanwhile.
 */
import {
  fenceGrants,
  grantedFenceMs,
  wantedFenceMs,
} from '../../../src/core/cell/tables/fence-timeout.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { fenceTimeoutWrite } from '../../workload/fence-timeouts.ts';
import { merge, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandUninterrupted, setFenceTimeout } from './script.ts';

const TIMEOUT_MS = 30_000;

export const fenceTimeoutApart: Scenario = {
  name: 'fence-timeout-apart',
  description:
    'a standby takes over only when its lease has ended, and the timeout survives the merge',
  proof: { mutants: ['lease-outlives-cell'], invariants: ['S20'] },
  scenery: { ...TWO_NODES, slots: 1 },
  play(scene) {
    const [first, second] = pairOf(scene);
    setFenceTimeout(scene, TIMEOUT_MS, 'long');
    // The effect must run on the standby, and the leader must have a slot for it later.
    send(scene, first, drain(first, true));
    const key = scene.submit(
      modulesOf(1, { kind: 'ok', durationMs: 80_000 }, { effectful: true, timeoutMs: 0 }),
    );
    scene.until('the effect to start', () => scene.executionsOf(key).length === 1, 10_000, 10);
    send(scene, first, drain(first, false));
    scene.isolate(second);
    scene.run(TIMEOUT_MS - 2000);
    demandUninterrupted(scene, key, 'a partition within the fence timeout');
    scene.demandTakeover(second);
    const isTakenOver = (): boolean => scene.executionsOf(key).length === 2;
    scene.demandWithin('L3', TIMEOUT_MS, isTakenOver, 'the leader did not take the module over');

    // The second node would not wait for a longer timeout, so it is not granted before the merge.
    send(scene, first, fenceTimeoutWrite(2 * TIMEOUT_MS, 'longer'));
    scene.run(3000);
    const granted = (): number => grantedFenceMs(scene.replica(scene.leader).state);
    const isPostponed = grantedFenceMs(scene.replica(first).state) === TIMEOUT_MS;
    scene.demand('S20', isPostponed, 'a longer timeout was granted during the partition');
    merge(scene);
    send(scene, second, fenceTimeoutWrite(TIMEOUT_MS, 'long'));
    scene.demandWithin(
      'L3',
      60_000,
      () => granted() === 2 * TIMEOUT_MS,
      'the longer timeout was not granted',
    );
    const { state } = scene.replica(second);
    scene.demand(
      'S47',
      wantedFenceMs(state) === 2 * TIMEOUT_MS,
      'a resent write took effect again',
    );
    scene.demandSuccess(key, 120_000);
    const hasOneGrant = (): boolean => fenceGrants(scene.replica(second).state).size === 1;
    scene.demandWithin('L3', 200_000, hasOneGrant, 'the grant of the merged cell was kept');
  },
};

function drain({ id }: SimNode, on: boolean): WriteRequest {
  return { type: 'drain', node: id, on, write: `drain ${on}` };
}
