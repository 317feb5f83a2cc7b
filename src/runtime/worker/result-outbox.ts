/**
 * Sends module results to the leader. A result is resent until a leader replies with a verdict:
 * recorded, duplicate, stale fence, or more copies needed. Results added in the same event loop
 * turn share a message. Only a few large results are unanswered at a time, and they are resent less
 * often, so that a new or slow leader is not flooded with copies.
 */
import type { Fence } from '../../core/lib/ids.ts';
import type { ResultItem, ResultVerdict, RunningClaim } from '../../core/cell/spec/types.ts';
import type { NodeContext } from '../context.ts';
import { sizeOf, TEXT_PER_MESSAGE } from '../leader/results/result-intake.ts';
import type { Routine } from '../routine.ts';
import { backoffMs } from '../../core/lib/backoff.ts';

/** The number of results in one message. The leader puts a whole message in one log entry. */
const ITEMS_PER_MESSAGE_MAX = 512;
/** An unanswered message is resent after this long. */
const RESEND_AFTER_MS = 1000;
/** The same for a large result. The time doubles with each resend, up to the maximum. */
const RESEND_LARGE_AFTER_MS = 4000;
const RESEND_LARGE_AFTER_MAX_MS = 16_000;
/** No further large result is sent while the unanswered ones have this size, according to `sizeOf`. */
const UNANSWERED_TEXT_MAX = 4 * 1024 * 1024;

interface Sent {
  readonly items: readonly ResultItem[];
  /** The size of a large result, or 0. */
  readonly largeText: number;
  at: number;
  resendAfterMs: number;
}

export class ResultOutbox {
  readonly #context: NodeContext;
  readonly #send: (items: readonly ResultItem[], id: number) => void;
  readonly #isCongested: () => boolean;
  #fresh: ResultItem[] = [];
  /** The large results that wait for earlier ones to be answered. */
  #large: ResultItem[] = [];
  #unansweredText = 0;
  readonly #sent = new Map<number, Sent>();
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
    this.#flushSoon();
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
    this.#unansweredText -= message.largeText;
    if (this.#large.length > 0) this.#flushSoon();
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
    this.#large = [];
    this.#unansweredText = 0;
    this.#sent.clear();
    this.#fences.clear();
  }

  #flushSoon(): void {
    if (this.#flushing) return;
    this.#flushing = true;
    this.#context.defer(() => this.#flush());
  }

  #flush(): void {
    this.#flushing = false;
    let items: ResultItem[] = [];
    let text = 0;
    for (const item of this.#fresh.splice(0)) {
      const size = sizeOf(item);
      if (size > TEXT_PER_MESSAGE) {
        this.#large.push(item);
        continue;
      }
      if (items.length >= ITEMS_PER_MESSAGE_MAX || text + size > TEXT_PER_MESSAGE) {
        this.#sendFirst(items, 0);
        [items, text] = [[], 0];
      }
      items.push(item);
      text += size;
    }
    if (items.length > 0) this.#sendFirst(items, 0);
    while (this.#large.length > 0 && this.#unansweredText < UNANSWERED_TEXT_MAX) {
      const item = this.#large.shift()!;
      this.#sendFirst([item], sizeOf(item));
    }
  }

  #sendFirst(items: readonly ResultItem[], largeText: number): void {
    const id = ++this.#id;
    const resendAfterMs = largeText === 0 ? RESEND_AFTER_MS : RESEND_LARGE_AFTER_MS;
    this.#sent.set(id, { items, largeText, at: this.#context.now(), resendAfterMs });
    this.#unansweredText += largeText;
    this.#resends.wake();
    this.#send(items, id);
  }

  /** Resends overdue messages. Returns whether any message is still unanswered. */
  #resendOld(): boolean {
    const now = this.#context.now();
    for (const [id, message] of this.#sent) {
      if (now - message.at < message.resendAfterMs) continue;
      if (this.#isCongested()) break;
      message.at = now;
      if (message.largeText > 0)
        message.resendAfterMs = backoffMs(message.resendAfterMs, RESEND_LARGE_AFTER_MAX_MS, 1);
      this.#send(message.items, id);
    }
    return this.#sent.size > 0;
  }
}
