/** Tracks requests to other nodes: their IDs, replies, resends, timeouts and lost recipients. */
import type { NodeId } from '../../core/lib/ids.ts';
import type { Timer } from '../../ports/clock.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';

/** The recipient of a request whose `send` chooses a node each time. Any node may reply to it. */
export const ANY_NODE = '' as NodeId;

/** A request is either sent once and given a time limit, or repeated. */
type Policy = { readonly timeoutMs: number } | Repeating;

interface Repeating {
  readonly resendMs: number;
  /** A request fails after this long without a reply. By default it never does. */
  readonly silenceMs?: number;
  /** A request fails after this long without progress. By default it never does. */
  readonly stallMs?: number;
  /** The interval of one timer that checks all requests. By default each has its own timer. */
  readonly sweepMs?: number;
}

interface Request<Reply> {
  /** The request ends when each of these nodes has sent its final reply or is unreachable. */
  readonly to: readonly NodeId[];
  /** Replaces the policy's time limit. */
  readonly timeoutMs?: number;
  /** Sends the request. It returns false to give up on that node. */
  readonly send: (id: number, node: NodeId) => boolean | void;
  /** Says what a reply means for the request. By default every reply is final. */
  readonly onReply?: (reply: Reply, from: NodeId) => 'final' | 'progress' | 'alive' | 'unrelated';
  /** Called once and never synchronously, with the reply that ended the request, if one did. */
  readonly done: (reply: Reply | undefined) => void;
}

interface Pending<Reply> {
  readonly id: number;
  readonly request: Request<Reply>;
  readonly waiting: Set<NodeId>;
  timer?: Timer;
  sentAt: number;
  repliedAt: number;
  progressAt: number;
}

export class PendingRequests<Reply extends { readonly type: string; readonly id?: number }> {
  protected readonly context: NodeContext;
  readonly #policy: Policy;
  readonly #pending = new Map<number, Pending<Reply>>();
  #sweeps: Routine | undefined;
  #nextId: number | undefined;

  /** @param firstId The ID of the first request. By default it is drawn on first use. */
  constructor(context: NodeContext, policy: Policy, firstId?: number) {
    this.context = context;
    this.#policy = policy;
    this.#nextId = firstId;
  }

  /**
   * Sends a request once its recipients have been dialled.
   * @returns A function that withdraws the request without calling `done`.
   */
  start(request: Request<Reply>): () => void {
    let isWithdrawn = false;
    let pending: Pending<Reply> | undefined;
    this.context.mesh.connect(request.to, () => {
      if (!isWithdrawn) pending = this.#add(request);
    });
    return () => {
      isWithdrawn = true;
      if (pending !== undefined) this.#forget(pending);
    };
  }

  #add(request: Request<Reply>): Pending<Reply> {
    const now = this.context.now();
    this.#nextId ??= this.context.firstId() + 1;
    const pending: Pending<Reply> = {
      id: this.#nextId++,
      request,
      waiting: new Set(request.to),
      sentAt: now,
      repliedAt: now,
      progressAt: now,
    };
    this.#pending.set(pending.id, pending);
    this.#schedule(pending);
    if (!this.#send(pending)) this.context.defer(() => this.#end(pending));
    return pending;
  }

  /** Passes a reply to the request with its ID, or to every request if it has no ID. */
  receive(from: NodeId, reply: Reply): void {
    for (const id of reply.id === undefined ? this.#pending.keys() : [reply.id]) {
      const pending = this.#pending.get(id);
      const node = pending?.waiting.has(ANY_NODE) === true ? ANY_NODE : from;
      if (pending?.waiting.has(node) !== true) continue;
      const meaning = pending.request.onReply?.(reply, from) ?? 'final';
      if (meaning !== 'unrelated') pending.repliedAt = this.context.now();
      if (meaning === 'progress') pending.progressAt = pending.repliedAt;
      if (meaning === 'final') this.#stopWaiting(pending, node, reply);
    }
  }

  peerDown(peer: NodeId): void {
    for (const pending of this.#pending.values()) this.#stopWaiting(pending, peer);
  }

  #schedule(pending: Pending<Reply>): void {
    const policy = this.#policy;
    if ('timeoutMs' in policy)
      pending.timer = this.context.after(pending.request.timeoutMs ?? policy.timeoutMs, () =>
        this.#end(pending),
      );
    else if (policy.sweepMs === undefined)
      pending.timer = this.context.every(
        () => policy.resendMs,
        () => this.#check(pending, policy, true),
      );
    else {
      this.#sweeps ??= this.context.routine(
        () => policy.sweepMs!,
        () => this.#sweep(policy),
      );
      this.#sweeps.wake();
    }
  }

  /** Checks all requests, and returns whether any is still pending. */
  #sweep(policy: Repeating): boolean {
    for (const pending of this.#pending.values())
      this.#check(pending, policy, this.context.now() - pending.sentAt >= policy.resendMs);
    return this.#pending.size > 0;
  }

  /** Fails a request that has timed out, or else resends it if that is due. */
  #check(pending: Pending<Reply>, policy: Repeating, isDue: boolean): void {
    const { silenceMs = Infinity, stallMs = Infinity } = policy;
    const now = this.context.now();
    const isLate = now - pending.repliedAt >= silenceMs || now - pending.progressAt >= stallMs;
    if (isLate || (isDue && !this.#send(pending))) this.#end(pending);
  }

  /** Returns whether any node is left to wait for. */
  #send(pending: Pending<Reply>): boolean {
    const { id, request, waiting } = pending;
    pending.sentAt = this.context.now();
    for (const node of waiting) if (request.send(id, node) === false) waiting.delete(node);
    return waiting.size > 0;
  }

  #stopWaiting(pending: Pending<Reply>, node: NodeId, reply?: Reply): void {
    if (pending.waiting.delete(node) && pending.waiting.size === 0) this.#end(pending, reply);
  }

  #end(pending: Pending<Reply>, reply?: Reply): void {
    if (this.#forget(pending)) pending.request.done(reply);
  }

  #forget({ id, timer }: Pending<Reply>): boolean {
    timer?.cancel();
    return this.#pending.delete(id);
  }
}
