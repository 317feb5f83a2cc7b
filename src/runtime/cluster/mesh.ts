/**
 * Decides which nodes this node is connected to. In a small cluster that is every node. In a large
 * one, the mesh is sparse: a node without the log keeps connections to the members and to a few
 * neighbours, which carry gossip and copies of files, and dials other nodes when it needs them. See
 * src/runtime/cluster/DESIGN.md#large-clusters.
 */
import { getOrCreate } from '../../core/lib/collections/get-or-create.ts';
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { Beacon, LeaderHint } from '../../protocol/messages.ts';
import type { CellPhase } from '../api.ts';
import type { LeaderReport } from '../client/leader-report.ts';
import type { NodeContext } from '../context.ts';
import type { Replica } from '../member/replica.ts';
import type { Connections } from './connections.ts';
import { storesLog, type Beacons, type KnownNode } from './beacons.ts';
import { PendingDials } from './pending-dials.ts';
import { Roster } from './roster.ts';

/** Up to this many nodes, every node is connected to every other. */
export const FULL_MESH_NODES_MAX = 64;
/** The neighbours that a node chooses. On average, as many others choose it. */
const NEIGHBOURS = 4;
/**
 * The time for beacons to spread before neighbours are chosen. Nodes that start together would
 * otherwise all choose among the few that they saw first.
 */
const SETTLE_MS = 8000;
/** How long a connection is kept that was never used, or since its last use. */
const UNUSED_MS = 15_000;
const USED_MS = 60_000;
/** How long connections to all nodes are kept, because opening them again is expensive. */
const ALL_CONNECTED_MS = 30 * 60_000;
/** How long a node that was found on the local network counts towards the size of the cluster. */
const FOUND_MS = 60_000;
const SWEEP_MS = 1000;
/** The most newly found nodes that are dialled between two sweeps. */
const NEW_DIALS_MAX = 16;

/** The parts of `NodeRuntime` that are needed here. */
interface Node {
  readonly context: NodeContext;
  readonly beacons: Beacons;
  readonly leaderReport: LeaderReport;
  readonly cell: CellId | '';
  readonly phase: CellPhase;
  readonly replica: Replica | undefined;
  leaderHint(): LeaderHint;
}

export class Mesh implements Connections {
  readonly roster: Roster;
  readonly #context: NodeContext;
  readonly #dials: PendingDials;
  readonly #node: Node;
  /** When the mesh became sparse; undefined while it is full. */
  #sparseSince: number | undefined;
  /** When each node was last found on the local network. */
  readonly #found = new Map<NodeId, { at: number; isDialled: boolean }>();
  /** The peers that a sparse mesh dials or is connected to, and until when each is needed. */
  readonly #held = new Map<NodeId, number>();
  readonly #neighbours = new Set<NodeId>();
  /** A node that did not respond to a dial is not waited for again until its next beacon. */
  readonly #unreachable = new WeakSet<KnownNode>();
  #sweepAt = -Infinity;
  /** How many more of the nodes found on the local network may be dialled until the next sweep. */
  #newDialsLeft = NEW_DIALS_MAX;

  constructor(runtime: Node) {
    const { context, beacons } = runtime;
    this.#node = runtime;
    this.roster = new Roster(context, beacons);
    this.#context = context;
    this.#dials = new PendingDials(context, {
      isDormant: (node) => this.isDormant(node),
      isSilent: (node) => this.#isSilent(node),
      dial: (node) => this.#dial(node, UNUSED_MS),
      timedOut: (node) => this.#timedOut(node),
    });
  }

  get isSparse(): boolean {
    return this.#sparseSince !== undefined;
  }

  get size(): number {
    return Math.max(this.#found.size + 1, this.#node.beacons.size + 1, this.roster.cellSize);
  }

  isLarge(nodes: number): boolean {
    return nodes > (this.#context.init.fullMeshNodesMax ?? FULL_MESH_NODES_MAX);
  }

  isDormant(node: NodeId): boolean {
    if (!this.isSparse || this.#context.isConnected(node)) return false;
    const known = this.#node.beacons.node(node);
    if (known === undefined || this.#unreachable.has(known) || this.#isMember(node)) return false;
    // Gossip can be late, so only a dial shows that a silent node is gone. A node that is stopping
    // may still be handing over its files.
    return !known.beacon.stopping || !this.#isSilent(node);
  }

  #isSilent(node: NodeId): boolean {
    const { beacons } = this.#node;
    return this.#context.now() - (beacons.node(node)?.seenAt ?? -Infinity) > beacons.silentMs;
  }

  // ── Connections on demand ──

  connect(nodes: readonly NodeId[], done: () => void = () => undefined): void {
    if (this.isSparse) this.#connect(nodes, USED_MS, done);
    else done();
  }

  connectAll(done: () => void): void {
    if (!this.isSparse) return done();
    const { beacons } = this.#node;
    this.roster.complete(() => {
      const nodes = Array.from(beacons.nodes(), ({ beacon }) => beacon.node);
      this.#connect(nodes, ALL_CONNECTED_MS, done);
    });
  }

  #connect(nodes: readonly NodeId[], holdMs: number, done: () => void): void {
    for (const node of nodes) {
      if (this.#context.isConnected(node) || this.isDormant(node)) this.#hold(node, holdMs);
      else this.#dial(node, UNUSED_MS);
    }
    this.#dials.await(nodes, done);
  }

  used(peer: NodeId): void {
    if (this.isSparse) this.#hold(peer, USED_MS);
  }

  #dial(node: NodeId, holdMs: number): void {
    const known = this.#node.beacons.node(node);
    if (known === undefined) return;
    this.#hold(node, holdMs);
    this.#context.ports.transport.learn(node, known.beacon.addresses);
  }

  #hold(node: NodeId, forMs: number): void {
    const until = this.#context.now() + forMs;
    if (node !== this.#context.self && until > (this.#held.get(node) ?? -Infinity))
      this.#held.set(node, until);
  }

  #timedOut(node: NodeId): void {
    const known = this.#node.beacons.node(node);
    if (known !== undefined) this.#unreachable.add(known);
    if (this.#held.has(node)) this.#held.set(node, this.#context.now() + UNUSED_MS);
  }

  // ── Events ──

  /** Dials the sender of a beacon if this node needs a connection to it. */
  sighted({ node, addresses, cell }: Beacon): void {
    if (cell !== null && [cell.id, ''].includes(this.#node.cell)) this.roster.sighted(cell);
    if (!this.isSparse) this.#update();
    if (this.isSparse && storesLog(cell)) this.#hold(node, UNUSED_MS);
    if (this.isSparse && !this.#held.has(node)) return;
    const { transport } = this.#context.ports;
    if (!transport.isConnected(node)) transport.learn(node, addresses);
  }

  /**
   * Returns whether to dial a node that was found on the local network. If many are found at once,
   * most must wait for their beacon or the next query, by when the size of the cluster is known.
   */
  found(peer: NodeId): boolean {
    const isNew = !this.#found.has(peer);
    const entry = getOrCreate(this.#found, peer, () => ({ at: 0, isDialled: false }));
    entry.at = this.#context.now();
    if (isNew && !this.isSparse) this.#update();
    if (this.isSparse ? !this.#held.has(peer) : isNew) {
      if (this.#newDialsLeft === 0) return false;
      this.#newDialsLeft -= 1;
      if (this.isSparse) this.#hold(peer, UNUSED_MS);
    }
    entry.isDialled = true;
    return true;
  }

  peerUp(peer: NodeId): void {
    if (this.isSparse) this.#hold(peer, UNUSED_MS);
    const known = this.#node.beacons.node(peer);
    if (known !== undefined) this.#unreachable.delete(known);
    this.#dials.connected(peer);
  }

  peerDown(peer: NodeId): void {
    // The other end may have closed a connection that it no longer needs.
    if (this.isSparse && !this.#isKept(peer)) this.#release(peer);
  }

  tick(): void {
    const now = this.#context.now();
    if (now < this.#sweepAt) return;
    this.#sweepAt = now + SWEEP_MS;
    for (const [peer, { at }] of this.#found) if (now - at > FOUND_MS) this.#found.delete(peer);
    this.#update();
    const isSettled = this.isSparse && this.#node.phase === 'worker';
    // The members dial every node that they find, so the others try one only without a leader.
    this.#newDialsLeft = this.isSparse ? Number(!isSettled) : NEW_DIALS_MAX;
    this.#context.ports.transport.setQuiet?.(isSettled);
    if (this.#sparseSince === undefined) return;
    this.roster.tick();
    if (now - this.#sparseSince >= SETTLE_MS) this.#chooseNeighbours();
    for (const [peer, until] of this.#held)
      if (until <= now && !this.#isKept(peer)) this.#release(peer);
  }

  // ── The standing connections ──

  /** Switches between the full and the sparse mesh. */
  #update(): void {
    const { beacons, replica, cell } = this.#node;
    const hasLog = cell !== '' && replica?.state.cellId === cell;
    const isSparse = this.isLarge(this.size) && !hasLog;
    if (isSparse === this.isSparse) return;
    this.#sparseSince = isSparse ? this.#context.now() : undefined;
    const { transport } = this.#context.ports;
    const known = Array.from(beacons.nodes(), ({ beacon }) => beacon);
    if (isSparse) {
      const peers = [...transport.peers(), ...known.map(({ node }) => node)];
      for (const [peer, { isDialled }] of this.#found) if (isDialled) peers.push(peer);
      for (const peer of peers) this.#hold(peer, UNUSED_MS);
    } else {
      this.#held.clear();
      this.#neighbours.clear();
      for (const { node, addresses } of known) transport.learn(node, addresses);
    }
  }

  /** Replaces the neighbours that are gone by random nodes, which keeps the mesh connected. */
  #chooseNeighbours(): void {
    const context = this.#context;
    const { beacons } = this.#node;
    for (const node of this.#neighbours)
      if (this.#isMember(node) || (!context.isConnected(node) && !this.#dials.has(node)))
        this.#neighbours.delete(node);
    if (this.#neighbours.size === NEIGHBOURS || this.roster.isPending) return;
    const candidates = [...beacons.nodes()].filter(
      (known) =>
        beacons.isFresh(known) &&
        !storesLog(known.beacon.cell) &&
        !this.#unreachable.has(known) &&
        !this.#neighbours.has(known.beacon.node),
    );
    while (this.#neighbours.size < NEIGHBOURS && candidates.length > 0) {
      const at = Math.floor(context.ports.random.float() * candidates.length);
      const { node } = candidates.splice(at, 1)[0]!.beacon;
      this.#neighbours.add(node);
      this.#dial(node, UNUSED_MS);
      this.#dials.await([node], () => undefined);
    }
  }

  /** Whether a connection stays although it is unused. */
  #isKept(peer: NodeId): boolean {
    return this.#neighbours.has(peer) || this.#dials.has(peer) || this.#isMember(peer);
  }

  /** Whether a node stores the log of any cell. Cells find each other through their members. */
  #isMember(node: NodeId): boolean {
    const { beacons, leaderReport, cell } = this.#node;
    return (
      storesLog(beacons.node(node)?.beacon.cell ?? null) ||
      this.#node.leaderHint().node === node ||
      [...leaderReport.voters(cell), ...leaderReport.standbys(cell)].includes(node)
    );
  }

  #release(peer: NodeId): void {
    this.#held.delete(peer);
    this.#context.ports.transport.release?.(peer);
  }
}
