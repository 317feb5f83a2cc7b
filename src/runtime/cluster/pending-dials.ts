/** Paces the dials that a sparse mesh makes on demand, and calls back those who wait for them. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';

/** More handshakes at once would delay this node's keepalives. */
const PARALLEL_MAX = 32;
/** The time for a dial to succeed, including one through a relay. */
const DIAL_MS = 5000;
/** How often a caller waits for connections that closed while others were being opened. */
const ROUNDS_MAX = 3;

export interface PendingDialsHooks {
  /** Whether a dial to this node is needed and worth waiting for. */
  isDormant(node: NodeId): boolean;
  /** Whether the node's beacons have stopped. */
  isSilent(node: NodeId): boolean;
  dial(node: NodeId): void;
  timedOut(node: NodeId): void;
}

interface Waiter {
  readonly missing: Set<NodeId>;
  readonly done: () => void;
}

export class PendingDials {
  readonly #context: NodeContext;
  readonly #hooks: PendingDialsHooks;
  readonly #queued = new Set<NodeId>();
  readonly #active = new Map<NodeId, Timer>();
  readonly #waiters = new Set<Waiter>();

  constructor(context: NodeContext, hooks: PendingDialsHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  has(node: NodeId): boolean {
    return this.#active.has(node) || this.#queued.has(node);
  }

  /** Dials those of the nodes that are dormant. If none is, `done` is called synchronously. */
  await(nodes: readonly NodeId[], done: () => void, rounds = ROUNDS_MAX): void {
    const missing = new Set(nodes.filter((node) => this.#hooks.isDormant(node)));
    if (missing.size === 0 || rounds === 0) return done();
    this.#waiters.add({ missing, done: () => this.await(nodes, done, rounds - 1) });
    for (const node of missing) {
      if (this.#active.has(node)) continue;
      // A request to one node does not wait behind a request to all. Dials to silent nodes will
      // probably time out, so they all do that at once.
      if (nodes.length === 1 || this.#hooks.isSilent(node)) this.#begin(node);
      else this.#queued.add(node);
    }
    this.#next();
  }

  connected(node: NodeId): void {
    if (this.has(node)) this.#end(node);
  }

  #next(): void {
    for (const node of this.#queued) {
      if (this.#active.size >= PARALLEL_MAX) return;
      this.#begin(node);
    }
  }

  #begin(node: NodeId): void {
    this.#queued.delete(node);
    const timer = this.#context.after(DIAL_MS, () => {
      this.#hooks.timedOut(node);
      this.#end(node);
    });
    this.#active.set(node, timer);
    this.#hooks.dial(node);
  }

  #end(node: NodeId): void {
    this.#active.get(node)?.cancel();
    this.#active.delete(node);
    this.#queued.delete(node);
    this.#next();
    const ended = [...this.#waiters].filter(
      ({ missing }) => missing.delete(node) && missing.size === 0,
    );
    for (const waiter of ended) this.#waiters.delete(waiter);
    for (const { done } of ended) done();
  }
}
