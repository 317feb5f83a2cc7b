/**
 * Delivers results to the leader, first waiting for replication if their files need it. It also
 * resends the latest checkpoint of each running module.
 */
import type { ResultItem, RunningClaim } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { AwaitingCopies, type AwaitingCopiesHooks } from './awaiting-copies.ts';
import type { NodeContext } from '../context.ts';
import { ResultOutbox } from './result-outbox.ts';
import type { Timer } from '../../ports/clock.ts';
import { storableResult } from '../../protocol/read-back.ts';

type Message<T extends WorkMessage['type']> = Omit<Extract<WorkMessage, { type: T }>, 'cell'>;

export interface DeliveriesHooks extends Omit<AwaitingCopiesHooks, 'send'> {
  send(message: Message<'results'> | Message<'checkpoint'>): void;
  /** Whether the link to the leader is backed up. */
  isCongested(): boolean;
}

/**
 * The longest time for which a success waits for others. A group shares its syncs, its messages and
 * its log write, which cost more than a short module does.
 */
export const GROUP_WAIT_MS = 150;

interface Delivery {
  readonly item: ResultItem;
  readonly copies: number;
  readonly origin: string;
  readonly readerNode: string | undefined;
}

export class Deliveries {
  /** The results that wait for others. */
  readonly #group = new Map<Fence, Delivery>();
  readonly #context: NodeContext;
  #groupTimer: Timer | undefined;
  readonly #outbox: ResultOutbox;
  readonly #awaitingCopies: AwaitingCopies;
  readonly #hooks: DeliveriesHooks;
  /**
   * The latest checkpoint of each execution. It is kept for resending, because a leader may fail
   * before recording it and the module may not produce another for hours.
   */
  readonly #checkpoints = new Map<Fence, Message<'checkpoint'>>();

  constructor(context: NodeContext, hooks: DeliveriesHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#outbox = new ResultOutbox(
      context,
      (items, id) => hooks.send({ type: 'results', id, items }),
      () => hooks.isCongested(),
    );
    this.#awaitingCopies = new AwaitingCopies(context, {
      requests: hooks.requests,
      others: () => hooks.others(),
      rateTo: hooks.rateTo,
      waits: () => hooks.waits(),
      send: (item) => this.#outbox.add(item),
    });
  }

  get empty(): boolean {
    return this.#group.size === 0 && this.#outbox.empty && this.#awaitingCopies.empty;
  }

  has(fence: Fence): boolean {
    return this.#group.has(fence) || this.#outbox.has(fence) || this.#awaitingCopies.has(fence);
  }

  claims(): RunningClaim[] {
    const grouped = this.#grouped().map(({ run, module, fence }) => ({ run, module, fence }));
    return [...this.#outbox.claims(), ...this.#awaitingCopies.claims(), ...grouped];
  }

  /** Returns the results that are not recorded in the log yet. */
  items(): ResultItem[] {
    return [...this.#outbox.items(), ...this.#awaitingCopies.items(), ...this.#grouped()];
  }

  #grouped(): ResultItem[] {
    return Array.from(this.#group.values(), ({ item }) => item);
  }

  /** Returns the fences of results whose files need copies. */
  awaitingCopies(): Fence[] {
    return this.#awaitingCopies.fences();
  }

  /**
   * Sends a result to the leader, after its files have been copied if that is required.
   * @param copies The number of nodes that must have the files before the result is accepted; 0 if
   * it has no files.
   * @param origin Names the module and its run, in case the files cannot be copied.
   * @param groupMax The number of results that may wait for each other. A failure never waits.
   * @param readerNode The node that is asked for a copy first.
   */
  add(given: ResultItem, copies: number, origin = '', groupMax = 1, readerNode?: string): void {
    const item = storableResult(given);
    this.#group.set(item.fence, { item, copies, origin, readerNode });
    if (!item.outcome.ok || this.#group.size >= groupMax) this.flush();
    else this.#groupTimer ??= this.#context.after(GROUP_WAIT_MS, () => this.flush());
  }

  /** Delivers the results that wait for others. */
  flush(): void {
    const group = [...this.#group.values()];
    this.#endGroup();
    for (const { item, copies, origin, readerNode } of group) {
      if (copies > 0) this.#awaitingCopies.add(item, copies, origin, readerNode);
      else this.#outbox.add(item);
    }
  }

  #endGroup(): void {
    this.#group.clear();
    this.#groupTimer?.cancel();
    this.#groupTimer = undefined;
  }

  checkpointed(message: Message<'checkpoint'>): void {
    this.#checkpoints.set(message.claim.fence, message);
    this.#hooks.send(message);
  }

  /** Stops resending the checkpoint of an execution that has ended. */
  ended(fence: Fence): void {
    this.#checkpoints.delete(fence);
  }

  answered(
    { id, verdicts, nodes }: Extract<WorkMessage, { type: 'resultsReply' }>,
    over: (fence: Fence) => void,
  ): void {
    this.#outbox.answered(id, verdicts, ({ fence }, verdict) => {
      if (verdict === 'needCopies') return this.#awaitingCopies.again(fence, nodes);
      this.#awaitingCopies.drop(fence);
      over(fence);
    });
  }

  /**
   * Drops a result that the leader no longer wants, unless it has already been sent.
   * @returns Whether it was already sent, in which case the leader will reply to it.
   */
  stop(fence: Fence): boolean {
    if (this.#group.has(fence)) this.flush();
    if (this.#outbox.has(fence)) return true;
    this.#awaitingCopies.drop(fence);
    return false;
  }

  resend(): void {
    for (const message of this.#checkpoints.values()) this.#hooks.send(message);
    this.#outbox.resend();
  }

  clear(): void {
    this.#endGroup();
    this.#checkpoints.clear();
    this.#outbox.clear();
    this.#awaitingCopies.clear();
  }
}
