/**
 * Saves the addresses of peers, and dials them after a restart or a long partition, when no beacon
 * names them. The book is only a hint. See DESIGN.md#address-book.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import { SAVED_PEERS_MAX, type AddressStore, type SavedPeer } from '../../ports/address-store.ts';
import type { Beacon } from '../../protocol/messages.ts';
import { storesLog, type Beacons } from './beacons.ts';
import { isForgotten, type Membership } from './forgotten-nodes.ts';

const REVIEW_MS = 1000;
const SAVE_RETRY_MS = 30_000;

/** The parts of `NodeRuntime` that are needed here. */
interface Node extends Membership {
  readonly beacons: Beacons;
  readonly hasQuorum: boolean;
  readonly current: { readonly caughtUp: boolean } | undefined;
}

export class AddressBook {
  readonly #node: Node;
  readonly #store: AddressStore;
  /** The least recently seen peer is first. */
  readonly #peers = new Map<NodeId, SavedPeer>();
  #isChanged = false;
  #hasFailed = false;
  /** The earliest time of the next write. It is infinite while one is in progress. */
  #saveAt = -Infinity;
  #reviewAt = -Infinity;

  constructor(runtime: Node, store: AddressStore) {
    this.#node = runtime;
    this.#store = store;
  }

  start(): void {
    const { self, init, ports } = this.#node.context;
    if (mutant(init, 'address-book-ignored')) return;
    for (const peer of this.#store.load()) {
      if (peer.node === self) continue;
      this.#peers.set(peer.node, peer);
      ports.transport.learn(peer.node, peer.addresses);
    }
  }

  beaconReceived(beacon: Beacon): void {
    const { node, addresses, cell } = beacon;
    // A node that has lost its network, or is searching for its cell, keeps its earlier entry.
    if (cell === null || addresses.length === 0) return;
    if (!this.#isWorthSaving(beacon)) return this.#remove(node);
    const saved = this.#peers.get(node);
    this.#isChanged ||= saved?.cell !== cell.id || saved.addresses.join() !== addresses.join();
    this.#peers.delete(node);
    this.#peers.set(node, { node, addresses, cell: cell.id });
    if (this.#peers.size > SAVED_PEERS_MAX) this.#remove(this.#peers.keys().next().value!);
  }

  tick(): void {
    const now = this.#node.context.now();
    if (now >= this.#reviewAt) {
      this.#reviewAt = now + REVIEW_MS;
      for (const peer of this.#peers.values()) this.#review(peer);
    }
    if (this.#isChanged && now >= this.#saveAt) this.#save();
  }

  #isWorthSaving({ capabilities, cell }: Beacon): boolean {
    const { mesh } = this.#node.context;
    return capabilities.temporary !== true && (storesLog(cell) || !mesh.isLarge(mesh.size));
  }

  #review(peer: SavedPeer): void {
    const { context, beacons } = this.#node;
    const { transport } = context.ports;
    if (transport.isConnected(peer.node)) return;
    if (this.#isCellCurrent()) {
      const cell = this.#node.cell as CellId;
      if (peer.cell === cell && this.#isRemoved(peer.node)) return this.#remove(peer.node);
      if (peer.cell !== cell && this.#isListed(peer.node)) {
        this.#peers.set(peer.node, { ...peer, cell });
        this.#isChanged = true;
      }
    }
    // While a peer has a beacon, the mesh decides whether to dial it.
    if (beacons.node(peer.node) !== undefined || mutant(context.init, 'silent-peers-not-dialled'))
      return;
    // In a large cluster, a worker that has a leader leaves the search to the members.
    const isLeftToMembers =
      context.mesh.isSparse && this.#node.hasQuorum && !this.#isMember(peer.node);
    if (isLeftToMembers) transport.forget(peer.node);
    else transport.learn(peer.node, peer.addresses);
  }

  /** Whether this node has an up-to-date list of its cell's nodes. */
  #isCellCurrent(): boolean {
    return this.#node.hasQuorum && this.#node.current?.caughtUp !== false;
  }

  #isRemoved(node: NodeId): boolean {
    const { context, beacons } = this.#node;
    const silentMs = context.now() - (beacons.node(node)?.seenAt ?? context.startedAt);
    // A new node sends beacons before its cell lists it.
    if (silentMs <= beacons.silentMs || this.#isMember(node)) return false;
    return isForgotten(this.#node, node, silentMs, false);
  }

  #isListed(node: NodeId): boolean {
    const { shown, leaderReport, cell } = this.#node;
    if (shown !== undefined) return shown.state.tables.nodes.rows.has(node);
    return leaderReport.offline(cell)?.some(({ nodeId }) => nodeId === node) === true;
  }

  #isMember(node: NodeId): boolean {
    const { leaderReport, cell } = this.#node;
    return leaderReport.voters(cell).includes(node) || leaderReport.standbys(cell).includes(node);
  }

  #remove(node: NodeId): void {
    if (!this.#peers.delete(node)) return;
    this.#isChanged = true;
    const { context, beacons } = this.#node;
    if (beacons.node(node) === undefined) context.ports.transport.forget(node);
  }

  #save(): void {
    const { context } = this.#node;
    this.#isChanged = false;
    this.#saveAt = Infinity;
    this.#store.save([...this.#peers.values()], (error) => {
      if (error !== undefined && !this.#hasFailed)
        context.note(
          'warn',
          'address-book',
          `could not save the addresses of the other nodes, so after a restart this node may need LAN discovery or --bootstrap to find them: ${error.message}`,
        );
      this.#hasFailed = error !== undefined;
      this.#isChanged ||= this.#hasFailed;
      this.#saveAt = context.now() + (this.#hasFailed ? SAVE_RETRY_MS : 0);
    });
  }
}
