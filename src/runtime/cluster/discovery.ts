/**
 * Who is around: beacons out, beacons in, the table of nodes seen. Everything here is a hint (PROTOCOL §0 point 8); the
 * decisions that follow from it (found, join, close) are taken by the runtime with the rules of `cells`.
 */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import { isSenior } from '../../core/cell/merge/rank.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeBeacon, encodeBeacon } from '../../protocol/bulk-codec.ts';
import { TROUBLES_TOLD_MAX } from '../../protocol/limits.ts';
import type { Beacon, CellSighting, MachineRoom, ToldTrouble } from '../../protocol/messages.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';

/** Nodes remembered; the one heard longest ago goes first. */
const NODES_MAX = 10_000;
/** Beacons a second that one node should have to take, at any cluster size (PROTOCOL §4). */
const BEACONS_PER_SECOND_MAX = 25;
/** The same for a moment: while all look for each other, or all say at once that they found a cell. */
const BEACONS_IN_BURST_MAX = 250;
/** While nobody is found yet, beacons come faster. */
const SEEKING_BEACON_MS = 500;
/** Whoever connects within this time is told what the last one was told: a hundred may come at once. */
const GREETING_KEPT_MS = 100;

/** The most nodes that `votersOf` lists, so that the list fits into one log entry. */
const VOTERS_LISTED_MAX = 1000;

export interface KnownNode {
  readonly beacon: Beacon;
  /** Monotonic ms. */
  readonly seenAt: number;
}

export interface DiscoveryHooks {
  self(): {
    readonly cell: CellSighting | null;
    readonly stopping: boolean;
    readonly seeking: boolean;
    readonly load: number;
    readonly receiveBytesPerSecond: number;
    readonly slotsUsed: number;
    readonly room: MachineRoom | undefined;
    readonly troubles: readonly ToldTrouble[];
  };
  heard(beacon: Beacon): void;
}

export class Discovery {
  readonly #context: NodeContext;
  readonly #hooks: DiscoveryHooks;
  readonly #nodes = new Map<NodeId, KnownNode>();
  /**
   * Who said last time what `leaderOf` answered: asked at every beacon, and thousands of nodes would be gone through.
   */
  readonly #leaderTold = new Map<CellId, KnownNode>();
  #sequence = 0;
  #announced = '';
  /** What all say at once is spread over some time. */
  #soon: Timer | undefined;
  #greeting: { readonly bytes: Uint8Array; readonly at: number; readonly key: string } | undefined;
  #tooLarge = false;

  constructor(context: NodeContext, hooks: DiscoveryHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  start(): void {
    this.publish();
    this.#context.every(
      () => this.#intervalMs(),
      () => this.publish(),
    );
  }

  #intervalMs(): number {
    const { seeking } = this.#hooks.self();
    const steady = Math.max(
      this.#context.timing.beaconMs,
      (this.#nodes.size / BEACONS_PER_SECOND_MAX) * 1000,
    );
    return seeking ? Math.min(Math.max(SEEKING_BEACON_MS, this.#burstMs), steady) : steady;
  }

  /** In so much time every node can say something. */
  get #burstMs(): number {
    return (this.#nodes.size / BEACONS_IN_BURST_MAX) * 1000;
  }

  /** How long a node may be silent before it counts as gone. */
  get silentMs(): number {
    return (
      4 *
      Math.max(this.#context.timing.beaconMs, (this.#nodes.size / BEACONS_PER_SECOND_MAX) * 1000)
    );
  }

  publish(): void {
    this.#soon?.cancel();
    this.#soon = undefined;
    const beacon = this.#encode();
    if (beacon !== undefined) this.#context.ports.transport.publish(beacon);
  }

  /**
   * Publishes when what others act on (cell, leader, stopping) is not what the last beacon said: at once, but for what all nodes
   * of a large cluster say at the same moment, and nobody waits for.
   */
  publishIfChanged(): void {
    const key = this.#said();
    if (key === this.#announced) return;
    this.#announced = key;
    const { cell, stopping } = this.#hooks.self();
    const isAwaited = stopping || (cell !== null && cell.leader !== '');
    if (isAwaited || this.#burstMs < SEEKING_BEACON_MS) this.publish();
    else {
      const delayMs = this.#context.ports.random.float() * this.#burstMs;
      this.#soon ??= this.#context.after(delayMs, () => this.publish());
    }
  }

  /** What others act on. */
  #said(): string {
    const { cell, stopping, troubles } = this.#hooks.self();
    const known = troubles.map(({ node, code }) => `${node} ${code}`).join(' ');
    return `${cell?.id} ${cell?.leader} ${cell?.term} ${cell?.established} ${cell?.level} ${stopping} ${known}`;
  }

  greet(peer: NodeId): void {
    const now = this.#context.now();
    const key = this.#said();
    if (this.#greeting?.key !== key || now - this.#greeting.at > GREETING_KEPT_MS) {
      const bytes = this.#encode();
      this.#greeting = bytes && { bytes, at: now, key };
    }
    if (this.#greeting !== undefined)
      this.#context.sendWork(peer, { type: 'beacon', beacon: this.#greeting.bytes });
  }

  /**
   * With few addresses, without troubles and programs that were found since the start, if it gets too large otherwise; undefined if it cannot be made to fit, which
   * is told once.
   */
  #encode(): Uint8Array | undefined {
    this.#sequence += 1;
    for (const addressesMax of [16, 2]) {
      try {
        return encodeBeacon(this.#beacon(addressesMax, addressesMax === 2 ? 0 : TROUBLES_TOLD_MAX));
      } catch (error) {
        if (!isSkeinError(error, 'FRAME_INVALID')) throw error;
        if (addressesMax === 2 && !this.#tooLarge)
          this.#context.note(
            'error',
            'beacon-too-large',
            `${error.message}: others cannot find this node; give it fewer labels and tools`,
          );
        this.#tooLarge ||= addressesMax === 2;
      }
    }
    return undefined;
  }

  #beacon(addressesMax: number, troublesMax: number): Beacon {
    const { init, self, bootId, ports } = this.#context;
    const { cell, stopping, load, receiveBytesPerSecond, slotsUsed, room, troubles } =
      this.#hooks.self();
    const merges = troublesMax === 0 ? [] : this.#context.merges.list();
    return {
      ...(room && { room }),
      ...(merges.length > 0 && { merges }),
      clusterName: init.clusterName,
      node: self,
      bootId,
      name: init.name,
      version: init.version,
      sequence: this.#sequence,
      votes: init.vote,
      // What was found since is least needed: the leader has it from the session.
      capabilities: troublesMax === 0 ? init.capabilities : this.#context.capabilities,
      load,
      receiveBytesPerSecond,
      slotsUsed,
      addresses: ports.transport.addresses().slice(0, addressesMax),
      stopping,
      cell:
        cell === null
          ? null
          : { ...cell, leaderAddresses: cell.leaderAddresses.slice(0, addressesMax) },
      troubles: troubles.slice(0, troublesMax),
    };
  }

  /** @param from the connection or gossip author it came by; a beacon speaks for its own node only. */
  receive(from: NodeId, bytes: Uint8Array): void {
    let beacon: Beacon;
    try {
      beacon = (this.#context.init.readBeacon ?? decodeBeacon)(bytes);
    } catch (error) {
      if (!isSkeinError(error)) throw error;
      this.#context.note(
        'warn',
        'frame-dropped',
        `a beacon from ${from} could not be read: ${error.message}`,
        { from },
      );
      return;
    }
    const { init, self, ports } = this.#context;
    if (beacon.node !== from || beacon.node === self || beacon.clusterName !== init.clusterName)
      return;
    const known = this.#nodes.get(beacon.node);
    if (
      known !== undefined &&
      known.beacon.bootId === beacon.bootId &&
      known.beacon.sequence >= beacon.sequence
    )
      return;
    this.#nodes.delete(beacon.node);
    const now: KnownNode = { beacon, seenAt: this.#context.now() };
    this.#nodes.set(beacon.node, now);
    this.#remember(known, now);
    if (this.#nodes.size > NODES_MAX) this.#dropOldest();
    if (!ports.transport.isConnected(beacon.node))
      ports.transport.learn(beacon.node, beacon.addresses);
    this.#hooks.heard(beacon);
  }

  #dropOldest(): void {
    for (const node of this.#nodes.keys()) {
      this.#nodes.delete(node);
      return;
    }
  }

  /** Nodes silent for longer than `memberForgottenMs` are neither shown nor dialled any more. */
  forgetOld(): void {
    const oldest = this.#context.now() - this.#context.timing.memberForgottenMs;
    for (const [node, { seenAt }] of this.#nodes) {
      if (seenAt >= oldest) return;
      this.#nodes.delete(node);
      this.#context.ports.transport.forget(node);
    }
  }

  node(id: NodeId): KnownNode | undefined {
    return this.#nodes.get(id);
  }

  nodes(): IterableIterator<KnownNode> {
    return this.#nodes.values();
  }

  isFresh(known: KnownNode): boolean {
    return this.#context.now() - known.seenAt <= this.silentMs && !known.beacon.stopping;
  }

  /** The most senior cell that somebody fresh says has a leader. */
  bestCell(except: CellId | ''): CellSighting | undefined {
    let best: CellSighting | undefined;
    for (const known of this.#nodes.values()) {
      const { cell } = known.beacon;
      if (cell === null || cell.leader === '' || cell.id === except || !this.isFresh(known))
        continue;
      if (
        best === undefined ||
        isSenior(cell, best) ||
        (cell.id === best.id && cell.term > best.term)
      )
        best = cell;
    }
    return best;
  }

  /** A cell that is led, and went on where this one was. */
  successorOf(cell: CellId): CellSighting | undefined {
    for (const known of this.#nodes.values()) {
      const other = known.beacon.cell;
      const isOne = other !== null && other.leader !== '' && this.isFresh(known);
      if (isOne && other.former?.some(({ id }) => id === cell) === true) return other;
    }
    return undefined;
  }

  /** Returns the nodes that could lead a cell: its leader, and all that may vote and were last seen in it. */
  votersOf(cell: CellId): NodeId[] {
    const nodes = new Set<NodeId>();
    for (const { beacon } of this.#nodes.values()) {
      if (beacon.cell?.id !== cell) continue;
      if (beacon.votes) nodes.add(beacon.node);
      if (beacon.cell.leader !== '') nodes.add(beacon.cell.leader);
    }
    nodes.delete(this.#context.self);
    return [...nodes].slice(0, VOTERS_LISTED_MAX);
  }

  /** Does somebody fresh name a cell, led or not? */
  seesCell(): boolean {
    for (const known of this.#nodes.values())
      if (known.beacon.cell !== null && this.isFresh(known)) return true;
    return false;
  }

  /** Newest word on who leads this cell. */
  leaderOf(cell: CellId): CellSighting | undefined {
    let best = this.#leaderTold.get(cell);
    if (best === undefined || !this.isFresh(best)) {
      best = undefined;
      for (const known of this.#nodes.values()) {
        if (
          this.isFresh(known) &&
          tells(known, cell) &&
          (best === undefined || termOf(known) > termOf(best))
        )
          best = known;
      }
      if (best === undefined) this.#leaderTold.delete(cell);
      else this.#leaderTold.set(cell, best);
    }
    return best?.beacon.cell ?? undefined;
  }

  /** A new beacon may say more than the one remembered, or take back what it said. */
  #remember(before: KnownNode | undefined, now: KnownNode): void {
    const cellBefore = before?.beacon.cell?.id;
    if (cellBefore !== undefined && this.#leaderTold.get(cellBefore) === before)
      this.#leaderTold.delete(cellBefore);
    const cell = now.beacon.cell?.id;
    const told = cell === undefined ? undefined : this.#leaderTold.get(cell);
    if (cell !== undefined && told !== undefined && tells(now, cell) && termOf(now) > termOf(told))
      this.#leaderTold.set(cell, now);
  }

  /**
   * Whether no other node that looks for a cell, and may vote, has a lower id. The lowest one founds a cell first; all others
   * wait for a step longer, so that they find that cell instead of founding their own.
   */
  lowestSeeker(): boolean {
    for (const known of this.#nodes.values()) {
      if (
        known.beacon.cell === null &&
        known.beacon.votes &&
        this.isFresh(known) &&
        known.beacon.node < this.#context.self
      )
        return false;
    }
    return true;
  }
}

function tells({ beacon: { cell } }: KnownNode, id: CellId): boolean {
  return cell !== null && cell.id === id && cell.leader !== '';
}

function termOf({ beacon }: KnownNode): number {
  return beacon.cell?.term ?? 0;
}
