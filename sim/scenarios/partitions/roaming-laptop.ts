/**
 * The leader of two nodes is restarted with `--roaming`. It gives up the vote, takes nothing over
 * while it is away, and is not reported. The server keeps its vote even when it shuts down.
 */
import { urlOf } from '../../checkers/automation/notifications.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { merge, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { addSchedule, demandScheduledEffect, healthOn } from './second-night.ts';

export const roamingLaptop: Scenario = {
  name: 'roaming-laptop',
  description: 'a roaming node gives up the vote, fires no schedule and is not reported as offline',
  proof: {
    mutants: ['roaming-votes', 'roaming-takes-over', 'roaming-reported'],
    invariants: ['L5', 'S60', 'S71'],
  },
  scenery: TWO_NODES,
  play(scene) {
    const [laptop, server] = pairOf(scene);
    addSchedule(scene, laptop);
    send(scene, laptop, addReceiver(laptop, 'ops', ['offline', 'stalled']));
    scene.crash(laptop, 'process');
    laptop.capabilities = { roaming: true };
    scene.boot(laptop);
    scene.run(8000);
    scene.demand('L5', scene.newLeader() === server, 'the roaming node still leads');

    scene.isolate(laptop);
    const runs = scene.replica(laptop).state.runs.size;
    scene.run(80_000);
    // One run may have been on its way when the laptop left.
    const fired = scene.replica(laptop).state.runs.size - runs;
    scene.demand('S60', fired <= 1, `the roaming node fired ${fired} scheduled times`);
    const sent = scene.cluster.receivers.accepted(urlOf('ops')).map(({ event }) => event);
    scene.demand('S71', sent.length === 0, `its absence was reported as ${sent.join()}`);
    scene.demand('S47', healthOn(laptop).severity === 'warning', 'the laptop shows no warning');
    // After a restart, the server knows the laptop only from its log.
    for (const restarts of [false, true]) {
      if (restarts) {
        scene.crash(server, 'process');
        scene.boot(server);
        scene.run(3000);
      }
      const { severity, summary, away = [] } = healthOn(server);
      const isAway = severity === 'ok' && away.join() === laptop.name;
      scene.demand('S47', isAway, `the server reports: ${summary}`);
    }

    merge(scene);
    scene.demandWithin('L5', 5000, scene.leave(server), 'the server waits for the roaming node');
    scene.crash(laptop, 'power');
    scene.boot(server);
    demandScheduledEffect(scene, 'after the server was restarted without the laptop');
  },
};
