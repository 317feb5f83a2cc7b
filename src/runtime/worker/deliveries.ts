/**
 * Brings results from the end of an execution to the leader. Results whose files need copies wait
 * for those first. It also repeats the last checkpoint of each running module.
 */
import type { ResultItem, RunningClaim } from '../../core/cell/spec/types.ts';
import type { Fence } from '../../core/lib/ids.ts';
import type { WorkMessage } from '../../protocol/messages.ts';
import { AwaitingCopies, type AwaitingCopiesHooks } from './awaiting-copies.ts';
import type { NodeContext } from '../context.ts';
import { ResultOutbox } from './result-outbox.ts';

type Message<T extends WorkMessage['type']> = Omit<Extract<WorkMessage, { type: T }>, 'cell'>;

export interface DeliveriesHooks extends Omit<AwaitingCopiesHooks, 'send'> {
  send(message: Message<'results'> | Message<'checkpoint'>): void;
  /** Whether the link to the leader is backed up. */
  isCongested(): boolean;
}

export class Deliveries {
  readonly #outbox: ResultOutbox;
  readonly #awaitingCopies: AwaitingCopies;
  readonly #hooks: DeliveriesHooks;
  /**
   * The newest checkpoint of each execution. It is kept here because a leader may go before it has
   * recorded it, and the module may leave no other one for hours.
   */
  readonly #checkpoints = new Map<Fence, Message<'checkpoint'>>();

  constructor(context: NodeContext, hooks: DeliveriesHooks) {
    this.#hooks = hooks;
    this.#outbox = new ResultOutbox(
      context,
      (items, id) => hooks.send({ type: 'results', id, items }),
      () => hooks.isCongested(),
    );
    this.#awaitingCopies = new AwaitingCopies(context, {
      requests: hooks.requests,
      others: () => hooks.others(),
      waits: () => hooks.waits(),
      send: (item) => this.#outbox.add(item),
    });
  }

  get empty(): boolean {
    return this.#outbox.empty && this.#awaitingCopies.empty;
  }

  has(fence: Fence): boolean {
    return this.#outbox.has(fence) || this.#awaitingCopies.has(fence);
  }

  claims(): RunningClaim[] {
    return [...this.#outbox.claims(), ...this.#awaitingCopies.claims()];
  }

  /** Results that the log does not know yet. */
  items(): ResultItem[] {
    return [...this.#outbox.items(), ...this.#awaitingCopies.items()];
  }

  /** Fences of results whose files need copies. */
  awaitingCopies(): Fence[] {
    return this.#awaitingCopies.fences();
  }

  /**
   * @param copies how many nodes must have its files for the result to count; 0 when it left none.
   */
  add(item: ResultItem, copies: number): void {
    if (item.outcome.ok && copies > 0) this.#awaitingCopies.add(item, copies);
    else this.#outbox.add(item);
  }

  checkpointed(message: Message<'checkpoint'>): void {
    this.#checkpoints.set(message.claim.fence, message);
    this.#hooks.send(message);
  }

  /** The execution is over, and its checkpoint need not be repeated. */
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
   * Forgets a result that the leader does not want any more.
   * @returns whether it was sent already, so that an answer to it will come.
   */
  stop(fence: Fence): boolean {
    if (this.#outbox.has(fence)) return true;
    this.#awaitingCopies.drop(fence);
    return false;
  }

  resend(): void {
    for (const message of this.#checkpoints.values()) this.#hooks.send(message);
    this.#outbox.resend();
  }

  clear(): void {
    this.#checkpoints.clear();
    this.#outbox.clear();
    this.#awaitingCopies.clear();
  }
}
