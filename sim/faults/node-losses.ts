/**
 * Permanent losses in `--parting` seeds: a wiped disk, or a node that leaves permanently. A loss may
 * cost a cell its quorum, but never the last copy of a committed entry, so the checkers can still
 * demand everything that was acknowledged.
 */
import { absentNodes } from '../../src/core/cell/rules/partitions/diverged-cells.ts';
import type { CellId } from '../../src/core/lib/ids.ts';
import type { Cluster } from '../cluster.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';
import type { FaultContext, FaultKind, Injection } from './fault-kind.ts';
import { confirmOff, recoverCluster } from './operator.ts';

export interface LossMix {
  /** The mean interval between two wiped disks; 0 disables the fault. */
  readonly wipeEveryMs: number;
  /** The mean time until one node leaves permanently; 0 disables the fault. */
  readonly departureAfterMs: number;
}

/** The interval at which the operator looks for cells that wait for a lost node. */
const ATTEND_EVERY_MS = 3000;

export function lossFaults(bench: FaultContext, mix: LossMix): FaultKind[] {
  const random = bench.random.fork('losses');
  return [
    { name: 'wipes', everyMs: mix.wipeEveryMs, inject: () => wipe(bench, random) },
    {
      name: 'departures',
      everyMs: mix.departureAfterMs,
      inject: () => depart(bench.cluster, random),
    },
  ];
}

function wipe(bench: FaultContext, random: Prng): Injection {
  const { cluster, mix } = bench;
  const node = random.shuffle(cluster.up()).find((one) => isLogCopied(cluster, one));
  if (node === undefined) return 'nothing';
  cluster.crashNode(node, 'power');
  cluster.replaceDisk(node);
  bench.after(random.exponential(mix.downMeanMs), () => {
    if (node.state === 'down') cluster.bootNode(node);
  });
  return true;
}

function depart(cluster: Cluster, random: Prng): Injection {
  if (cluster.nodes.some(({ isGone }) => isGone)) return 'nothing';
  const node = random
    .shuffle(cluster.up())
    .find((one) => isLogCopied(cluster, one) && areKeysCopied(cluster, one));
  if (node === undefined) return 'nothing';
  cluster.loseNode(node);
  return true;
}

/** Whether another node's disk has every committed entry that this node's disk may have. */
function isLogCopied(cluster: Cluster, node: SimNode): boolean {
  if (!isSettled(node)) return false;
  const { cell } = node.synced('' as CellId);
  if (cell === '') return true;
  const last = cluster.checkers.logs.history(cell).committed.at(-1)?.entry;
  if (last === undefined) return false;
  return cluster.nodes.some((other) => {
    const log = other.synced(cell);
    return (
      other !== node && isSettled(other) && log.cell === cell && log.holds(last.index, last.term)
    );
  });
}

/** Whether the node is running and is not between the logs of two cells. */
function isSettled({ runtime }: SimNode): boolean {
  return runtime !== undefined && !runtime.host.busy && runtime.host.previous === undefined;
}

/** Whether another node can open every secret that this node can. */
function areKeysCopied({ nodes }: Cluster, node: SimNode): boolean {
  return nodes.some(
    (other) => other !== node && node.sealer.keys.every((key) => other.sealer.keys.includes(key)),
  );
}

/**
 * From now on, does what the manual asks of an operator after a permanent loss. It does nothing
 * else, so that it cannot hide a cluster that should have recovered by itself.
 */
export function attendToLosses(cluster: Cluster): void {
  if (!cluster.nodes.some(({ isGone, lostMembers }) => isGone || lostMembers.size > 0)) return;
  cluster.kernel.after(ATTEND_EVERY_MS, undefined, () => {
    for (const node of cluster.up()) {
      if (node.replica?.raft.role !== 'leader') continue;
      const absent = absentNodes(node.replica.state);
      for (const off of cluster.nodes)
        if (off.isGone && absent.includes(off.id)) confirmOff(cluster, node, off);
    }
    const stuck = cluster.up().find((node) => hasLostQuorum(cluster, node));
    if (stuck !== undefined && cluster.leader() === undefined) recoverCluster(cluster, stuck);
    attendToLosses(cluster);
  });
}

function hasLostQuorum({ nodes }: Cluster, { runtime, replica }: SimNode): boolean {
  if (runtime?.phase !== 'stalled' || replica === undefined) return false;
  return [replica.config.voters, replica.config.outgoing].some((voters) => {
    const lost = voters.filter((voter) => nodes.some(({ lostMembers }) => lostMembers.has(voter)));
    return lost.length > 0 && 2 * lost.length >= voters.length;
  });
}
