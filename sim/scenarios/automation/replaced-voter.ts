/**
 * The only voter is off for a while, and its standby takes over. When the voter starts again, its
 * log says that scheduled times were missed and that a commit is green. Neither is true any more.
 */
import { standInRun } from '../../../src/features/triggers/core/occasions/stand-ins.ts';
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import { urlOf } from '../../checkers/automation/notifications.ts';
import { every } from '../../ports/schedule.ts';
import { TRIGGER } from '../../repositories/client.ts';
import { SimForge, repositorySettings } from '../../repositories/forge.ts';
import { MAIN } from '../../repositories/pipeline-file.ts';
import type { SimNode } from '../../sim-node.ts';
import { addReceiver } from '../../workload/notifying.ts';
import { setSecret } from '../../workload/secrets.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { chain, merge, pairOf, send, TWO_NODES } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const OFF_MS = 90_000;
/** The time in which the restarted voter reaches the forge, but has not found its standby. */
const SEARCH_MS = 8000;

export const replacedVoter: Scenario = {
  name: 'replaced-voter',
  description:
    'a replaced voter restarts, and neither reports missed times nor sets an outdated status',
  proof: { mutants: ['no-look-around'], invariants: ['L41', 'S74'] },
  scenery: { ...TWO_NODES, capabilities: { tools: ownTools } },
  play(scene) {
    const [first, second] = pairOf(scene);
    const forge = new SimForge(scene.cluster);
    addTriggers(scene, first);
    const commit = forge.graph.add({ kind: 'fails-on-main' });
    const shown = (): string | undefined => forge.statuses.get(`${commit} push`)?.state;
    forge.push({ ref: 'refs/heads/topic', commit });
    scene.demandWithin('L41', 10_000, () => shown() === 'succeeded', 'the topic is not green');

    scene.crash(first, 'power');
    scene.demandTakeover(second);
    forge.push({ ref: MAIN, commit });
    scene.run(OFF_MS);
    scene.demand('L41', shown() === 'failed', 'the failure on main is not shown');

    scene.isolate(first);
    scene.boot(first);
    scene.run(SEARCH_MS);
    scene.demand('L41', shown() === 'failed', 'the restarted voter has turned the commit green');
    merge(scene);
    const missed = scene.cluster.receivers.accepted(urlOf('ops'));
    scene.demand('S74', missed.length === 0, 'times that ran were reported as missed');
  },
};

function addTriggers(scene: Scene, leader: SimNode): void {
  for (const [at, name] of ['TOKEN', 'DEPLOY'].entries())
    send(scene, leader, setSecret(leader, name, at));
  send(scene, leader, addReceiver(leader, 'ops', ['failure'], 'report'));
  const client = new TriggerClient();
  client.put(leader, TRIGGER, { repository: repositorySettings(2000) }, standInRun(TRIGGER));
  const modules = chain(10).map((module) => ({ ...module, hasNoEffects: true }));
  const report = { name: 'report', params: {}, env: {}, bundles: {}, modules };
  client.put(leader, 'report', { schedule: [every(30_000)] }, report);
  scene.run(3000);
}
