/** Sends the requests of a leaving node, and keeps what the leader's replies say about its files. */
import type { CellId, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Worker } from '../worker/worker.ts';

export type LeaveReply = Extract<WorkMessage, { type: 'leaveReply' }>;

export interface LeaveRequestsParts {
  readonly worker: Pick<Worker, 'idle' | 'isHandingOver' | 'claimsReceived' | 'hasWorkedOnlyFor'>;
  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' };
  session(): SessionId;
}

/**
 * Whether the leader has confirmed that other nodes have all files. That is `impossible` once a
 * request was sent before all results were recorded, because the leader may then miss files.
 */
type Confirmation = 'missing' | 'given' | 'impossible';

export class LeaveRequests {
  readonly #context: NodeContext;
  readonly #parts: LeaveRequestsParts;
  readonly #firstId: number;
  #lastId: number;
  /** The node that received the last request. Only its reply can release this node. */
  #requestedNode: NodeId | '' = '';
  #repliedAt = -Infinity;
  #isReleased = false;
  #lastCopies = 0;
  /** Whether files remained to be copied at the leader's last reply before the release. */
  #hasFilesLeft = false;
  #confirmation: Confirmation = 'missing';

  constructor(context: NodeContext, parts: LeaveRequestsParts) {
    this.#context = context;
    this.#parts = parts;
    this.#firstId = this.#lastId = context.firstId();
  }

  /** When a leader last replied, in monotonic ms. */
  get repliedAt(): number {
    return this.#repliedAt;
  }

  /** Whether the leader has confirmed that the node has left. */
  get isReleased(): boolean {
    return this.#isReleased;
  }

  /** The number of modules whose artifacts exist only on this node. */
  get lastCopies(): number {
    return this.#lastCopies;
  }

  /** Whether this temporary node has left, and its cluster is known to need none of its files. */
  get isHandedOver(): boolean {
    return this.#isReleased && this.#confirmation === 'given';
  }

  /**
   * Sends a leave request.
   * @param handOver Whether to stay until other nodes have copied the files that only this node
   * has.
   */
  send(handOver: boolean): void {
    const { worker } = this.#parts;
    const { cell, node } = this.#parts.target();
    if (cell === '' || node === '') return;
    this.#lastId += 1;
    this.#requestedNode = node;
    if (!handOver) worker.isHandingOver = false;
    if (!worker.idle) this.#confirmation = 'impossible';
    this.#context.sendWork(node, {
      type: 'leave',
      id: this.#lastId,
      cell,
      node: this.#context.self,
      session: this.#parts.session(),
      handOver,
    });
  }

  receive(from: NodeId, reply: LeaveReply): void {
    if (reply.id <= this.#firstId || reply.id > this.#lastId) return;
    this.#lastCopies = reply.lastCopies;
    if (reply.hint.node === from) {
      this.#repliedAt = this.#context.now();
      if (!reply.done) this.#hasFilesLeft = reply.lastCopies > 0;
    }
    this.#updateConfirmation(reply);
    if (from === this.#requestedNode) this.#updateRelease(from, reply);
  }

  #updateConfirmation({ lastCopies, isHandedOver, hint }: LeaveReply): void {
    if (this.#confirmation === 'impossible') return;
    if (lastCopies > 0) this.#confirmation = 'missing';
    // The other side of a partition may need files about which this cell knows nothing.
    if (isHandedOver === true)
      this.#confirmation = this.#parts.worker.hasWorkedOnlyFor(hint.cell) ? 'given' : 'missing';
  }

  /**
   * A leader reports a complete hand-over before it ends the session. A release without that report
   * means only that the session has expired, so a temporary node stays and opens another.
   */
  #updateRelease(from: NodeId, reply: LeaveReply): void {
    const { worker } = this.#parts;
    const isComplete = reply.hint.node === from && reply.lastCopies === 0 && !reply.done;
    if (isComplete) worker.isHandingOver = false;
    if (reply.done && !worker.isHandingOver) this.#isReleased = true;
  }

  /** Once the session has ended, `lastCopies` omits checkpoints and logs, so 0 proves nothing. */
  warnOfLastCopies(): void {
    const isTemporary = this.#context.capabilities.temporary === true;
    const mayHaveFiles = this.#hasFilesLeft || this.#parts.worker.claimsReceived > 0;
    if (this.#lastCopies > 0)
      this.#context.note(
        'warn',
        'copies-not-handed-over',
        `this node is leaving with the only copies of the artifacts of ${this.#lastCopies === 1 ? 'one module' : `${this.#lastCopies} modules`}: no other node could copy them in time. To make them available, start this node again with the same data directory`,
        { modules: this.#lastCopies },
      );
    else if (isTemporary && mayHaveFiles && !this.isHandedOver)
      this.#context.note(
        'warn',
        'hand-over-unconfirmed',
        'this node may be leaving with the only copy of a checkpoint, artifact or log: the leader has not confirmed that other nodes have them all. If one is missing, start this node again with the same data directory',
      );
  }
}
