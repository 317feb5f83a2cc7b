/**
 * Two nodes with `--exit-when-idle` join a cluster, work and leave: together, just as new work
 * arrives, across a partition, and by being killed. One of them also starts without a network.
 */
import type { ModuleSpec } from '../../../src/core/cell/spec/types.ts';
import { retainedBy } from '../../../src/runtime/blobs/retained.ts';
import { TEMPORARY_PATIENCE_MS } from '../../../src/runtime/cluster/leaver.ts';
import { createNodeApi } from '../../../src/runtime/node-api.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import type { Scenario } from '../scenario.ts';
import type { Scene } from '../scene.ts';

const IDLE_MS = 2000;

export const temporaryNodes: Scenario = {
  name: 'temporary-nodes',
  description: 'temporary nodes work, hand over their artifacts and leave without a trace',
  proof: {
    argument:
      'The scenario compares exit results, voters, offline nodes, lost attempts and the blobs on the permanent nodes.',
  },
  scenery: { nodes: 4, absent: 2, takeover: 'two' },
  play(scene) {
    const temporary = scene.cluster.nodes.slice(2);
    const [first] = temporary as [SimNode];
    for (const node of temporary) {
      node.exitWhenIdleMs = IDLE_MS;
      node.capabilities = { labels: { ci: '' } };
    }
    startAlone(scene, first);
    workAndLeave(scene, temporary);
    leaveAsWorkArrives(scene, first);
    leaveInPartition(scene, first);
    idleInPartition(scene, first);

    join(scene, [first]);
    scene.crash(first, 'power');
    scene.run(15_000);
    demandNoTrace(scene, 'after a temporary node was killed');
  },
};

function startAlone(scene: Scene, node: SimNode): void {
  scene.isolate(node);
  scene.boot(node);
  const hasCell = (): boolean => (node.runtime?.cell ?? '') !== '';
  scene.demandNever('S47', TEMPORARY_PATIENCE_MS + 1000, hasCell, `${node.name} made a cell`);
  demandExit(scene, [node], 'NO_QUORUM');
  scene.healAll();
}

/** The permanent nodes have no disk space while the modules run, so only a hand-over saves the files. */
function workAndLeave(scene: Scene, nodes: readonly SimNode[]): void {
  const permanent = scene.others(...nodes);
  const { bytesMax } = permanent[0]!.blobs;
  for (const { blobs } of permanent) blobs.bytesMax = 0;
  const files = { inputs: [], outputs: [{ name: 'o', pattern: 'o' }] };
  const key = scene.submit(ciModules(12, 3 * IDLE_MS, { files }));
  join(scene, nodes);
  const run = scene.demandSuccess(key, 60_000);
  for (const { blobs } of permanent) blobs.bytesMax = bytesMax;
  demandExit(scene, nodes, 'ok');
  for (const { cid } of run.modules.flatMap(({ index }) => retainedBy(run, index))) {
    const isKept = permanent.some(({ blobs }) => blobs.whole.has(cid));
    scene.demand('S24', isKept, `no permanent node has the artifact or log ${cid}`);
  }
  demandNoTrace(scene, 'after two temporary nodes left together');
}

/** Delays two claims until the node has begun to leave. They must be requeued at no cost. */
function leaveAsWorkArrives(scene: Scene, node: SimNode): void {
  join(scene, [node]);
  scene.run(IDLE_MS - 200);
  scene.cutOneWay(scene.leader, node);
  const key = scene.submit(ciModules(2, 50));
  scene.until('the node to start leaving', () => node.runtime?.phase === 'stopping', 1000, 1);
  const isClaimed = scene.runOf(key)?.modules.every(({ nodeId }) => nodeId === node.id) === true;
  scene.demand('L2', isClaimed, 'the modules were not assigned to the leaving node');
  scene.healAll();
  demandExit(scene, [node], 'ok');
  join(scene, [node]);
  const isClean = scene.demandSuccess(key, 10_000).modules.every(({ losses }) => losses === 0);
  scene.demand('S47', isClean && scene.executionsOf(key).length === 2, 'a claim was lost');
  demandExit(scene, [node], 'ok');
}

/** The partition begins too late for the node to notice it before it starts to leave. */
function leaveInPartition(scene: Scene, node: SimNode): void {
  join(scene, [node]);
  scene.isolate(node);
  scene.demandNever('S47', 20_000, () => node.state === 'down', `${node.name} left unseen`);
  scene.healAll();
  demandExit(scene, [node], 'ok');
}

/** A node that cannot reach the leader is not idle, because work may be waiting for it. */
function idleInPartition(scene: Scene, node: SimNode): void {
  node.exitWhenIdleMs = 4 * IDLE_MS;
  join(scene, [node]);
  scene.isolate(node);
  const key = scene.submit(ciModules(1, 50));
  scene.demandNever('S47', 20_000, () => node.state === 'down', `${node.name} left unseen`);
  scene.healAll();
  scene.demandSuccess(key, 30_000);
  demandExit(scene, [node], 'ok');
}

function ciModules(
  count: number,
  durationMs: number,
  more: Partial<ModuleSpec> = {},
): ModuleSpec[] {
  const requires = { cpu: 1, memory: 0, labels: ['ci'], tools: {}, os: [], arch: [] };
  return modulesOf(count, { kind: 'ok', durationMs }, { requires, ...more });
}

function join(scene: Scene, nodes: readonly SimNode[]): void {
  for (const node of nodes) scene.boot(node);
  const haveJoined = (): boolean => nodes.every(({ runtime }) => runtime?.phase === 'worker');
  scene.until('the temporary nodes to join as workers', haveJoined, 20_000, 1);
}

function demandExit(scene: Scene, nodes: readonly SimNode[], wanted: string): void {
  const haveExited = (): boolean => nodes.every(({ exit }) => exit === wanted);
  const found = (): string => nodes.map(({ exit }) => exit ?? 'nothing').join(', ');
  scene.demandWithin('L2', 120_000, haveExited, () => `the exits are ${found()}, not ${wanted}`);
}

function demandNoTrace(scene: Scene, when: string): void {
  scene.run(1000);
  for (const { name, incarnation } of scene.cluster.up()) {
    const { process, runtime } = incarnation!;
    let listed = 0;
    process.run(() => {
      listed = createNodeApi(runtime).nodes().length;
    });
    scene.demand('S47', listed === 2, `${when}, ${name} lists ${listed} nodes instead of 2`);
  }
}
