/**
 * With a long fence timeout, a node keeps its effectful modules through a long stall. Every later
 * leader waits for that time, even after the timeout was shortened or in a cell that took over.
 */
import {
  fenceGrants,
  grantedFenceMs,
  longestFenceMs,
  wantedFenceMs,
} from '../../../src/core/cell/tables/fence-timeout.ts';
import { modulesOf } from '../../runner/stage.ts';
import { fenceTimeoutWrite } from '../../workload/fence-timeouts.ts';
import { merge, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { demandUninterrupted, pauseFor, setFenceTimeout, suspendFor } from './script.ts';
import type { SimNode } from '../../sim-node.ts';
import type { WriteRequest } from '../../../src/protocol/messages.ts';

const TIMEOUT_MS = 30_000;

export const fenceTimeout: Scenario = {
  name: 'fence-timeout',
  description: 'a long fence timeout outlasts stalls, and a new leader waits for it after a reset',
  proof: { mutants: ['fence-timeout-not-awaited', 'fence-grant-forgotten'], invariants: ['S20'] },
  scenery: { nodes: 5, slots: 2 },
  play(scene) {
    setFenceTimeout(scene, TIMEOUT_MS, 'long');
    const effects = modulesOf(
      5,
      { kind: 'ok', durationMs: 130_000 },
      { effectful: true, timeoutMs: 0 },
    );
    const key = scene.submit(effects);
    const worker = scene.worker();
    scene.run(1000);
    pauseFor(scene, worker, 20_000);
    scene.run(5000);
    suspendFor(scene, worker, 20_000);
    scene.run(15_000);
    demandUninterrupted(scene, key, 'a stall within the fence timeout');

    const leader = scene.newLeader();
    const lost = scene.others(leader).find((node) => node.incarnation!.executor.hasProcesses)!;
    scene.isolate(lost);
    setFenceTimeout(scene, 0, 'reset');
    scene.crash(leader);
    scene.run(1000);
    scene.boot(leader);
    scene.run(TIMEOUT_MS / 2);
    const kept = scene.executionsOf(key).filter(({ node }) => node === lost.id);
    scene.demand(
      'S20',
      kept.every(({ end }) => end === 'running'),
      'the lease ended early',
    );
    const isRestarted = (): boolean =>
      kept.every(({ name }) => scene.executionsOf(key).filter((it) => it.name === name).length > 1);
    scene.demandWithin('L3', TIMEOUT_MS, isRestarted, 'no other node took the module over');
    const isForgotten = (): boolean => longestFenceMs(scene.replica(scene.leader).state) === 0;
    scene.demandWithin('L3', 5000, isForgotten, 'the leader still waits for the long timeout');
    scene.healAll();
    scene.demandSuccess(key, 200_000);
  },
};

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

export const effectThroughMerge: Scenario = {
  name: 'effect-through-merge',
  description: 'a node without a log carries its effectful module into the merge target',
  proof: {
    argument: 'Without the notice of the close, the node kills the module at its fence deadline.',
  },
  scenery: { nodes: 3, absent: 2, slots: 1, takeover: 'two' },
  play(scene) {
    const [target, source, worker] = scene.cluster.nodes as [SimNode, SimNode, SimNode];
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 10 })), 5000);
    scene.isolate(target);
    worker.votes = false;
    scene.bootAll();
    scene.until('a second cell', () => source.replica?.state.sessions.size === 2, 30_000, 10);
    const effects = modulesOf(2, { kind: 'ok', durationMs: 40_000 }, { effectful: true });
    const key = scene.submit(effects, { node: source });
    scene.until('both effects to start', () => scene.executionsOf(key).length === 2, 5000, 10);
    scene.pause(1000);
    merge(scene);
    demandUninterrupted(scene, key, 'the merge');
    scene.demandSuccess(key, 60_000);
  },
};

function drain({ id }: SimNode, on: boolean): WriteRequest {
  return { type: 'drain', node: id, on, write: `drain ${on}` };
}
