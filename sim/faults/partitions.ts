/** Partition shapes, which determine the directions that are blocked between hosts. */
import type { NodeId } from '../../src/core/lib/ids.ts';
import type { Prng } from '../kernel/prng.ts';

/**
 * The shape of a partition:
 * - `halves`: two groups cannot reach each other.
 * - `isolate`, `isolateLeader`: one node is cut off from all others.
 * - `partial`: two nodes cannot reach each other, but all others reach both.
 * - `bridge`: two groups cannot reach each other, but one node reaches both.
 * - `star`: all nodes reach only one central node.
 * - `ring`: each node reaches only its two neighbours.
 * - `oneWay`: one direction between two nodes is blocked.
 * - `deaf`: one node can send but not receive. `mute` is the reverse.
 */
export type PartitionShape =
  | 'halves'
  | 'isolate'
  | 'isolateLeader'
  | 'partial'
  | 'bridge'
  | 'star'
  | 'ring'
  | 'oneWay'
  | 'deaf'
  | 'mute';

export const PARTITION_SHAPES: readonly PartitionShape[] = [
  'halves',
  'isolate',
  'isolateLeader',
  'partial',
  'bridge',
  'star',
  'ring',
  'oneWay',
  'deaf',
  'mute',
];

/** With fewer nodes than this, the shape would block nothing or everything. */
const NODES_MIN: Partial<Record<PartitionShape, number>> = { bridge: 3, star: 3, ring: 4 };

export type Path = readonly [from: NodeId, to: NodeId];

/**
 * Returns the directions that a partition of this shape blocks. With too few nodes, the shape
 * becomes `partial`.
 * @param leader The current leader, if any. Only `isolateLeader` uses it.
 */
export function drawPaths(
  shape: PartitionShape,
  nodes: readonly NodeId[],
  leader: NodeId | undefined,
  random: Prng,
): Path[] {
  const ids = random.shuffle(nodes);
  const [first, second] = ids as [NodeId, NodeId];
  const others = ids.slice(1);
  if (ids.length < (NODES_MIN[shape] ?? 2))
    return ids.length < 2 ? [] : bothWays([first], [second]);
  switch (shape) {
    case 'halves': {
      const left = ids.slice(0, random.int(1, ids.length - 1));
      return bothWays(left, ids.slice(left.length));
    }
    case 'isolate':
      return bothWays([first], others);
    case 'isolateLeader': {
      const alone = leader ?? first;
      return bothWays(
        [alone],
        ids.filter((id) => id !== alone),
      );
    }
    case 'partial':
      return bothWays([first], [second]);
    case 'bridge': {
      const left = others.slice(0, random.int(1, others.length - 1));
      return bothWays(left, others.slice(left.length));
    }
    case 'star':
      return unless(ids, (a, b) => a === 0 || b === 0);
    case 'ring':
      return unless(ids, (a, b) => (a + 1) % ids.length === b || (b + 1) % ids.length === a);
    case 'oneWay':
      return [[first, second]];
    case 'deaf':
      return others.map((other) => [other, first]);
    case 'mute':
      return others.map((other) => [first, other]);
  }
}

export function bothWays(left: readonly NodeId[], right: readonly NodeId[]): Path[] {
  return left.flatMap((a) =>
    right.flatMap((b): Path[] => [
      [a, b],
      [b, a],
    ]),
  );
}

/**
 * Returns the directed paths between all pairs of nodes, except the pairs of indexes for which
 * `stays` returns true.
 */
function unless(ids: readonly NodeId[], stays: (a: number, b: number) => boolean): Path[] {
  return ids.flatMap((from, a) =>
    ids.flatMap((to, b): Path[] => (a === b || stays(a, b) ? [] : [[from, to]])),
  );
}
