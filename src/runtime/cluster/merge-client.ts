/** The merge client: sends writes to the leader of a cell that this node does not belong to. */
import type { CellId, NodeId } from '../../core/lib/ids.ts';
import type { Reply } from '../../core/cell/spec/types.ts';
import type { CellSighting, ClientRequest, WorkMessage } from '../../protocol/messages.ts';
import { forward } from '../client/forward.ts';
import { LARGE_REQUEST_BYTES } from '../client/large-requests.ts';
import type { NodeContext } from '../context.ts';
import { SLICE_BYTES, slowLinkMs, type Transfer } from '../paced-sender.ts';

/**
 * The base delay before a request is resent, possibly to a new leader. Time for the pending bytes
 * to cross a slow link is added.
 */
const ATTEMPT_MS = 1000;
/** A large request is abandoned after it was sent in full this many times without a response. */
const LARGE_SENDS_MAX = 2;
/** The retry interval while the other cell's leader is unreachable. */
const RETRY_MS = 100;
/** The other cell is considered gone after this long without any response. */
const TIMEOUT_MS = 5000;

export interface MergeClientHooks {
  leaderOf(cell: CellId): CellSighting | undefined;
  /** Returns a new request ID that is unique on this node. */
  newId(): number;
}

interface PendingRequest {
  readonly cell: CellId;
  readonly request: ClientRequest;
  readonly bytes: Uint8Array;
  readonly done: (reply: Reply | undefined) => void;
  node: NodeId | '';
  /** When the current attempt stops waiting for a response. */
  until: number;
  transfer: Transfer | undefined;
  /**
   * The highest number of payload slices sent in any one attempt. An increase counts as progress.
   */
  partsSent: number;
  /** How many attempts have sent all slices of a large request. */
  largeSends: number;
}

export class MergeClient {
  readonly #context: NodeContext;
  readonly #hooks: MergeClientHooks;
  readonly #pending = new Map<number, PendingRequest>();
  /**
   * When each cell last responded or accepted more of a payload. Initially, the time of the first
   * request.
   */
  readonly #respondedAt = new Map<CellId, number>();

  constructor(context: NodeContext, hooks: MergeClientHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /**
   * Sends a request to a cell.
   * @param done Receives undefined if the cell has not responded for TIMEOUT_MS.
   */
  request(
    cell: CellId,
    request: ClientRequest,
    bytes: Uint8Array,
    done: (reply: Reply | undefined) => void,
  ): void {
    const id = this.#hooks.newId();
    const isFirst = [...this.#pending.values()].every((other) => other.cell !== cell);
    if (isFirst) this.#respondedAt.set(cell, this.#context.now());
    this.#pending.set(id, {
      cell,
      request,
      bytes,
      done,
      node: '',
      until: 0,
      transfer: undefined,
      partsSent: 0,
      largeSends: 0,
    });
    this.#try(id);
  }

  #try(id: number): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    const { cell, request, bytes, done } = pending;
    const now = this.#context.now();
    const { leader = '' } = this.#hooks.leaderOf(cell) ?? {};
    const isReachable = leader !== '' && this.#context.ports.transport.isConnected(leader);
    const { transfer } = pending;
    if (transfer !== undefined && transfer.parts > 1 && transfer.partsSent > pending.partsSent) {
      pending.partsSent = transfer.partsSent;
      this.#respondedAt.set(cell, now);
    }
    const isAwaited =
      now < pending.until && pending.node === leader && isReachable && transfer?.state !== 'lost';
    if (!isAwaited) {
      transfer?.cancel();
      pending.transfer = undefined;
      if (transfer !== undefined && transfer.parts > 1 && transfer.partsSent === transfer.parts)
        pending.largeSends += 1;
      const timeoutMs = TIMEOUT_MS + (isReachable ? this.#transferMs(cell) : 0);
      const silentMs = now - (this.#respondedAt.get(cell) ?? now);
      if (silentMs >= timeoutMs || pending.largeSends >= LARGE_SENDS_MAX) {
        this.#pending.delete(id);
        done(undefined);
        return;
      }
      if (isReachable)
        pending.transfer = forward(this.#context, leader, { id, cell, request }, bytes);
      const isSent = (pending.transfer?.state ?? 'lost') !== 'lost';
      pending.node = isSent ? leader : '';
      // Allow twice the transfer time: the payload travels to the other cell's leader, and from
      // there to its followers.
      pending.until = isSent ? now + ATTEMPT_MS + 2 * this.#transferMs(cell) : 0;
    }
    this.#context.after(pending.node === '' ? RETRY_MS : ATTEMPT_MS, () => this.#try(id));
  }

  hasLargeRequest(): boolean {
    return [...this.#pending.values()].some(({ bytes }) => bytes.length >= LARGE_REQUEST_BYTES);
  }

  /** The bytes of all pending requests that have not been sent yet. */
  bytesLeft(): number {
    let left = 0;
    for (const { bytes, transfer } of this.#pending.values())
      left += Math.max(0, bytes.length - (transfer?.partsSent ?? 0) * SLICE_BYTES);
    return left;
  }

  /** Returns how long all pending requests to this cell would take over a slow link. */
  #transferMs(cell: CellId): number {
    let bytes = 0;
    for (const pending of this.#pending.values())
      if (pending.cell === cell) bytes += pending.bytes.length;
    return slowLinkMs(bytes);
  }

  /** Handles a reply. Returns whether it belongs to one of this client's requests. */
  answered(from: NodeId, message: Extract<WorkMessage, { type: 'forwardReply' }>): boolean {
    const pending = this.#pending.get(message.id);
    if (pending === undefined) return false;
    if (pending.node !== from) return true;
    // A null reply means that the node is not the leader. The next attempt looks up the leader
    // again.
    if (message.reply === null) {
      pending.until = 0;
      pending.transfer?.cancel();
      return true;
    }
    this.#respondedAt.set(pending.cell, this.#context.now());
    this.#pending.delete(message.id);
    pending.transfer?.cancel();
    pending.done(message.reply);
    return true;
  }
}
