/**
 * Clients send and resend random audited writes while nodes lose power, on both sides of a
 * partition, and during the merge. Writes are in flight whenever a fault begins.
 */
import { AuditedWrites } from '../../workload/audited-writes.ts';
import { merge, pairOf, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';

export const auditApart: Scenario = {
  name: 'audit-apart',
  description: 'a write has one audit entry despite resends, crashes, a partition and a merge',
  proof: { mutants: ['audit-log-not-merged'], invariants: ['S180'] },
  scenery: { ...TWO_NODES, storage: { snapshotEntries: 8 } },
  play(scene) {
    const { nodes } = scene.cluster;
    const random = scene.cluster.random.fork('audited writes');
    const clients = new AuditedWrites(random);
    const write = (count: number, gapMsMax: number): void => {
      for (let sent = 0; sent < count; sent++) {
        clients.sendOne(random.pick(nodes));
        scene.run(random.between(0, gapMsMax));
      }
    };
    const crashWhileWriting = (): void => {
      write(20, 10);
      const node = random.pick(nodes);
      scene.crash(node, 'power');
      write(3, 10);
      scene.boot(node);
      scene.run(5000);
    };

    crashWhileWriting();
    const [, second] = pairOf(scene);
    write(10, 5);
    scene.isolate(second);
    write(5, 5);
    scene.demandTakeover(second);
    crashWhileWriting();
    scene.healAll();
    write(30, 200);
    crashWhileWriting();
    merge(scene);
    scene.blackout();
    scene.bootAll();
    scene.run(10_000);

    for (const node of nodes) {
      const { admin, other } = scene.replica(node).state.audit;
      const lost = [...clients.acknowledged].filter((id) => !admin.has(id) && !other.has(id));
      scene.demand('S180', lost.length === 0, `${node.name} has no entry for ${lost.join(', ')}`);
    }
    for (const node of nodes) clients.resendAll(node);
    scene.run(2000);
    const isMixed = clients.acknowledged.size > 0 && clients.refusals > 0;
    scene.demand('S180', isMixed, 'the cell must accept some writes and refuse others');
  },
};
