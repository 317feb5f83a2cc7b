/**
 * Graceful departure of a node: it stops taking work, finishes or requeues its modules, is removed
 * from the configuration and ends its session, so that the cluster does not wait for it afterwards.
 * The leader's side is in `answer-leave.ts`.
 */
import type { NodeId } from '../../core/lib/ids.ts';
import { GRACE_MS } from '../../core/cell/spec/limits.ts';
import { HAND_OVER_MS, HAND_OVER_NOW_MS, TEMPORARY_HAND_OVER_MS } from '../blobs/limits.ts';
import type { NodeContext } from '../context.ts';
import type { Worker } from '../worker/worker.ts';
import { LeaveRequests, type LeaveReply, type LeaveRequestsParts } from './leave-requests.ts';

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

export interface LeaverParts extends LeaveRequestsParts {
  readonly worker: Worker;
}

export class Leaver {
  readonly #context: NodeContext;
  readonly #parts: LeaverParts;
  readonly #requests: LeaveRequests;
  #hasRequeued = false;

  constructor(context: NodeContext, parts: LeaverParts) {
    this.#context = context;
    this.#parts = parts;
    this.#requests = new LeaveRequests(context, parts);
  }

  /** Whether this temporary node has left, and its cluster is known to need none of its files. */
  get isHandedOver(): boolean {
    return this.#requests.isHandedOver;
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
        const isHandingOver = leavesForGood && this.#requests.repliedAt >= requestingSince;
        const unansweredMs = isPatient || isHandingOver ? TEMPORARY_PATIENCE_MS : DEPART_MS;
        // Only a leader can hand over files, so without one there is nothing to wait for.
        const isUnanswered =
          at - Math.max(requestingSince, this.#requests.repliedAt) >= unansweredMs;
        const isOutside = this.#parts.target().cell === '' || this.#context.keyWait.isWaiting;
        if (this.#requests.isReleased || isUnanswered || at >= departAt || isOutside) {
          timer.cancel();
          this.#requests.warnOfLastCopies();
          done({ isReleased: this.#requests.isReleased, lastCopies: this.#requests.lastCopies });
          return;
        }
        if (at - requestedAt < REQUEST_INTERVAL_MS) return;
        requestedAt = at;
        this.#requests.send(at < handOverUntil);
      },
    );
  }

  /** A temporary node stays much longer, because it will not return with the files that it keeps. */
  #handOverMs(leavesForGood: boolean): number {
    if (leavesForGood) return TEMPORARY_HAND_OVER_MS;
    return this.#hasRequeued ? HAND_OVER_NOW_MS : HAND_OVER_MS;
  }

  receive(from: NodeId, reply: LeaveReply): void {
    this.#requests.receive(from, reply);
  }
}
