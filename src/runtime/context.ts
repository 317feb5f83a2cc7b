/** The state shared by all components of a node: identity, ports, timers and message sending. */
import { withSystemErrorNames } from '../errors.ts';
import { Hasher } from '../core/lib/hash.ts';
import { LEVEL } from '../core/cell/spec/level.ts';
import type { Capabilities } from '../core/cell/spec/types.ts';
import type { NodeId } from '../core/lib/ids.ts';
import type { NoteLevel } from '../ports/observer.ts';
import type { Timer } from '../ports/clock.ts';
import { encodeBlob, type BlobMessage } from '../protocol/blobs/blob-codec.ts';
import { MESSAGE_BYTES_MAX } from '../protocol/limits.ts';
import type { WorkMessage } from '../protocol/messages.ts';
import { encodeWork, readBackOwnWork } from '../protocol/work-codec.ts';
import { FULL_MESH, type Connections } from './cluster/connections.ts';
import { IncompatiblePeers } from './cluster/incompatible-peers.ts';
import { KeyWait } from './cluster/key-wait.ts';
import { MergeReports } from './cluster/merge-reports.ts';
import { Patience } from './cluster/patience.ts';
import { IncomingMerges } from './forks/incoming-merges.ts';
import type { NodePorts, NodeRuntimeInit, Timing } from './init.ts';
import { LargeMessages } from './large-messages.ts';
import { PacedSender } from './paced-sender.ts';
import { Routine } from './routine.ts';
import { NodeConditions } from './node-conditions.ts';

/**
 * The range of initial request IDs. It is far larger than any process's request count, and far
 * below the limit of exact integers.
 */
const FIRST_IDS = 2 ** 44;
/** The interval of `poll` in an idle cell. It is below the time step of the usage history. */
const IDLE_POLL_MS = 4000;

export class NodeContext {
  #writes = 0;
  readonly init: NodeRuntimeInit;
  readonly ports: NodePorts;
  readonly timing: Timing;
  readonly self: NodeId;
  readonly bootId: string;
  /** The node's current capabilities. */
  capabilities: Capabilities;
  /** The highest protocol level that this node reads, sends and writes. */
  readonly level: number;
  /** When this process started, in monotonic ms. */
  readonly startedAt: number;
  /** The node's current conditions, as shown to operators. */
  readonly troubles: NodeConditions;
  /** Knows whether this node is short of CPU. `SuspendWatch` feeds it. */
  readonly patience: Patience;
  /** Sends potentially large payloads on the work channel. */
  readonly paced: PacedSender = new PacedSender(this);
  readonly largeMessages: LargeMessages = new LargeMessages(this);
  /** The merges in which this node is the leader of either side, for `status`. */
  readonly merges: MergeReports = new MergeReports(this);
  readonly incomingMerges: IncomingMerges = new IncomingMerges(this);
  readonly keyWait: KeyWait = new KeyWait(this);
  readonly incompatiblePeers: IncompatiblePeers = new IncompatiblePeers(this);
  /** Dials the nodes that a large cluster does not keep connected. The runtime sets this. */
  mesh: Connections = FULL_MESH;
  /** Delivers a message to this node as if it came from the network. The runtime sets this. */
  receiveWork: (from: NodeId, message: WorkMessage) => void = () => {};
  receiveBlob: (from: NodeId, message: BlobMessage) => void = () => {};
  /** Returns a node's name for log lines, or the end of its peer ID if the name is unknown. The runtime sets this. */
  nameOf: (node: NodeId | '') => string = (node) => node.slice(-8);
  /**
   * How far the majority of the cluster's clocks was ahead of this node's when a leader last said
   * so. It is forgotten when this node's clock is set.
   */
  majorityAheadMs: number | undefined;
  /** Whether the cell is idle, as known to any node and to its leader. The runtime sets this. */
  idle: { readonly isIdle: boolean; readonly leadsIdleCell: boolean } = {
    isIdle: false,
    leadsIdleCell: false,
  };
  #stopped = false;
  readonly #timers = new Set<Timer>();
  readonly #onStop = new Set<() => void>();

  constructor(init: NodeRuntimeInit) {
    this.init = init;
    this.ports = init.ports;
    this.timing = init.timing;
    this.patience = new Patience(init.timing);
    this.self = init.ports.transport.self;
    this.bootId = init.ports.transport.bootId;
    this.capabilities = init.capabilities;
    this.level = init.level ?? LEVEL;
    this.startedAt = init.ports.clock.now();
    this.troubles = init.troubles ?? new NodeConditions(init.ports.clock, init.ports.observer);
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  /** The interval between keepalives in an idle cell. */
  get idleKeepaliveMs(): number {
    const { keepaliveMs, beaconMs, selfFenceMs } = this.timing;
    return 2 * keepaliveMs <= Math.min(beaconMs, selfFenceMs / 2) ? 2 * keepaliveMs : keepaliveMs;
  }

  /** Returns the interval of a periodic check: `busyMs`, or longer while the cell is idle. */
  checkIntervalMs(busyMs: number): number {
    const { electionMs, keepaliveMs } = this.timing;
    return this.idle.isIdle ? Math.max(busyMs, Math.min(electionMs / 2, keepaliveMs)) : busyMs;
  }

  now(): number {
    return this.ports.clock.now();
  }

  /**
   * Returns a random starting point for request IDs. After a restart, a peer may still respond to a
   * request from the old process, and that response must not match a new request.
   */
  firstId(): number {
    return Math.floor(this.ports.random.float() * FIRST_IDS);
  }

  /** Returns a write ID that is unique across all nodes and restarts. */
  newWriteId(): string {
    this.#writes += 1;
    return new Hasher().text(this.self).text(this.bootId).number(this.#writes).hex();
  }

  note(level: NoteLevel, event: string, text: string, data?: Record<string, unknown>): void {
    const message = withSystemErrorNames(text);
    this.ports.observer.notify(
      data === undefined ? { level, event, message } : { level, event, message, data },
    );
  }

  /**
   * Sends a message on the blob channel. A message to this node is delivered in the next event loop
   * turn.
   */
  sendBlob(to: NodeId, message: BlobMessage): boolean {
    this.mesh.used(to);
    if (to !== this.self) return this.ports.transport.send(to, 'blob', encodeBlob(message));
    this.defer(() => this.receiveBlob(this.self, message));
    return true;
  }

  /**
   * Sends a message on the work channel. A message to this node is delivered in the next event loop
   * turn, which prevents re-entrancy.
   */
  sendWork(to: NodeId, message: WorkMessage): boolean {
    const { transport } = this.ports;
    if (to === this.self) {
      this.defer(() => this.receiveWork(this.self, readBackOwnWork(message)));
      return true;
    }
    const level = Math.min(this.level, transport.levelOf(to));
    const bytes = encodeWork(message, level);
    return bytes.length > MESSAGE_BYTES_MAX
      ? this.largeMessages.send(to, bytes)
      : transport.send(to, 'work', bytes);
  }

  /** Whether `node` is reachable: it is the local node or a connected peer. */
  isConnected(node: NodeId): boolean {
    return node === this.self || this.ports.transport.isConnected(node);
  }

  defer(callback: () => void): void {
    this.ports.clock.defer(() => {
      if (!this.#stopped) callback();
    });
  }

  settle(callback: () => void): void {
    this.ports.clock.settle(() => {
      if (!this.#stopped) callback();
    });
  }

  /** Sets a timer that is cancelled when the node stops. */
  after(delayMs: number, callback: () => void): Timer {
    if (this.#stopped) return { cancel: () => undefined };
    const timer = this.ports.clock.setTimer(delayMs, () => {
      this.#timers.delete(timer);
      if (!this.#stopped) callback();
    });
    this.#timers.add(timer);
    return {
      cancel: () => {
        this.#timers.delete(timer);
        timer.cancel();
      },
    };
  }

  /**
   * Calls `callback` repeatedly until it is cancelled or the node stops. `intervalMs` is evaluated
   * before each wait, and passed to `alignedMs`.
   */
  every(intervalMs: () => number, callback: () => void): Timer {
    const routine = this.routine(
      () => this.alignedMs(intervalMs()),
      () => {
        callback();
        return true;
      },
    );
    routine.wake();
    return routine;
  }

  /**
   * Returns the next wait of a periodic task. In an idle cell, it ends at the next multiple of the
   * interval, so that one wake-up of the process serves several tasks.
   */
  alignedMs(intervalMs: number): number {
    const leftMs = this.idle.isIdle ? intervalMs - (this.now() % intervalMs) : intervalMs;
    return leftMs >= 1 ? leftMs : intervalMs;
  }

  /** Like `every`, for examining the host. It skips some calls while the cell is idle. */
  poll(intervalMs: number, callback: () => void): void {
    let waitedMs = 0;
    this.every(
      () => intervalMs,
      () => {
        waitedMs += intervalMs;
        if (this.idle.isIdle && waitedMs < IDLE_POLL_MS) return;
        waitedMs = 0;
        callback();
      },
    );
  }

  /**
   * Creates a periodic task that runs only while there is work, so that an idle node is not woken.
   * The routine sleeps until `wake` is called, and sleeps again when `work` returns false.
   */
  routine(intervalMs: () => number, work: () => boolean): Routine {
    const routine: Routine = new Routine(
      this.ports.clock,
      intervalMs,
      () => !this.#stopped && work(),
      () => this.#timers.delete(routine),
    );
    if (this.#stopped) routine.cancel();
    else this.#timers.add(routine);
    return routine;
  }

  /**
   * Registers a callback for when the node stops, so that pending operations can fail. Returns a
   * function that unregisters it.
   */
  onStop(callback: () => void): () => void {
    this.#onStop.add(callback);
    return () => this.#onStop.delete(callback);
  }

  stop(): void {
    this.#stopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
    const callbacks = [...this.#onStop];
    this.#onStop.clear();
    for (const callback of callbacks) callback();
  }
}
