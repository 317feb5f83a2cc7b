/** The only voter loses contact with its standby in several ways, while clients write and an effect runs. */
import { modulesOf } from '../../workload/modules.ts';
import { chain, pairOf } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import { dropConnection } from './script.ts';

const WRITE_EVERY_MS = 20;

export const lostContacts: Scenario = {
  name: 'lost-contacts',
  description: 'a lost contact starts a term that disturbs nothing, and a departure starts none',
  proof: { mutants: ['term-not-renewed'], invariants: ['S221'] },
  scenery: { nodes: 2, slots: 8 },
  play(scene) {
    const [first, second] = pairOf(scene);
    const replica = scene.replica(first);
    const { host } = first.runtime!;
    const { leader } = host;
    const effect = scene.submit(
      modulesOf(2, { kind: 'ok', durationMs: 12_000 }, { effectful: true }),
    );
    const writes = { sent: 0, committed: 0 };
    const write = (): void => {
      writes.sent += 1;
      scene.call(first, () =>
        replica.propose({ type: 'retire', now: replica.stamp(), runs: [] }, (answer) => {
          if (answer !== undefined) writes.committed += 1;
        }),
      );
    };
    const demandTerms = (count: number, what: string, ms: number, action: () => void): void => {
      const terms = (): number => replica.state.lineage.terms.at(-1)!.starts.length;
      const before = terms();
      write();
      action();
      for (let waitedMs = 0; waitedMs < ms; waitedMs += WRITE_EVERY_MS) {
        write();
        scene.run(WRITE_EVERY_MS);
      }
      scene.demand('S221', terms() - before === count, `${what} began ${terms() - before} terms`);
    };

    demandTerms(0, 'a healthy link', 2000, () => {});
    demandTerms(2, 'a reset and a reconnection', 2000, () => dropConnection(scene, first, second));
    demandTerms(1, 'silence', 3000, () => scene.cluster.pauseNode(second));
    demandTerms(1, 'the end of the silence', 2000, () => scene.cluster.resumeNode(second));
    scene.demandSuccess(effect, 30_000);
    const starts = scene.executionsOf(effect).length;
    scene.demand('S221', starts === 2, `two effects were started ${starts} times`);
    demandTerms(0, 'an orderly departure', 8000, () => scene.leave(second));
    scene.demandSuccess(scene.submit(chain(100)), 5000);
    scene.demand('S221', host.leader === leader, 'the leader has stepped down');
    const failed = writes.sent - writes.committed;
    scene.demand('S221', failed === 0, `${failed} of ${writes.sent} writes have failed`);
  },
};
