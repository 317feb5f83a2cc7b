/**
 * Graceful departure of a node: it stops taking work, finishes or requeues its modules, is removed
 * from the configuration and ends its session, so that the cluster does not wait for it afterwards.
 * This file implements both the leaving node's side and the leader's.
 */
import type { CellId, NodeId, SessionId } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { GRACE_MS } from '../../core/cell/spec/limits.ts';
import { HAND_OVER_MS, HAND_OVER_NOW_MS, TEMPORARY_HAND_OVER_MS } from '../blobs/limits.ts';
import type { CellHost } from '../cell-host.ts';
import type { NodeContext } from '../context.ts';
import type { Worker } from '../worker/worker.ts';

/** How long running modules may take to finish before they are requeued. */
const FINISH_MS = 30_000;
/**
 * The time allowed for reporting requeued modules to the leader, after SIGTERM, the grace period
 * and SIGKILL.
 */
const REPORT_MS = 3_000;
/** How long the node waits for the leader to release it, or to respond at all. */
const DEPART_MS = 10_000;
/**
 * How long a node with `--exit-when-idle` waits for an unreachable leader, at least.
 * @limit cluster
 */
export const TEMPORARY_PATIENCE_MS = 60_000;
const POLL_MS = 50;
const REQUEST_INTERVAL_MS = 100;

export interface Departure {
  /** Whether the leader confirmed that the node has left. */
  readonly isReleased: boolean;
  /** The number of modules whose artifacts exist only on this node. */
  readonly lastCopies: number;
}

export interface LeaverParts {
  readonly host: CellHost;
  readonly worker: Worker;
  target(): { readonly cell: CellId | ''; readonly node: NodeId | '' };
  session(): SessionId;
}

export class Leaver {
  readonly #context: NodeContext;
  readonly #parts: LeaverParts;
  readonly #firstId: number;
  #lastId: number;
  /** The node that received the last leave request. Only its reply can release this node. */
  #requestedNode: NodeId | '' = '';
  /** When a leader last replied to a leave request. */
  #repliedAt = -Infinity;
  #isReleased = false;
  #hasRequeued = false;
  /** The number of modules whose artifacts exist only on this node. */
  #lastCopies = 0;
  /** Whether files remained to be copied at the leader's last reply before the release. */
  #hasFilesLeft = false;
  #isConfirmed = false;
  /** Whether a request was sent before all results were recorded, so the leader may miss files. */
  #hasRequestedEarly = false;

  constructor(context: NodeContext, parts: LeaverParts) {
    this.#context = context;
    this.#parts = parts;
    this.#firstId = this.#lastId = context.firstId();
  }

  /** Whether this temporary node has left, and its cluster is known to need none of its files. */
  get isHandedOver(): boolean {
    return this.#isReleased && this.#isConfirmed && !this.#hasRequestedEarly;
  }

  /**
   * Starts leaving the cluster.
   * @param now Whether to requeue running modules immediately. Passing true also speeds up a
   * departure that is already in progress.
   * @param isPatient Whether to wait much longer for an unreachable leader, because nobody is
   * waiting for the node to exit.
   */
  leave(now: boolean, done: (departure: Departure) => void, isPatient = false): void {
    const leavesForGood = !now && this.#context.capabilities.temporary === true;
    const { worker } = this.#parts;
    const started = this.#context.now();
    worker.isHandingOver = leavesForGood && worker.claimsReceived > 0;
    worker.drain(now);
    this.#hasRequeued ||= now;
    let requeueAt = now ? started : started + FINISH_MS;
    let requeueMs = GRACE_MS + REPORT_MS;
    /** When leaving immediately, modules get no more than the default grace period. */
    let killAt = now ? started + GRACE_MS : Infinity;
    let departAt = Infinity;
    let handOverUntil = Infinity;
    let requestingSince = Infinity;
    let requestedAt = -Infinity;
    const timer = this.#context.every(
      () => POLL_MS,
      () => {
        const at = this.#context.now();
        if (this.#hasRequeued) requeueAt = Math.min(requeueAt, at);
        if (departAt === Infinity) {
          if (at >= requeueAt && !this.#hasRequeued) {
            this.#hasRequeued = true;
            requeueMs = worker.graceMs + REPORT_MS;
            worker.drain(true);
          }
          if (at >= killAt) {
            killAt = Infinity;
            worker.kill();
          }
          if (!worker.idle && at < requeueAt + requeueMs) return;
          handOverUntil = at + this.#handOverMs(leavesForGood);
          departAt = handOverUntil + DEPART_MS;
          requestingSince = at;
        }
        // Once a temporary node's hand-over has begun, it must outlast elections and restarts.
        const isHandingOver = leavesForGood && this.#repliedAt >= requestingSince;
        const unansweredMs = isPatient || isHandingOver ? TEMPORARY_PATIENCE_MS : DEPART_MS;
        // Only a leader can hand over files, so without one there is nothing to wait for.
        const isUnanswered = at - Math.max(requestingSince, this.#repliedAt) >= unansweredMs;
        const isOutside = this.#parts.target().cell === '' || this.#context.keyWait.isWaiting;
        if (this.#isReleased || isUnanswered || at >= departAt || isOutside) {
          timer.cancel();
          this.#warnOfLastCopies();
          done({ isReleased: this.#isReleased, lastCopies: this.#lastCopies });
          return;
        }
        if (at - requestedAt < REQUEST_INTERVAL_MS) return;
        requestedAt = at;
        this.#sendRequest(at < handOverUntil);
      },
    );
  }

  /** Once the session has ended, `lastCopies` omits checkpoints and logs, so 0 proves nothing. */
  #warnOfLastCopies(): void {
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

  /** A temporary node stays much longer, because it will not return with the files that it keeps. */
  #handOverMs(leavesForGood: boolean): number {
    if (leavesForGood) return TEMPORARY_HAND_OVER_MS;
    return this.#hasRequeued ? HAND_OVER_NOW_MS : HAND_OVER_MS;
  }

  /**
   * Sends a leave request.
   * @param handOver Whether to stay until other nodes have copied the files that only this node
   * has.
   */
  #sendRequest(handOver: boolean): void {
    const { cell, node } = this.#parts.target();
    if (cell === '' || node === '') return;
    this.#lastId += 1;
    this.#requestedNode = node;
    if (!handOver) this.#parts.worker.isHandingOver = false;
    this.#hasRequestedEarly ||= !this.#parts.worker.idle;
    this.#context.sendWork(node, {
      type: 'leave',
      id: this.#lastId,
      cell,
      node: this.#context.self,
      session: this.#parts.session(),
      handOver,
    });
  }

  /**
   * A leader reports a complete hand-over before it ends the session. A release without that report
   * means only that the session has expired, so a temporary node stays and opens another.
   */
  #updateRelease(from: NodeId, reply: Extract<WorkMessage, { type: 'leaveReply' }>): void {
    const { worker } = this.#parts;
    const isComplete = reply.hint.node === from && reply.lastCopies === 0 && !reply.done;
    if (isComplete) worker.isHandingOver = false;
    if (reply.done && !worker.isHandingOver) this.#isReleased = true;
  }

  receive(from: NodeId, message: Extract<WorkMessage, { type: 'leave' | 'leaveReply' }>): void {
    if (message.type === 'leaveReply') {
      const own = message.id > this.#firstId && message.id <= this.#lastId;
      if (own) this.#lastCopies = message.lastCopies;
      if (own && message.hint.node === from) {
        this.#repliedAt = this.#context.now();
        if (!message.done) this.#hasFilesLeft = message.lastCopies > 0;
      }
      if (own && message.lastCopies > 0) this.#isConfirmed = false;
      // The other side of a partition may need files about which this cell knows nothing.
      if (own && message.isHandedOver === true)
        this.#isConfirmed = this.#parts.worker.hasWorkedOnlyFor(message.hint.cell);
      if (own && from === this.#requestedNode) this.#updateRelease(from, message);
      return;
    }
    if (message.node !== from) return;
    const { leader, autopilot, cell } = this.#parts.host;
    const isLeader = leader !== undefined && autopilot !== undefined && message.cell === cell;
    const lastCopies = isLeader ? leader.handOver(from, autopilot.isClosing()) : 0;
    const isHandedOver = isLeader && lastCopies === 0 && leader.canConfirmHandOver(from);
    const done = isLeader && (lastCopies === 0 || !message.handOver) && autopilot.release(from);
    const { node } = this.#parts.target();
    this.#context.sendWork(from, {
      type: 'leaveReply',
      id: message.id,
      done,
      lastCopies,
      hint: { cell: message.cell, node, addresses: [] },
      ...(isHandedOver && { isHandedOver }),
    });
  }
}
