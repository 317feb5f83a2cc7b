/**
 * Developers work on a followed repository while nodes crash, the cluster splits and the forge fails.
 * The seed decides all of it. With two nodes both sides of a partition build, and with three one yields.
 */
import { standInRun } from '../../../src/features/triggers/core/occasions/stand-ins.ts';
import { ownTools } from '../../../src/core/cell/spec/builtin-tools.ts';
import { isRunFinal, type CellState } from '../../../src/core/cell/state/state.ts';
import { isApprovalRun, refOf } from '../../../src/core/cell/state/trigger-runs.ts';
import { copiesAt } from '../../../src/core/cell/tables/combined.ts';
import { COMPILE_RETRY_MS_MAX } from '../../../src/records/automation/trigger-limits.ts';
import { RepositoryChecker } from '../../checkers/automation/repositories.ts';
import type { Prng } from '../../kernel/prng.ts';
import { Developers, TRIGGER } from '../../repositories/developers.ts';
import { LATE_STATUS_MS, MAIN, repositorySettings, SimForge } from '../../repositories/forge.ts';
import { setSecret } from '../../workload/secrets.ts';
import { TriggerClient } from '../../workload/triggering.ts';
import { send } from '../apart.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const FAULTS = 4;
const IDLE_WITHIN_SECONDS = 300;

export const followedRepository: Scenario = {
  name: 'followed-repository',
  description:
    'commits run once and get their status despite random crashes, partitions and outages',
  proof: { mutants: ['unapproved-fork-runs'], invariants: ['S191'] },
  scenery: {
    nodes: 3,
    absent: 1,
    takeover: 'two',
    capabilities: { tools: ownTools },
    // Fewer heartbeats make a seed cheaper.
    timing: { heartbeatMs: 330 },
  },
  play(scene) {
    const { cluster } = scene;
    const random = cluster.random.fork('repository');
    const forge = new SimForge(cluster);
    const checker = new RepositoryChecker(cluster.report.bind(cluster), cluster.ledger, forge);
    const developers = new Developers(cluster, forge, checker);
    const client = new TriggerClient();
    const pollMs = random.pick([0, 2000, 10_000]);
    cluster.checkers.watch(checker);
    if (random.chance(0.4)) scene.bootAll();
    follow(scene, client, pollMs);

    forge.slowRate = random.pick([0, 0.1, 0.3]);
    developers.start();
    for (let fault = 0; fault < FAULTS; fault++) injectFault(scene, forge, random);
    developers.stop();
    forge.slowRate = 0;
    const isRemoved = random.chance(0.15);
    if (isRemoved) client.change(scene.newLeader(), 'remove', TRIGGER);
    // This outage is long enough for the leader to give up its fetches.
    if (random.chance(0.05)) {
      for (const node of cluster.nodes) forge.unreachableFrom.add(node);
      scene.run(COMPILE_RETRY_MS_MAX + 60_000);
      forge.unreachableFrom.clear();
    }
    scene.run(LATE_STATUS_MS);
    awaitIdle(scene, developers);
    checker.demandStatuses(stateOf(scene));
    if (isRemoved) return;
    checker.demandBuilds(stateOf(scene), pollMs > 0);
    if (pollMs > 0) demandRollback(scene, forge, developers);
  },
};

function stateOf(scene: Scene): CellState {
  return scene.replica(scene.newLeader()).state;
}

function follow(scene: Scene, client: TriggerClient, pollMs: number): void {
  scene.until('protocol level 6', () => stateOf(scene).level >= 6, 60_000, 10);
  const { leader } = scene;
  for (const [at, name] of ['TOKEN', 'DEPLOY'].entries())
    send(scene, leader, setSecret(leader, name, at));
  client.put(leader, TRIGGER, { repository: repositorySettings(pollMs) }, standInRun(TRIGGER));
  scene.run(3000);
}

function injectFault(scene: Scene, forge: SimForge, random: Prng): void {
  scene.pause(6000);
  const nodes = scene.cluster.up();
  const node = random.pick([scene.cluster.leader() ?? nodes[0]!, ...nodes]);
  const kind = random.pick(['crash', 'partition', 'partition', 'outage'] as const);
  if (kind === 'crash') scene.crash(node, random.pick(['process', 'power'] as const));
  if (kind === 'partition') scene.isolate(node);
  for (const one of nodes)
    if (kind === 'outage' || random.chance(0.15)) forge.unreachableFrom.add(one);
  scene.run(kind === 'partition' ? random.between(8000, 30_000) : random.between(500, 12_000));
  forge.unreachableFrom.clear();
  scene.healAll();
  scene.bootAll(nodes);
}

function awaitIdle(scene: Scene, developers: Developers): void {
  for (let seconds = 0, work = workLeft(scene); work !== ''; seconds++, work = workLeft(scene)) {
    scene.demand('L40', seconds < IDLE_WITHIN_SECONDS, `the cluster still has ${work}`);
    developers.cancelPaused(scene.newLeader());
    scene.run(1000);
  }
}

function workLeft(scene: Scene): string {
  const state = stateOf(scene);
  if (scene.cluster.up().some(({ runtime }) => runtime?.cell !== state.cellId))
    return 'several cells';
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase) && !isApprovalRun(run)) return `the ${run.phase} run ${run.runId}`;
  for (const key of state.tables.repositories.rows.keys())
    if (copiesAt(state, 'repositories', key)[0]!.queue.length > 0) return 'queued commits';
  for (const key of state.tables.commitStatuses.rows.keys())
    if (copiesAt(state, 'commitStatuses', key)[0]!.rounds < 2) return 'statuses to send or check';
  return '';
}

/** During the faults, a force-push and its undoing may both go unnoticed. Now it has to run. */
function demandRollback(scene: Scene, forge: SimForge, developers: Developers): void {
  const count = (): number =>
    [...stateOf(scene).runs.values()].filter((run) => refOf(run) === MAIN).length;
  const [runs, before] = [count(), forge.headOf(MAIN)];
  developers.rollBack();
  const commit = forge.headOf(MAIN);
  if (commit !== before && forge.commits.get(commit)!.kind !== 'filtered')
    scene.demandWithin(
      'L40',
      5000,
      () => count() > runs,
      `the force-push back to ${commit} has no run`,
    );
}
