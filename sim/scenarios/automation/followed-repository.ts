/**
 * Developers work on a followed repository while nodes crash, the cluster splits and the forge fails.
 * The seed decides all of it. With two nodes both sides of a partition build, and with three one yields.
 */
import { refOf } from '../../../src/core/cell/state/trigger-runs.ts';
import { startResending } from '../../faults/resending.ts';
import type { Prng } from '../../kernel/prng.ts';
import { every } from '../../ports/schedule.ts';
import { TRIGGER } from '../../repositories/client.ts';
import { Developers } from '../../repositories/developers.ts';
import { LATE_STATUS_MS, type SimForge } from '../../repositories/forge.ts';
import { MAIN } from '../../repositories/pipeline-file.ts';
import {
  BUILD_NODES,
  LONG_OUTAGE_MS,
  Project,
  type ProjectSettings,
} from '../../repositories/project.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const FAULTS_MAX = 3;
/** A later run hides a change that was missed, so the commits are checked after each short spell of work. */
const SPELLS = 2;
const ACTIONS_PER_SPELL = 5;

export const followedRepository: Scenario = {
  name: 'followed-repository',
  description:
    'every change is tested once or notified, and gets its status, despite random crashes, partitions and outages',
  proof: { mutants: ['unapproved-fork-runs'], invariants: ['S191'] },
  scenery: { ...BUILD_NODES, nodes: 3, absent: 1, takeover: 'two' },
  play: (scene) => void developAtRandom(scene),
};

export function developAtRandom(scene: Scene): Project {
  const random = scene.cluster.random.fork('repository');
  const project = new Project(scene, drawSettings(random));
  const developers = new Developers(project);
  const isPolled = project.settings.pollMs > 0;
  const hasWebhook = !isPolled || random.chance(0.75);
  if (random.chance(0.4)) scene.bootAll();
  project.follow();

  developers.webhook = hasWebhook ? 'late' : 'off';
  workUnderFaults(project, developers, random);
  const isRemoved = random.chance(0.1);
  if (isRemoved) project.triggers.change(scene.newLeader(), 'remove', TRIGGER);
  else project.triggers.clearSchedules(scene.newLeader());
  if (random.chance(0.03)) {
    for (const node of scene.cluster.nodes) project.forge.unreachableFrom.add(node);
    scene.run(LONG_OUTAGE_MS);
    project.forge.unreachableFrom.clear();
  }
  scene.run(LATE_STATUS_MS);
  project.demandStatuses();
  if (isRemoved) return project;
  project.settle();

  developers.webhook = hasWebhook ? 'lossy' : 'off';
  if (random.chance(0.02)) project.withExpiredToken(() => developers.pushChanges());
  for (let spell = 0; spell < SPELLS; spell++) {
    for (let action = 0; action < ACTIONS_PER_SPELL; action++) {
      scene.pause(1000);
      developers.act();
    }
    project.settle();
  }
  if (isPolled) demandRollback(project, developers);
  return project;
}

function drawSettings(random: Prng): ProjectSettings {
  const concurrency = {
    group: random.pick(['ci', 'ci-REF']),
    cancelInProgress: random.chance(0.7),
    queue: 'single',
  } as const;
  return {
    pollMs: random.pick([0, 2000, 6000]),
    schedule: random.chance(0.3) ? [every(15_000)] : [],
    overlap: random.pick(['queue', 'replace'] as const),
    directory: random.chance(0.6) ? 'src/' : '',
    base: random.chance(0.4) ? 'main' : '',
    concurrency: random.chance(0.3) ? concurrency : undefined,
    passFiltered: random.chance(0.5),
  };
}

function workUnderFaults({ scene, forge }: Project, developers: Developers, random: Prng): void {
  const { cluster } = scene;
  let isOver = false;
  startResending({
    cluster,
    random,
    mix: { resendRate: random.pick([0, 0.02]) },
    count: () => undefined,
    after(delayMs, resend) {
      if (!isOver) cluster.kernel.after(delayMs, undefined, resend);
    },
  });
  forge.slowRate = random.pick([0, 0.1, 0.3]);
  developers.start();
  for (let left = random.int(1, FAULTS_MAX); left > 0; left--) injectFault(scene, forge, random);
  developers.stop();
  forge.slowRate = 0;
  isOver = true;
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

/** During the faults, a force-push and its undoing may both go unnoticed. Now it has to run. */
function demandRollback(project: Project, developers: Developers): void {
  const { scene, forge } = project;
  const count = (): number => project.runs().filter((run) => refOf(run) === MAIN).length;
  const [runs, before] = [count(), forge.headOf(MAIN)];
  developers.webhook = 'reliable';
  developers.rollBack();
  project.settle();
  const commit = forge.headOf(MAIN);
  const mayBeExcluded = forge.graph.get(commit).isMarked || forge.file.directory !== '';
  if (commit !== before && !mayBeExcluded)
    scene.demand('L40', count() > runs, `the force-push back to ${commit} has no run`);
}
