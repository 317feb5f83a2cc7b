/**
 * Sends module results to the leader. A result is resent until a leader replies with a verdict:
 * recorded, duplicate, stale fence, or more copies needed. Results added in the same event loop
 * turn share a message.
 */
import type { Fence } from '../../core/lib/ids.ts';
import type { ResultItem, ResultVerdict, RunningClaim } from '../../core/cell/spec/types.ts';
import type { NodeContext } from '../context.ts';
import { sizeOf } from '../leader/result-intake.ts';
import type { Routine } from '../routine.ts';

/**
 * The limits on the number and size of the results in one message. The leader puts a whole message
 * in one log entry.
 */
const ITEMS_PER_MESSAGE_MAX = 512;
const TEXT_PER_MESSAGE = 100 * 1024;
/** An unanswered message is resent after this long. */
const RESEND_AFTER_MS = 1000;

export class ResultOutbox {
  readonly #context: NodeContext;
  readonly #send: (items: readonly ResultItem[], id: number) => void;
  readonly #isCongested: () => boolean;
  #fresh: ResultItem[] = [];
  readonly #sent = new Map<number, { readonly items: readonly ResultItem[]; at: number }>();
  readonly #fences = new Map<Fence, ResultItem>();
  readonly #resends: Routine;
  #id: number;
  #flushing = false;

  /**
   * @param isCongested Whether the link to the leader is backed up, so that an unanswered message
   * may still be queued.
   */
  constructor(
    context: NodeContext,
    send: (items: readonly ResultItem[], id: number) => void,
    isCongested: () => boolean,
  ) {
    this.#isCongested = isCongested;
    this.#context = context;
    this.#id = context.firstId();
    this.#send = send;
    this.#resends = context.routine(
      () => RESEND_AFTER_MS / 2,
      () => this.#resendOld(),
    );
  }

  get empty(): boolean {
    return this.#fences.size === 0;
  }

  has(fence: Fence): boolean {
    return this.#fences.has(fence);
  }

  items(): IterableIterator<ResultItem> {
    return this.#fences.values();
  }

  claims(): RunningClaim[] {
    return [...this.#fences.values()].map(({ run, module, fence }) => ({ run, module, fence }));
  }

  add(item: ResultItem): void {
    this.#fences.set(item.fence, item);
    this.#fresh.push(item);
    if (this.#flushing) return;
    this.#flushing = true;
    this.#context.defer(() => this.#flush());
  }

  /**
   * Handles the leader's reply.
   * @param told Called for each result in the message. The caller is responsible for results that
   * need more copies.
   */
  answered(
    id: number,
    verdicts: readonly ResultVerdict[],
    told: (item: ResultItem, verdict: ResultVerdict) => void,
  ): void {
    const message = this.#sent.get(id);
    if (message === undefined) return;
    if (verdicts.length !== message.items.length) return; // The results were not recorded, so leave them for the resend timer.
    this.#sent.delete(id);
    for (const [position, item] of message.items.entries()) {
      this.#fences.delete(item.fence);
      told(item, verdicts[position]!);
    }
  }

  /** Resends everything immediately, for a new leader or a new session. */
  resend(): void {
    for (const [id, message] of this.#sent) {
      message.at = this.#context.now();
      this.#send(message.items, id);
    }
  }

  clear(): void {
    this.#fresh = [];
    this.#sent.clear();
    this.#fences.clear();
  }

  #flush(): void {
    this.#flushing = false;
    while (this.#fresh.length > 0) {
      const items = this.#fresh.splice(0, this.#countThatFits());
      const id = ++this.#id;
      this.#sent.set(id, { items, at: this.#context.now() });
      this.#resends.wake();
      this.#send(items, id);
    }
  }

  /**
   * Returns how many of the unsent results fit in one message. At least one always fits, because a
   * result's values and log tail have size limits.
   */
  #countThatFits(): number {
    let text = 0;
    let count = 0;
    for (const item of this.#fresh) {
      text += sizeOf(item);
      if (count > 0 && (count >= ITEMS_PER_MESSAGE_MAX || text > TEXT_PER_MESSAGE)) break;
      count += 1;
    }
    return count;
  }

  /** Resends overdue messages. Returns whether any message is still unanswered. */
  #resendOld(): boolean {
    const now = this.#context.now();
    for (const [id, message] of this.#sent) {
      if (now - message.at < RESEND_AFTER_MS) continue;
      if (this.#isCongested()) break;
      message.at = now;
      this.#send(message.items, id);
    }
    return this.#sent.size > 0;
  }
}
