/**
 * The story that the scenarios about restored disks share: an image is taken, the cluster moves on,
 * and the image is put back.
 */
import { findRun } from '../../../src/core/cell/state/accessors.ts';
import { encodeValue } from '../../../src/core/cell/tables/values.ts';
import { listTokens } from '../../../src/runtime/client/access-queries.ts';
import { reportedConditions } from '../../../src/runtime/cluster/reported-conditions.ts';
import { takeImage, type DiskImage } from '../../faults/restores.ts';
import { modulesOf } from '../../workload/modules.ts';
import type { SimNode } from '../../sim-node.ts';
import { chain, send } from '../apart.ts';
import type { Scene } from '../scene.ts';

const ONE_CELL_MS = 40_000;
const EFFECT_MS = 4000;

/** The request keys of the runs that were in the image, and that changed after it. */
export interface Story {
  readonly image: DiskImage;
  readonly deleted: string;
  readonly cancelled: string;
  readonly effect: string;
}

/** Submits a short run through a node, and waits until it has succeeded there. */
export function runOn(scene: Scene, node: SimNode): string {
  const key = scene.submit(chain(100), { node });
  const hasSucceeded = (): boolean => scene.runOf(key, node)?.phase === 'succeeded';
  scene.demandWithin('L2', 30_000, hasSucceeded, () => `${node.name} did not finish a run`);
  return key;
}

export function putToken(scene: Scene, key: string, digit: string): void {
  const value = encodeValue('tokens', { role: 'runner', sha256: digit.repeat(64), by: 'root@n' });
  const write = `create ${digit}`;
  send(scene, scene.leader, { type: 'put', table: 'tokens', key, row: '', value, write });
}

export function hasToken(scene: Scene, node: SimNode, digit: string): boolean {
  return listTokens(scene.replica(node).state, digit.repeat(64)).length > 0;
}

/**
 * Takes an image of the node in the middle of some work, and then changes all of that.
 * @param afterImage Runs right after the image is taken.
 */
export function imageAndMoveOn(scene: Scene, node: SimNode, afterImage?: () => void): Story {
  const deleted = runOn(scene, scene.leader);
  putToken(scene, 'revoked', 'a');
  const cancelled = scene.submit(chain(50_000));
  const effect = scene.submit(
    modulesOf(1, { kind: 'ok', durationMs: EFFECT_MS }, { effectful: true }),
  );
  scene.run(500);
  const image = takeImage(node);
  afterImage?.();
  const { leader } = scene;
  send(scene, leader, { type: 'removeRun', run: scene.runOf(deleted)!.number });
  send(scene, leader, { type: 'cancel', run: scene.runOf(cancelled)!.number, reason: 'unwanted' });
  send(scene, leader, {
    type: 'delete',
    table: 'tokens',
    key: 'revoked',
    row: '',
    write: 'revoke',
  });
  putToken(scene, 'newer', 'b');
  scene.demandSuccess(effect, 30_000);
  for (let count = 0; count < 3; count += 1) runOn(scene, leader);
  scene.run(1500);
  return { image, deleted, cancelled, effect };
}

/** Lets the nodes meet, and requires one cell that works and has lost nothing. */
export function demandReconciled(scene: Scene, story?: Story): void {
  const { cluster } = scene;
  scene.healAll();
  scene.bootAll();
  const haveMet = (): boolean =>
    cluster.nodes.every(({ runtime }) =>
      cluster.nodes.every(({ id }) => runtime!.context.isConnected(id)),
    );
  scene.until('the nodes have met', haveMet, ONE_CELL_MS, 1);
  const metAt = cluster.kernel.now;
  const places = (): Set<string> =>
    new Set(
      cluster.nodes.map(({ runtime, replica }) =>
        runtime?.hasQuorum === true && replica?.state.lineage.divergedCells.size === 0
          ? `${replica.cell} ${replica.raft.leader} ${replica.appliedIndex}`
          : `unsettled ${runtime?.context.self}`,
      ),
    );
  const isOne = (): boolean => places().size === 1;
  const describe = (): string => `the nodes do not agree: ${[...places()].join(', ')}`;
  scene.demandWithin('L12', ONE_CELL_MS, isOne, describe);
  // A node that is wrongly content shows it only after a while.
  scene.run(2 * EFFECT_MS);
  for (const node of cluster.nodes) runOn(scene, node);
  scene.demandWithin('L12', ONE_CELL_MS, isOne, describe);
  cluster.checkers.states.compareAll(cluster.nodes);
  cluster.checkers.restores.finish(scene.replica(scene.leader).state);
  if (story !== undefined) demandChangesKept(scene, story, metAt);
}

function demandChangesKept(scene: Scene, story: Story, metAt: number): void {
  const { leader } = scene;
  const { state } = scene.replica(leader);
  const deleted = findRun(state, scene.runIdOf(story.deleted)!);
  scene.demand('S221', deleted === undefined, 'a deleted run is back');
  const { phase } = scene.runOf(story.cancelled) ?? {};
  scene.demand('S221', phase === 'cancelled', `a cancelled run is ${phase}`);
  scene.demand('S221', !hasToken(scene, leader, 'a'), 'a revoked token is back');
  scene.demand('S221', hasToken(scene, leader, 'b'), 'a newer token is lost');
  const repeats = scene.executionsOf(story.effect).filter(({ startedAt }) => startedAt >= metAt);
  scene.demand('S221', repeats.length === 0, 'a finished effect ran again');
}

/** Requires that some node's conditions say that this node came back from an older state. */
export function demandReported(scene: Scene, restored: SimNode): string {
  const conditions = scene.cluster.nodes
    .flatMap(({ runtime }) =>
      reportedConditions(runtime!.context, runtime!.host.leader, runtime!.host.autopilot),
    )
    .filter(({ code }) => code === 'older-state');
  const texts = conditions.map(({ text }) => text);
  const report = conditions.find(
    ({ node, text }) => node === restored.id || text.includes(restored.name),
  )?.text;
  scene.demand(
    'S221',
    report !== undefined,
    `no condition names ${restored.name}: ${texts.join()}`,
  );
  return report ?? '';
}

/** Starts a node without a network, and gives it this many runs. Returns their request keys. */
export function runAlone(scene: Scene, node: SimNode, count: number): string[] {
  scene.isolate(node);
  scene.boot(node);
  return Array.from({ length: count }, () => runOn(scene, node));
}

/** Resets the connection between two nodes, which then dial each other again. */
export function dropConnection(scene: Scene, one: SimNode, other: SimNode): void {
  scene.cluster.network.reset(one.id, other.id);
}

/** Switches the comparison of terms on or off, from each node's next start. */
export function compareTerms({ cluster }: Scene, on: boolean): void {
  const blind = new Set([...(cluster.init.mutants ?? []), 'terms-not-compared']);
  for (const node of cluster.nodes) node.mutants = on ? undefined : blind;
}
