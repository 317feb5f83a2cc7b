/**
 * A laptop that took over returns the vote, and the network fails at each step of that hand-over.
 * Both sides then lead a cell, but at most one of them runs the schedule's effect.
 */
import type { SimNode } from '../../sim-node.ts';
import { merge, pairOf, partition, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { addSchedule, demandScheduledEffect, effectCount } from './second-night.ts';

export const handOverApart: Scenario = {
  name: 'hand-over-apart',
  description: 'a partition interrupts the return of the vote; effects never run on both sides',
  proof: { mutants: ['rivals-ignored'], invariants: ['S20', 'S42', 'S43', 'S61'] },
  scenery: TWO_NODES,
  play(scene) {
    const [server, laptop] = pairOf(scene);
    const isJoint = (node: SimNode): boolean => (node.replica?.config.outgoing.length ?? 0) > 0;
    const steps: Record<string, () => boolean> = {
      'the laptop has proposed the change': () => true,
      'the server has received the change': () => isJoint(server),
      'the laptop has stepped down': () => !scene.replica(laptop).leads,
      'the server leads': () => scene.replica(server).leads,
      'the server has completed the change': () => scene.replica(server).leads && !isJoint(server),
    };
    addSchedule(scene, server);
    for (const [step, isReached] of Object.entries(steps)) {
      partition(scene, laptop);
      scene.healAll();
      scene.until('the hand-over', () => isJoint(laptop), 60_000);
      scene.until(step, isReached);
      scene.isolate(laptop);
      scene.run(1000);
      const before = effectCount(scene);
      for (const node of [server, laptop]) scene.demandCell(node);
      scene.run(15_000);
      const effects = [...scene.cluster.ledger.records()].filter(({ effectful }) => effectful);
      const sides = new Set(effects.slice(before).map(({ node }) => node));
      scene.demand('S43', sides.size <= 1, `both sides ran effects after ${step}`);
      merge(scene);
      scene.demand('L5', scene.newLeader() === server, `the laptop kept the vote after ${step}`);
    }
    demandScheduledEffect(scene, 'after the last merge');
  },
};
