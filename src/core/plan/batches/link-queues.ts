/**
 * Predicts the queues of inputs on the nodes' links. A transfer remembers bytes and not times, so
 * its prediction follows the rates that are measured while it is in progress.
 */
import type { ModuleRecord } from '../../cell/state/state.ts';
import type { NodeId } from '../../lib/ids.ts';
import { knownSpeed } from '../estimates.ts';
import type { FileSources } from './file-sources.ts';

/** The inputs that a node fetches for one claim. */
export interface Transfer {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly claimedAt: number;
  /** The bytes that each link had to carry at the time of the claim, including these inputs. */
  readonly uplinkBytes: number;
  readonly downlinkBytes: number;
}

/** One direction of a node's link. */
export interface LinkQueue {
  readonly bytesPerMs: number;
  /** The time from now until the inputs of all claims have passed. */
  busyMs: number;
}

export interface NodeLink {
  readonly up: LinkQueue;
  readonly down: LinkQueue;
}

/** Valid for one planner call. */
export class LinkQueues {
  private readonly links = new Map<NodeId, NodeLink>();
  private readonly sources: FileSources;
  private readonly transfers: Map<ModuleRecord, Transfer>;
  readonly now: number;

  constructor(sources: FileSources, transfers: Map<ModuleRecord, Transfer>, now: number) {
    this.sources = sources;
    this.transfers = transfers;
    this.now = now;
    for (const transfer of transfers.values()) this.occupy(transfer);
  }

  of(node: NodeId): NodeLink {
    let link = this.links.get(node);
    if (link !== undefined) return link;
    const { send = 0, receive = 0 } = this.sources.ratesOf(node) ?? {};
    // Until a direction has been measured, the other is the best guess.
    link = {
      up: { bytesPerMs: knownSpeed(send || receive) / 1000, busyMs: 0 },
      down: { bytesPerMs: knownSpeed(receive || send) / 1000, busyMs: 0 },
    };
    this.links.set(node, link);
    return link;
  }

  /** Returns the time until bytes that are requested now have arrived. */
  fetchMs(from: NodeId, to: NodeId, bytes: number): number {
    const { up } = this.of(from);
    const { down } = this.of(to);
    return Math.max(up.busyMs + bytes / up.bytesPerMs, down.busyMs + bytes / down.bytesPerMs);
  }

  add(module: ModuleRecord, from: NodeId, to: NodeId, bytes: number): void {
    const withQueue = ({ busyMs, bytesPerMs }: LinkQueue): number => busyMs * bytesPerMs + bytes;
    const uplinkBytes = withQueue(this.of(from).up);
    const downlinkBytes = withQueue(this.of(to).down);
    const transfer = { from, to, claimedAt: this.now, uplinkBytes, downlinkBytes };
    this.transfers.set(module, transfer);
    this.occupy(transfer);
  }

  /** Returns the time from now until a claim has its inputs, which is negative once it has. */
  arrivalMs(module: ModuleRecord): number {
    const transfer = this.transfers.get(module);
    return transfer === undefined ? -Infinity : this.occupy(transfer);
  }

  /** Makes the queues of both links include a transfer, and returns the time until it ends. */
  private occupy({ from, to, claimedAt, uplinkBytes, downlinkBytes }: Transfer): number {
    const { up } = this.of(from);
    const { down } = this.of(to);
    const sentMs = claimedAt - this.now + uplinkBytes / up.bytesPerMs;
    const receivedMs = claimedAt - this.now + downlinkBytes / down.bytesPerMs;
    up.busyMs = Math.max(up.busyMs, sentMs);
    down.busyMs = Math.max(down.busyMs, receivedMs);
    return Math.max(sentMs, receivedMs);
  }
}
