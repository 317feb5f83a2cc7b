/** A user reruns and resumes any run of a chain again and again, while the leader is lost. */
import { Recorder } from '../../history/recorder.ts';
import { SimClient } from '../../history/sim-client.ts';
import { ChainUser } from '../../workload/chains.ts';
import type { Scenario } from '../scenario.ts';

export const repeatedReruns: Scenario = {
  name: 'repeated-reruns',
  description:
    'repeated and simultaneous reruns and resumes of any run of a chain repeat no effect',
  proof: { mutants: ['chain-ignored', 'chain-requests-race'], invariants: ['S194'] },
  scenery: { nodes: 3 },
  play(scene) {
    const { cluster } = scene;
    const client = new SimClient(new Recorder({ now: () => cluster.kernel.now }), 'user');
    const user = new ChainUser(cluster, cluster.random.fork('chains'));
    user.start([client], 100);
    scene.until('the first reruns', () => user.continued >= 15, 120_000, 10);
    scene.crash(scene.leader, 'power');
    scene.until('reruns under the next leader', () => user.continued >= 25, 120_000, 10);
    user.stop();
  },
};
