/**
 * Returns a node to a snapshot that includes its memory, as a virtual machine can. A process cannot
 * be copied, so a second simulation repeats the scene up to the snapshot and continues from there.
 * The other nodes then get their disks from that future, while this node's process just runs on.
 */
import { assert } from '../../../src/core/lib/assert.ts';
import type { CrashKind } from '../../cluster.ts';
import { putBack, takeImage } from '../../faults/restores.ts';
import type { SimNode } from '../../sim-node.ts';
import { ScriptEnded, type StageSetup } from '../../runner/stage.ts';
import { chain } from '../apart.ts';
import { Scene } from '../scene.ts';
import { demandReconciled, demandReported } from './script.ts';

export interface Reversion {
  readonly scenery: StageSetup;
  /** Plays the scene up to the snapshot, and returns the node of which it is taken. */
  readonly before: (scene: Scene) => SimNode;
  /** Plays what that node is going to forget. */
  readonly forgotten: (future: Scene, node: SimNode) => void;
  /** After `process`, the node's connections close. After `power`, they only fall silent. */
  readonly othersStop: CrashKind;
}

/** Leaves the other nodes off. Returns the reverted node. */
export function revertWithMemory(scene: Scene, reversion: Reversion): SimNode {
  const { cluster } = scene;
  const mutants = new Set<string>();
  const future = new Scene({ seed: cluster.init.seed, mutants }, reversion.scenery);
  const node = reversion.before(scene);
  try {
    future.form();
    for (const mutant of cluster.init.mutants ?? []) mutants.add(mutant);
    const twin = reversion.before(future);
    const [own, theirs] = [scene.replica(node).raft, future.replica(twin).raft];
    assert(own.term === theirs.term && own.lastIndex === theirs.lastIndex, 'the scenes differ');
    reversion.forgotten(future, twin);
  } catch (error) {
    if (!(error instanceof ScriptEnded)) throw error;
    const { invariant, message } = future.cluster.violation!;
    scene.demand(invariant, false, `after the snapshot: ${message}`);
  }
  cluster.line(node.name, 'returns to a snapshot with its memory');
  for (const other of scene.others(node)) {
    scene.crash(other, reversion.othersStop);
    putBack(cluster, { ...takeImage(future.cluster.nodes[other.index]!), node: other });
  }
  return node;
}

/** Runs one short run after another on a node. Their request keys begin with `prefix`. */
export function runSeveral(scene: Scene, node: SimNode, prefix: string, count: number): void {
  for (let at = 0; at < count; at += 1) {
    const key = scene.submit(chain(100), { node, key: `${prefix}-${at}` });
    const hasSucceeded = (): boolean => scene.runOf(key, node)?.phase === 'succeeded';
    scene.demandWithin('L2', 30_000, hasSucceeded, `${node.name} did not finish ${key}`);
  }
}

/**
 * Requires one cell in which each of these runs of `runSeveral` has succeeded, and exists once.
 * @returns The condition that reports the merge.
 */
export function demandBothHistories(
  scene: Scene,
  reverted: SimNode,
  counts: Readonly<Record<string, number>>,
): string {
  demandReconciled(scene);
  const runs = [...scene.replica(scene.leader).state.runs.values()];
  for (const [prefix, count] of Object.entries(counts)) {
    const found = runs.filter(({ requestKey }) => requestKey.startsWith(`${prefix}-`));
    const isKept = found.length === count && found.every(({ phase }) => phase === 'succeeded');
    scene.demand('S221', isKept, `${found.length} of ${count} runs of \`${prefix}\` are left`);
  }
  return demandReported(scene, reverted);
}
