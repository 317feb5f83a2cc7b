/**
 * Nodes are reconfigured one at a time, so their timeouts differ. Here the leader has the longest
 * election timeout that the options allow, and the others have the shortest timeouts.
 */
import { resolveTiming } from '../../../src/options/timeouts.ts';
import type { Timing } from '../../../src/runtime/init.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

function timingWith(flags: Readonly<Record<string, string>>): Timing {
  return resolveTiming('default', (flag, parse, otherwise) => {
    const text = flags[flag];
    return text === undefined ? otherwise : parse(text, flag);
  });
}

const LONG = { 'election-timeout': '2s', 'node-timeout': '1m', 'quorum-timeout': '2m' };
const SHORT = { 'reconnect-timeout': '100ms', 'voter-timeout': '5s' };

export const mixedTimeouts: Scenario = {
  name: 'mixed-timeouts',
  description:
    'nodes with different timeouts keep their leader, and exclusive modules never overlap',
  proof: { mutants: ['effectful-released-early'], invariants: ['S20'] },
  scenery: { nodes: 3, network: { cutNoticedMinMs: 200, cutNoticedMaxMs: 400 } },
  play(scene) {
    scene.blackout();
    for (const node of scene.cluster.nodes) node.timing = timingWith(LONG);
    scene.bootAll();
    scene.run(10_000);
    const patient = scene.newLeader();
    for (const node of scene.others(patient)) {
      scene.crash(node);
      node.timing = timingWith(SHORT);
      scene.boot(node);
      scene.run(3000);
    }
    // The cell becomes idle, and its heartbeats slow down.
    scene.run(30_000);
    scene.demand('L1', scene.leader === patient, 'an idle leader was replaced');

    const key = scene.submit(modulesOf(3, { kind: 'ok', durationMs: 20_000 }, { effectful: true }));
    scene.run(1000);
    scene.isolate(patient);
    scene.run(9000);
    const all = scene.executionsOf(key);
    const first = all.find(({ node }) => node === patient.id)!;
    const next = all.find((other) => other.module === first.module && other !== first);
    scene.demand('L3', next !== undefined, 'the new leader did not apply its own node timeout');
    scene.demand(
      'S20',
      first.end === 'stopped' && first.endedAt <= next!.startedAt,
      'the module was restarted before its first execution ended',
    );
    scene.healAll();
    scene.demandSuccess(key, 60_000);
  },
};
