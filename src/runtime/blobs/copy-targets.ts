/** Chooses the nodes that a worker first asks to store a copy of its files. */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { Beacon } from '../../protocol/messages.ts';
import { storesLog, type Beacons } from '../cluster/beacons.ts';
import type { NodeContext } from '../context.ts';

/** The parts of `NodeRuntime` that are needed here. */
interface Node {
  readonly context: NodeContext;
  readonly beacons: Beacons;
  readonly cell: CellId | '';
}

/** Returns the beacons of the connected nodes of this cell. */
export function peersInCell({ beacons, cell }: Node): Beacon[] {
  return beacons
    .connected()
    .filter((known) => beacons.isFresh(known))
    .map(({ beacon }) => beacon)
    .filter((beacon) => beacon.cell?.id === cell);
}

/** Omits temporary nodes, which the leader names if no other node can take a copy. */
export function copyTargets(self: Node): NodeId[] {
  const { context } = self;
  const able = peersInCell(self).filter(({ capabilities }) => capabilities.temporary !== true);
  // In a sparse mesh the members are half of a node's peers, and would get half of all copies.
  const workers = context.mesh.isSparse ? able.filter((beacon) => !storesLog(beacon.cell)) : [];
  return (workers.length > 0 ? workers : able).map(({ node }) => node);
}
