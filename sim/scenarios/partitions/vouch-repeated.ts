/**
 * A request to recover and vouch is interrupted after it has confirmed the last absent node. Its
 * retry finds nothing left to do, and must still report success.
 */
import { absentNodes } from '../../../src/core/cell/rules/partitions/diverged-cells.ts';
import { recoverAndVouch } from '../../../src/runtime/takeover/vouched-recovery.ts';
import { run } from '../../../src/runtime/flow.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { Scenario } from '../scenario.ts';

export const vouchRepeated: Scenario = {
  name: 'vouch-repeated',
  description: 'the retry of an interrupted `cluster recover --vouch` succeeds',
  proof: { mutants: ['repeated-vouch-refused'], invariants: ['L9'] },
  scenery: { nodes: 2, takeover: 'two' },
  play(scene) {
    const leader = scene.newLeader();
    const standby = scene.others(leader)[0]!;
    scene.demandSuccess(scene.submit(modulesOf(1, { kind: 'ok', durationMs: 0 })), 5000);
    scene.crash(leader, 'power');
    scene.demandTakeover(standby);

    const { process, runtime } = standby.incarnation!;
    const demandAnswer = (key: string, expected: string, wanted = (): boolean => true): void => {
      let answer = 'none';
      process.run(() =>
        run(recoverAndVouch(runtime, key, 'an operator'), {
          wanted,
          done: (error) => void (answer = error?.code ?? 'ok'),
        }),
      );
      scene.run(1000);
      scene.demand('L9', answer === expected, `the answer was ${answer} instead of ${expected}`);
    };
    demandAnswer('first', 'none', () => absentNodes(scene.replica(standby).state).length > 0);
    demandAnswer('first', 'ok');
    demandAnswer('second', 'REQUEST_INVALID');
  },
};
