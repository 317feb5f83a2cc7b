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
const PATIENCE_MS = 5000;

export interface MergeClientHooks {
  leaderOf(cell: CellId): CellSighting | undefined;
  /** Returns a new request ID that is unique on this node. */
  newId(): number;
}

interface Errand {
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
  readonly #errands = new Map<number, Errand>();
  /**
   * When each cell last responded or accepted more of a payload. Initially, the time of the first
   * request.
   */
  readonly #heardAt = new Map<CellId, number>();

  constructor(context: NodeContext, hooks: MergeClientHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /**
   * Sends a request to a cell.
   * @param done Receives undefined if the cell has not responded for PATIENCE_MS.
   */
  ask(
    cell: CellId,
    request: ClientRequest,
    bytes: Uint8Array,
    done: (reply: Reply | undefined) => void,
  ): void {
    const id = this.#hooks.newId();
    const isFirst = [...this.#errands.values()].every((other) => other.cell !== cell);
    if (isFirst) this.#heardAt.set(cell, this.#context.now());
    this.#errands.set(id, {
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
    const errand = this.#errands.get(id);
    if (errand === undefined) return;
    const { cell, request, bytes, done } = errand;
    const now = this.#context.now();
    const { leader = '' } = this.#hooks.leaderOf(cell) ?? {};
    const isReachable = leader !== '' && this.#context.ports.transport.isConnected(leader);
    const { transfer } = errand;
    if (transfer !== undefined && transfer.parts > 1 && transfer.partsSent > errand.partsSent) {
      errand.partsSent = transfer.partsSent;
      this.#heardAt.set(cell, now);
    }
    const isAwaited =
      now < errand.until && errand.node === leader && isReachable && transfer?.state !== 'lost';
    if (!isAwaited) {
      transfer?.cancel();
      errand.transfer = undefined;
      if (transfer !== undefined && transfer.parts > 1 && transfer.partsSent === transfer.parts)
        errand.largeSends += 1;
      const patienceMs = PATIENCE_MS + (isReachable ? this.#underWayMs(cell) : 0);
      const silentMs = now - (this.#heardAt.get(cell) ?? now);
      if (silentMs >= patienceMs || errand.largeSends >= LARGE_SENDS_MAX) {
        this.#errands.delete(id);
        done(undefined);
        return;
      }
      if (isReachable)
        errand.transfer = forward(this.#context, leader, { id, cell, request }, bytes);
      const isSent = (errand.transfer?.state ?? 'lost') !== 'lost';
      errand.node = isSent ? leader : '';
      // Allow twice the transfer time: the payload travels to the other cell's leader, and from
      // there to its followers.
      errand.until = isSent ? now + ATTEMPT_MS + 2 * this.#underWayMs(cell) : 0;
    }
    this.#context.after(errand.node === '' ? RETRY_MS : ATTEMPT_MS, () => this.#try(id));
  }

  hasLargeRequest(): boolean {
    return [...this.#errands.values()].some(({ bytes }) => bytes.length >= LARGE_REQUEST_BYTES);
  }

  /** The bytes of all pending requests that have not been sent yet. */
  bytesLeft(): number {
    let left = 0;
    for (const { bytes, transfer } of this.#errands.values())
      left += Math.max(0, bytes.length - (transfer?.partsSent ?? 0) * SLICE_BYTES);
    return left;
  }

  /** Returns how long all pending requests to this cell would take over a slow link. */
  #underWayMs(cell: CellId): number {
    let bytes = 0;
    for (const errand of this.#errands.values())
      if (errand.cell === cell) bytes += errand.bytes.length;
    return slowLinkMs(bytes);
  }

  /** Handles a reply. Returns whether it belongs to one of this client's requests. */
  answered(from: NodeId, message: Extract<WorkMessage, { type: 'forwardReply' }>): boolean {
    const errand = this.#errands.get(message.id);
    if (errand === undefined) return false;
    if (errand.node !== from) return true;
    // A null reply means that the node is not the leader. The next attempt looks up the leader
    // again.
    if (message.reply === null) {
      errand.until = 0;
      errand.transfer?.cancel();
      return true;
    }
    this.#heardAt.set(errand.cell, this.#context.now());
    this.#errands.delete(message.id);
    errand.transfer?.cancel();
    errand.done(message.reply);
    return true;
  }
}
