/**
 * Tracks the queued claims that have gone to a stream, until the executor says whether they have
 * begun. Only then can a recall be answered. ./call-streams.ts decides which stream takes a claim.
 */
import type { Outcome, Requires, RunningClaim } from '../../core/cell/spec/types.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';
import { CallStreams, type Stream } from './call-streams.ts';
import { claimOf } from './execution.ts';
import type { Assigned, Running } from './running.ts';

export interface StreamedClaimsHooks {
  /** Declines these returned claims, reports the starts of the others, and continues the queue. */
  answer(returned: RunningClaim[]): void;
  /** Continues the queue, to which claims have returned that nobody has recalled. */
  advance(): void;
  /** Called after `awaitAll`, once no claim is left in doubt. */
  readonly allSettled: () => void;
}

export class StreamedClaims {
  readonly #context: NodeContext;
  readonly #hooks: StreamedClaimsHooks;
  readonly #streams: CallStreams<Running>;
  /** The claims that are not known to have begun, and what to do with each if it is returned. */
  readonly #unsettled = new Map<Running, 'keep' | 'decline'>();
  /** Returned claims that will be declined in one message. */
  readonly #toDecline: RunningClaim[] = [];
  /** What is due at the end of this turn. Only a recall needs an answer. */
  #due: 'answer' | 'advance' | undefined;
  #isAwaited = false;

  constructor(context: NodeContext, hooks: StreamedClaimsHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#streams = new CallStreams(context.ports.executor);
  }

  get size(): number {
    return this.#unsettled.size;
  }

  items(): Assigned[] {
    return Array.from(this.#unsettled.keys(), ({ item }) => item);
  }

  /** Returns whether any claim is in doubt. If so, `allSettled` is called once none is. */
  awaitAll(): boolean {
    this.#isAwaited = this.size > 0;
    return this.#isAwaited;
  }

  /** Lets later calls follow an execution that has just got a slot, if it is a call itself. */
  letFollow(running: Running): void {
    if (running.isStreamable) this.#streams.begin(running, running.item.fence, running);
  }

  /** See `CallStreams.find`. */
  find(requires: Requires): Stream<Running> | undefined {
    return this.#streams.find(requires);
  }

  add(stream: Stream<Running>, running: Running): void {
    this.#streams.join(stream, running);
    this.#unsettled.set(running, 'keep');
  }

  /** Has a streamed claim declined, unless it turns out to have begun. Ignores other executions. */
  recall(running: Running): void {
    if (!this.#unsettled.has(running) || mutant(this.#context.init, 'streamed-claim-kept')) return;
    this.#unsettled.set(running, 'decline');
    this.#streams.close(running);
  }

  recallAll(): void {
    for (const running of this.#unsettled.keys()) this.#unsettled.set(running, 'decline');
    this.#streams.closeAll();
  }

  isRecalled(running: Running): boolean {
    return this.#unsettled.get(running) === 'decline';
  }

  /** Has the executor return the calls of this execution's stream that have not begun. */
  closeStream(running: Running): void {
    this.#streams.close(running);
  }

  /** Learns from an execution's outcome. A failure closes its stream. */
  ended(running: Running, outcome: Outcome): void {
    if (running.isStreamable) this.#streams.measure(outcome);
    if (!outcome.ok) this.#streams.close(running);
  }

  /** Removes an execution from its stream. Returns whether a later call has got its slot. */
  passSlot(running: Running): boolean {
    const heir = this.#streams.leave(running);
    if (heir === undefined) return false;
    heir.cpu += running.cpu;
    heir.memory += running.memory;
    return true;
  }

  /** Notes that a claim has begun or ended. Ignores executions that were not in doubt. */
  settled(running: Running): void {
    const wasRecalled = this.isRecalled(running);
    if (!this.#unsettled.delete(running)) return;
    // The leader waits to hear of each recalled claim.
    if (wasRecalled) this.#soon('answer');
    if (this.size > 0 || !this.#isAwaited) return;
    this.#isAwaited = false;
    this.#context.defer(this.#hooks.allSettled);
  }

  /** Notes that a claim has come back from its stream. */
  returned(running: Running, isDeclined: boolean): void {
    if (isDeclined) this.#toDecline.push(claimOf(running.item));
    this.settled(running);
    this.#soon(isDeclined ? 'answer' : 'advance');
  }

  /** Drops the returned claims that have not been declined yet, because their cell has been left. */
  forgetReturned(): void {
    this.#toDecline.length = 0;
  }

  /** The delay lets all the calls of a stream come back first. */
  #soon(what: 'answer' | 'advance'): void {
    const wasDue = this.#due !== undefined;
    if (this.#due !== 'answer') this.#due = what;
    if (wasDue) return;
    this.#context.defer(() => {
      const due = this.#due;
      this.#due = undefined;
      if (due === 'answer') this.#hooks.answer(this.#toDecline.splice(0));
      else this.#hooks.advance();
    });
  }
}
