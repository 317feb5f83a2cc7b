/**
 * With a long fence timeout, a node keeps its effectful modules through a long stall. Every later
 * leader waits for that time, even after the timeout was shortened.
 */
import { longestFenceMs } from '../../../src/core/cell/tables/fence-timeout.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';
import { demandUninterrupted, pauseFor, setFenceTimeout, suspendFor } from './script.ts';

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
