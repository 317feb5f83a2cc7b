/**
 * Sets up the liveness phase: a majority, called the core, is healed and all other nodes stay
 * broken permanently. Random faults eventually heal by chance, so only permanent ones expose a
 * protocol that waits forever.
 */
import { LEVEL } from '../../src/core/cell/spec/level.ts';
import type { CellId } from '../../src/core/lib/ids.ts';
import { nodeOfMember } from '../../src/core/lib/ids.ts';
import type { Config } from '../../src/core/raft/types.ts';
import type { CellHistory } from '../checkers/consensus/logs.ts';
import type { Cluster } from '../cluster.ts';
import { DRIFT_MAX } from '../faults/faults.ts';
import { bothWays, type Path } from '../faults/partitions.ts';
import type { Prng } from '../kernel/prng.ts';
import type { SimNode } from '../sim-node.ts';

export type Broken = 'dead' | 'paused' | 'asleep' | 'slow' | 'cut' | 'deaf' | 'mute';

const WAYS: readonly Broken[] = ['dead', 'paused', 'asleep', 'slow', 'cut', 'deaf', 'mute'];
/**
 * Duration in ms of each event-loop turn on a permanently slow node. The node is busy most of the
 * time but keeps up. Any slower, it would behave like a paused node.
 */
const SLOW_TURN_MS = 8;
/**
 * Some simulation settings give a node more event-loop turns than in production: blob sweeps every
 * second instead of every ten minutes, and slices of a few log entries instead of hundreds. For
 * each such setting, a slow node's turn duration is multiplied by this factor.
 */
const BUSY_SHARE = 0.6;
const STEPS_OF_FEW = 200;

const SUPERVISOR_MS = 100;

export interface Core {
  readonly cell: CellId;
  readonly nodes: readonly SimNode[];
  readonly broken: ReadonlyMap<SimNode, Broken>;
}

/** Returns the history of the cell whose log is on the most disks. */
export function mainHistory(cluster: Cluster): CellHistory | undefined {
  const members = ({ cell }: CellHistory): number =>
    cluster.nodes.filter((node) => node.synced(cell).cell === cell).length;
  return cluster.checkers.logs
    .histories()
    .sort((a, b) => members(b) - members(a) || b.commitIndex - a.commitIndex)[0];
}

/**
 * Picks a random set of nodes that is a quorum in every configuration that could still take effect.
 * It heals those nodes (the "core") and breaks all others.
 */
export function healCore(cluster: Cluster, random: Prng): Core {
  const history = mainHistory(cluster);
  const configs = history === undefined ? [] : configsAtTail(cluster, history);
  const nodes: SimNode[] = [];
  for (const node of random.shuffle(cluster.nodes)) {
    if (configs.length > 0 && configs.every((config) => electable(config, nodes, cluster.nodes)))
      break;
    nodes.push(node);
  }
  const broken = new Map<SimNode, Broken>();
  for (const node of cluster.nodes) if (!nodes.includes(node)) broken.set(node, random.pick(WAYS));
  cluster.line(
    'world',
    `healthy core: ${nodes.map(({ name }) => name).join(' ')}; ${[...broken].map(([{ name }, how]) => `${name} ${how}`).join(', ')}`,
  );
  cluster.network.healAll();
  for (const [node, how] of broken) breakForEver(cluster, node, how);
  healNodes(cluster, nodes);
  return { cell: history?.cell ?? ('' as CellId), nodes, broken };
}

/** Removes all faults from these nodes and keeps them running. */
export function healNodes(cluster: Cluster, nodes: readonly SimNode[]): void {
  // A disk operation that started earlier may still fail and stop its node, so restart the node if
  // that happens.
  cluster.onFatal = (node) => {
    if (nodes.includes(node))
      cluster.kernel.after(
        SUPERVISOR_MS,
        undefined,
        () => node.state === 'down' && cluster.bootNode(node),
      );
  };
  for (const node of nodes) {
    node.diskFault = undefined;
    node.blobs.bytesMax = node.blobs.bytesReported = Infinity;
    // Complete any rolling upgrade or graceful leave by restarting the node.
    if (node.leaving || node.level < LEVEL) cluster.crashNode(node, 'process');
    node.level = LEVEL;
    if (node.state === 'down') cluster.bootNode(node);
    cluster.resumeNode(node);
    cluster.slowNode(node, 0);
    cluster.slowCpu(node, 0);
    node.lacksPrerequisite = false;
    node.failsModule = undefined;
    const { rate } = node.clock;
    cluster.setClockRate(node, Math.min(1 + DRIFT_MAX, Math.max(1 - DRIFT_MAX, rate)));
  }
}

/**
 * Whether the healthy nodes are still a quorum in every configuration. In the first election
 * timeout after the other nodes broke, a leader may have proposed a configuration in which the
 * broken nodes are the majority. Such a cell cannot recover (see src/core/raft/README.md), so
 * liveness is not required.
 */
export function coreIsMajority(cluster: Cluster, core: Core): boolean {
  return configsAtTail(cluster, cluster.checkers.logs.history(core.cell)).every((config) =>
    electable(config, core.nodes, cluster.nodes),
  );
}

/** Whether the cell would keep a quorum if this node lost its disk. */
export function canLose(cluster: Cluster, node: SimNode): boolean {
  const history = mainHistory(cluster);
  const configs = history === undefined ? [] : configsAtTail(cluster, history);
  const others = cluster.nodes.filter((other) => other !== node);
  return configs.length > 0 && configs.every((config) => electable(config, others, cluster.nodes));
}

function breakForEver(cluster: Cluster, node: SimNode, how: Broken): void {
  const others = cluster.nodes.filter((other) => other !== node).map(({ id }) => id);
  if (how === 'dead') {
    cluster.crashNode(node, 'power');
    return;
  }
  if (node.state === 'down') cluster.bootNode(node);
  cluster.resumeNode(node);
  if (how === 'paused') cluster.pauseNode(node);
  if (how === 'asleep') cluster.suspendNode(node);
  if (how === 'slow') {
    // A slow node counts as alive and may have to vote, so it must have no other fault.
    node.diskFault = undefined;
    cluster.slowNode(node, slowTurnMs(cluster));
  }
  const cuts: readonly Path[] =
    how === 'cut'
      ? bothWays([node.id], others)
      : how === 'deaf'
        ? others.map((other): Path => [other, node.id])
        : how === 'mute'
          ? others.map((other): Path => [node.id, other])
          : [];
  for (const [from, to] of cuts) cluster.network.cut(from, to);
}

function slowTurnMs({ init: { storage } }: Cluster): number {
  const isSwept = storage?.blobSweepMs !== undefined;
  const isCut = (storage?.stepsPerSlice ?? Infinity) <= STEPS_OF_FEW;
  return SLOW_TURN_MS * (isSwept ? BUSY_SHARE : 1) * (isCut ? BUSY_SHARE : 1);
}

/** Returns the committed configuration and every later one that could still be committed. */
function configsAtTail(cluster: Cluster, history: CellHistory): Config[] {
  const configs: Config[] = [];
  const committed = history.committed.at(-1)?.config;
  if (committed !== undefined) configs.push(committed);
  for (const node of cluster.nodes) {
    const track = cluster.checkers.logs.track(node.id);
    if (track?.cell !== history.cell) continue;
    for (
      let index = track.lastIndex;
      index > Math.max(history.commitIndex, track.base);
      index -= 1
    ) {
      const config = track.entry(index)?.config;
      if (config !== undefined) configs.push(config);
    }
  }
  return configs;
}

function electable(config: Config, core: readonly SimNode[], all: readonly SimNode[]): boolean {
  return [config.voters, config.outgoing].every((voters) => {
    const healthy = voters.filter((member) => {
      const node = all.find(({ id }) => id === nodeOfMember(member));
      return (
        node !== undefined &&
        core.includes(node) &&
        !node.lostMembers.has(member) &&
        node.synced('' as CellId).member === member
      );
    });
    return voters.length === 0 || 2 * healthy.length > voters.length;
  });
}
