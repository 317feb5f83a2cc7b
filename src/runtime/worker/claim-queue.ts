/**
 * Holds the claims that the leader granted ahead of a free slot, in order, and reports their
 * starts. A report waits briefly, so that it shares a log write with a result or is made
 * unnecessary by one.
 */
import type { QueuedStart } from '../../core/cell/spec/commands.ts';
import type { RunningClaim, RunSpec } from '../../core/cell/spec/types.ts';
import type { Fence, RunId } from '../../core/lib/ids.ts';
import { SHORT_MODULE_MS_MAX } from '../../core/plan/limits.ts';
import type { Execution } from '../../ports/executor.ts';
import type { AssignItem } from '../../protocol/messages.ts';
import type { NodeContext } from '../context.ts';
import type { Routine } from '../routine.ts';
import { isStreamable } from './call-streams.ts';
import type { ClaimFiles } from './claim-files.ts';
import { GROUP_WAIT_MS } from './deliveries.ts';
import { claimOf, templateOf } from './execution.ts';

/** The longest time for which a start remains unreported. */
const START_REPORT_MS = 250;
/** The longest time for which a claim waits in the queue. */
const QUEUED_MS_MAX = 2 * SHORT_MODULE_MS_MAX;

export interface QueuedClaim {
  readonly item: AssignItem;
  readonly runId: RunId;
  readonly spec: RunSpec;
  readonly execution: Execution;
  readonly files: ClaimFiles;
  /** When the claim was queued, in monotonic ms. */
  readonly at: number;
  /** Stops fetching the claim's inputs early. */
  readonly withdraw: () => void;
}

interface UnreportedStart {
  readonly claim: RunningClaim;
  /** When the claim started, in monotonic ms. */
  readonly at: number;
  /** Whether it could run in a stream. The result of such a call is usually only a moment away. */
  readonly isCall: boolean;
}

export interface ClaimQueueHooks {
  /**
   * Whether the node may work through its queue. It may not while it offers fewer slots than it
   * has, or when it has lost the leader and would miss a recall.
   */
  isOpen(): boolean;
  fits(claim: QueuedClaim): boolean;
  /** Returns whether the claim is running now. */
  start(claim: QueuedClaim): boolean;
  /** Adds a claim that does not fit to a stream, if one can take it. See ./call-streams.ts. */
  stream(claim: QueuedClaim): boolean;
  /** Declines the claims in streams, unless they turn out to have begun. */
  recallStreamed(): void;
  decline(claims: RunningClaim[]): void;
  report(starts: QueuedStart[]): void;
}

export class ClaimQueue {
  readonly #context: NodeContext;
  readonly #hooks: ClaimQueueHooks;
  #claims = new Map<Fence, QueuedClaim>();
  /** The highest fence since the queue was last cleared. */
  #fenceMax = 0;
  #isUnsorted = false;
  readonly #unreported = new Map<Fence, UnreportedStart>();
  readonly #reports: Routine;

  constructor(context: NodeContext, hooks: ClaimQueueHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#reports = context.routine(
      () => START_REPORT_MS,
      () => {
        this.report();
        return false;
      },
    );
  }

  get isEmpty(): boolean {
    return this.#claims.size === 0;
  }

  get size(): number {
    return this.#claims.size;
  }

  has(fence: Fence): boolean {
    return this.#claims.has(fence);
  }

  items(): AssignItem[] {
    return Array.from(this.#claims.values(), ({ item }) => item);
  }

  /** Adds a claim at the place of its fence. One that a stream has returned regains its place. */
  add(claim: QueuedClaim): void {
    const { fence } = claim.item;
    this.#isUnsorted ||= fence < this.#fenceMax;
    this.#fenceMax = Math.max(fence, this.#fenceMax);
    this.#claims.set(fence, claim);
  }

  /** Starts claims in order while they fit, or adds them to streams. */
  advance(): void {
    for (const next of this.#inOrder()) {
      const { fence } = next.item;
      if (!this.#hooks.fits(next)) {
        if (!this.#hooks.stream(next)) return;
        this.#claims.delete(fence);
        continue;
      }
      if (!this.#hooks.isOpen()) return this.returnAll();
      this.#claims.delete(fence);
      if (this.#hooks.start(next)) this.started(next);
      else next.withdraw();
    }
  }

  /** Notes the start of a claim that has left the queue. */
  started({ item, spec }: Pick<QueuedClaim, 'item' | 'spec'>): void {
    const isCall = isStreamable(spec.modules[templateOf(item)]!);
    this.#unreported.set(item.fence, { claim: claimOf(item), at: this.#context.now(), isCall });
    this.#reports.wake();
  }

  /** Notes a result that waits only for its group. It proves the start, if it is sent in time. */
  resultGrouped(fence: Fence): void {
    const start = this.#unreported.get(fence);
    const sentAt = this.#context.now() + GROUP_WAIT_MS;
    if (start !== undefined && sentAt - start.at <= START_REPORT_MS) this.#unreported.delete(fence);
  }

  /** Notes results that are being sent. Each proves its own start, and other starts go with them. */
  resultsSent(results: readonly { readonly fence: Fence }[]): void {
    for (const { fence } of results) this.#unreported.delete(fence);
    if ([...this.#unreported.values()].some(({ isCall }) => !isCall)) this.report();
  }

  #inOrder(): MapIterator<QueuedClaim> {
    if (this.#isUnsorted) this.#claims = new Map([...this.#claims].toSorted(([a], [b]) => a - b));
    this.#isUnsorted = false;
    return this.#claims.values();
  }

  /** Declines all claims, so that the leader can place them again. */
  returnAll(): void {
    this.#hooks.recallStreamed();
    if (!this.isEmpty) this.#hooks.decline(this.clear().map(claimOf));
  }

  /**
   * Declines all claims if the oldest has waited too long. The leader cannot see every cause: an
   * execution that has lost its claim continues, and holds slots that the leader counts as free.
   */
  returnIfStalled(): void {
    const [oldest] = this.#inOrder();
    if (oldest !== undefined && this.#context.now() - oldest.at > QUEUED_MS_MAX) this.returnAll();
  }

  /** Drops a claim that will not start here, and returns it if it was queued. */
  drop(fence: Fence): AssignItem | undefined {
    const claim = this.#claims.get(fence);
    this.#claims.delete(fence);
    claim?.withdraw();
    return claim?.item;
  }

  /** Drops all claims, and returns them. */
  clear(): AssignItem[] {
    const items = this.items();
    for (const { fence } of items) this.drop(fence);
    this.#fenceMax = 0;
    return items;
  }

  /** Sends the unreported starts. They are not resent, because keepalives correct a lost report. */
  report(): void {
    if (this.#unreported.size === 0) return;
    const now = this.#context.now();
    const starts = Array.from(this.#unreported.values(), ({ claim, at }) => ({
      ...claim,
      agoMs: Math.round(now - at),
    }));
    this.#unreported.clear();
    this.#hooks.report(starts);
  }

  /** Forgets the unreported starts, because a new session lists all executions. */
  forgetStarts(): void {
    this.#unreported.clear();
  }
}
