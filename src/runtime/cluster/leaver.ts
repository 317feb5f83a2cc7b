/**
 * Graceful departure of a node: it stops taking work, finishes or requeues its modules, is removed
 * from the configuration and ends its session, so that the cluster does not wait for it afterwards.
 * The leader's side is in `answer-leave.ts`.
 *
 * | Phase                       | Ends when                                   | Next           |
 * |-----------------------------|---------------------------------------------|----------------|
 * | `finishing`                 | The worker is idle                          | `handing-over` |
 * |                             | Its time is up, or a second signal arrives  | `requeueing`   |
 * | `requeueing`                | The worker is idle, or its time is up       | `handing-over` |
 * | `handing-over`              | Its time is up                              | `departing`    |
 * | `handing-over`, `departing` | The node is released or outside a cell, or  | `left`         |
 * |                             | the leader stays silent                     |                |
 * | `departing`                 | Its time is up                              | `left`         |
 */
import { assert } from '../../core/lib/assert.ts';
import type { NodeId } from '../../core/lib/ids.ts';
import { GRACE_MS } from '../../core/cell/spec/limits.ts';
import type { Timer } from '../../ports/clock.ts';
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
  readonly worker: LeaveRequestsParts['worker'] & Pick<Worker, 'drain' | 'kill' | 'graceMs'>;
  /** Stops the node after it has left. */
  stopNode(done: () => void): void;
}

/** All times are in monotonic ms. `until` is the deadline of the phase. */
type Phase =
  | { readonly name: 'staying' }
  | { readonly name: 'finishing'; readonly until: number }
  | Requeueing
  | Requesting
  | { readonly name: 'left' };

interface Requeueing {
  readonly name: 'requeueing';
  readonly until: number;
  /** When the modules are killed, if that is still to come. Otherwise their own grace applies. */
  readonly killAt?: number;
}

/** The phases in which the node asks to be released. In the first, it stays for its files. */
interface Requesting {
  readonly name: 'handing-over' | 'departing';
  readonly until: number;
  /** When the hand-over began. */
  readonly since: number;
}

export class Leaver {
  readonly #context: NodeContext;
  readonly #parts: LeaverParts;
  readonly #requests: LeaveRequests;
  readonly #callers: ((departure: Departure) => void)[] = [];
  #phase: Phase = { name: 'staying' };
  #timer: Timer | undefined;
  #requestedAt = -Infinity;
  /** Whether the node is temporary and in no hurry. It will not return with the files it keeps. */
  #leavesForGood = false;
  /** Whether no caller is waiting for the node to exit. */
  #isPatient = true;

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
   * Starts leaving the cluster, or joins the departure that is in progress.
   * @param now Whether to requeue running modules immediately. That also speeds up a departure that
   * is already in progress.
   * @param done Called when the node has left and stopped.
   * @param isPatient Whether to wait much longer for an unreachable leader, because nobody is
   * waiting for the node to exit.
   */
  leave(now: boolean, done: (departure: Departure) => void, isPatient = false): void {
    this.#callers.push(done);
    this.#isPatient &&= isPatient;
    if (this.#phase.name === 'staying') this.#begin(now);
    else if (now) this.#hurry();
  }

  receive(from: NodeId, reply: LeaveReply): void {
    this.#requests.receive(from, reply);
  }

  /** Makes the transitions that are due. One call may pass through several phases. */
  #poll(): void {
    const at = this.#context.now();
    const { worker } = this.#parts;
    if (this.#phase.name === 'finishing') {
      if (at >= this.#phase.until) this.#requeue(this.#phase.until);
      else if (worker.idle) this.#handOver(HAND_OVER_MS);
    }
    if (this.#phase.name === 'requeueing') {
      this.#killIfDue(this.#phase);
      if (worker.idle || at >= this.#phase.until) this.#handOver(HAND_OVER_NOW_MS);
    }
    if (this.#phase.name === 'handing-over' && at >= this.#phase.until) this.#depart(this.#phase);
    if (this.#phase.name === 'handing-over' || this.#phase.name === 'departing') {
      if (at >= this.#phase.until || this.#hasNothingToWaitFor(this.#phase)) this.#end();
      else this.#requestIfDue(this.#phase);
    }
  }

  #begin(now: boolean): void {
    const { worker } = this.#parts;
    this.#become({ name: 'finishing', until: this.#context.now() + FINISH_MS }, 'staying');
    if (now) this.#hurry();
    else {
      this.#leavesForGood = this.#context.capabilities.temporary === true;
      worker.isHandingOver = this.#leavesForGood && worker.claimsReceived > 0;
      worker.drain(false);
    }
    this.#timer = this.#context.every(
      () => POLL_MS,
      () => this.#poll(),
    );
  }

  /** Requeues the modules that have not finished in time. They get their own grace period. */
  #requeue(since: number): void {
    const { worker } = this.#parts;
    this.#become({ name: 'requeueing', until: since + worker.graceMs + REPORT_MS }, 'finishing');
    worker.drain(true);
  }

  /** Requeues the modules with at most the default grace period, and shortens the hand-over. */
  #hurry(): void {
    const phase = this.#phase;
    if (phase.name === 'staying' || phase.name === 'left') return;
    const at = this.#context.now();
    this.#leavesForGood = false;
    this.#parts.worker.isHandingOver = false;
    this.#parts.worker.drain(true);
    const killAt = at + GRACE_MS;
    switch (phase.name) {
      case 'finishing':
        return this.#become({ name: 'requeueing', until: killAt + REPORT_MS, killAt }, 'finishing');
      case 'requeueing':
        this.#phase = {
          name: 'requeueing',
          until: Math.min(phase.until, killAt + REPORT_MS),
          killAt: phase.killAt ?? killAt,
        };
        return;
      case 'handing-over':
        this.#phase = { ...phase, until: Math.min(phase.until, at + HAND_OVER_NOW_MS) };
        return;
      case 'departing':
        return;
    }
  }

  /** @param usualMs How long a node that may return stays for its files. */
  #handOver(usualMs: number): void {
    const since = this.#context.now();
    const until = since + (this.#leavesForGood ? TEMPORARY_HAND_OVER_MS : usualMs);
    this.#become({ name: 'handing-over', since, until }, 'finishing', 'requeueing');
  }

  #depart({ since, until }: Requesting): void {
    this.#become({ name: 'departing', since, until: until + DEPART_MS }, 'handing-over');
  }

  #end(): void {
    this.#become({ name: 'left' }, 'handing-over', 'departing');
    this.#timer?.cancel();
    this.#requests.warnOfLastCopies();
    const { isReleased, lastCopies } = this.#requests;
    this.#parts.stopNode(() => {
      for (const done of this.#callers) done({ isReleased, lastCopies });
    });
  }

  #become(next: Phase, ...from: readonly Phase['name'][]): void {
    const { name } = this.#phase;
    assert(from.includes(name), `invalid transition of a departure from ${name} to ${next.name}`);
    this.#phase = next;
  }

  #killIfDue({ killAt, ...phase }: Requeueing): void {
    if (killAt === undefined || this.#context.now() < killAt) return;
    this.#phase = phase;
    this.#parts.worker.kill();
  }

  #requestIfDue({ name }: Requesting): void {
    const at = this.#context.now();
    if (at - this.#requestedAt < REQUEST_INTERVAL_MS) return;
    this.#requestedAt = at;
    this.#requests.send(name === 'handing-over');
  }

  /** Only a leader can hand over files, so without one there is nothing to wait for. */
  #hasNothingToWaitFor({ since }: Requesting): boolean {
    const { isReleased, repliedAt } = this.#requests;
    const isOutside = this.#parts.target().cell === '' || this.#context.keyWait.isWaiting;
    // Once a temporary node's hand-over has begun, it must outlast elections and restarts.
    const isHandingOver = this.#leavesForGood && repliedAt >= since;
    const patienceMs = this.#isPatient || isHandingOver ? TEMPORARY_PATIENCE_MS : DEPART_MS;
    const isLeaderSilent = this.#context.now() - Math.max(since, repliedAt) >= patienceMs;
    return isReleased || isOutside || isLeaderSilent;
  }
}
