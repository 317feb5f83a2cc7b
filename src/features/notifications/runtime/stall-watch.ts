/**
 * Reports a stalled cluster. No leader can do that, so each node sends its own notification, once
 * per stall, to the receivers in its copy of the log and to the address in its options.
 */
import { describe } from '../core/occurrences.ts';
import { notificationId } from '../core/outbox.ts';
import { displayAddress } from '../core/receivers.ts';
import { valueOf } from '../core/rows.ts';
import { absentNodes } from '../../../core/cell/rules/partitions/diverged-cells.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { leavesSchedules } from '../../../core/cell/occasions/rows.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import { keyAdvice, scheduleAdvice } from '../../../core/text/health.ts';
import type { Notification, NotifyTarget, SendFailure } from '../../../ports/notifier.ts';
import type { DeliveryProblem } from '../../../runtime/api.ts';
import type { NodeContext } from '../../../runtime/context.ts';
import { attempt, clusterTarget, retryDelayMs } from './attempt.ts';
import { DELIVERY_ATTEMPTS_MAX } from './limits.ts';
import { refusingNodes } from './refusing-nodes.ts';
import { yieldsToPredecessor } from './yielding.ts';

/** How long a stall must last, in multiples of `stalledMs`. A takeover ends most stalls sooner. */
const DELAY = 2;

export interface StallHooks {
  /** The state of this node's copy of the log, however old it is. */
  state(): CellState | undefined;
  /** Whether this node belongs to a cell, is not stopping, and has no contact with a leader. */
  lacksLeader(): boolean;
  isCutOff(): boolean;
  /** The nodes that this one waits for while it is cut off. */
  cutOffFrom(): readonly NodeId[];
}

interface Recipient {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly target: NotifyTarget | SendFailure;
}

export class StallWatch {
  readonly #context: NodeContext;
  readonly #hooks: StallHooks;
  readonly #problems = new Map<string, DeliveryProblem>();
  /** Cancels the latest attempt or the wait for the next one, by recipient. */
  readonly #deliveries = new Map<string, () => void>();
  /** How long the current stall has lasted, without the time in which this process was paused. */
  #stalledMs = 0;
  #isReported = false;
  #tickedAt = 0;
  #stalls = 0;

  constructor(context: NodeContext, hooks: StallHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** Adds the receivers that this node could not notify of the current stall, unless listed. */
  withOwnProblems(known: readonly DeliveryProblem[]): readonly DeliveryProblem[] {
    const own = this.#isReported ? [...this.#problems.values()] : [];
    return [
      ...known,
      ...own.filter((one) => known.every(({ receiver }) => receiver !== one.receiver)),
    ];
  }

  tick(): void {
    const { init, timing } = this.#context;
    const state = this.#hooks.state();
    const isUsed = init.stallTarget !== undefined || (state?.tables.receivers.rows.size ?? 0) > 0;
    const reason = isUsed ? this.#reason(state) : '';
    if (reason === '') {
      this.#stalledMs = 0;
      this.#isReported = false;
      // Advice to continue without the other nodes is dangerous once they are back.
      for (const cancel of this.#deliveries.values()) cancel();
      this.#deliveries.clear();
      return;
    }
    const now = this.#context.now();
    this.#stalledMs += Math.min(now - this.#tickedAt, timing.electionMs);
    this.#tickedAt = now;
    if (this.#stalledMs < DELAY * timing.stalledMs) return;
    if (this.#isReported && !mutant(init, 'stall-repeated')) return;
    this.#isReported = true;
    this.#report(state, this.#withAdvice(state, reason));
  }

  #withAdvice(state: CellState | undefined, reason: string): string {
    if (mutant(this.#context.init, 'shutdown-unexplained')) return reason;
    const absent = new Set([...this.#hooks.cutOffFrom(), ...(state ? absentNodes(state) : [])]);
    // If the awaited nodes are known, another node's key is not the cause.
    const rejecting = [...(absent.size > 0 ? absent : (state?.nodeNames.keys() ?? []))]
      .filter((node) => this.#context.ports.isRejectedBy?.(node) === true)
      .map((node) => this.#context.nameOf(node));
    const isLockedOut = absent.size === 0 && this.#context.ports.isLockedOut?.() === true;
    if (rejecting.length > 0 || isLockedOut) return `${reason}. ${keyAdvice(rejecting)}`;
    return `${reason}. ${scheduleAdvice(Array.from(absent, (node) => this.#context.nameOf(node)))}`;
  }

  /** Returns why the cluster is stalled, or ''. */
  #reason(state: CellState | undefined): string {
    const { init } = this.#context;
    // A roaming node cannot tell a stall from its own absence.
    if (init.roaming === true && !mutant(init, 'roaming-reported')) return '';
    const isCutOff = this.#hooks.isCutOff();
    if (this.#hooks.lacksLeader() && !isCutOff)
      return 'no leader is reachable, so no module can start';
    if (isCutOff || (state !== undefined && yieldsToPredecessor(state)))
      return 'most voters are unreachable, so the existing runs are suspended on this side';
    if (state === undefined) return '';
    if (leavesSchedules(state)) return 'the nodes that ran the cluster last are unreachable';
    return refusingNodes(this.#context, state).length > 0
      ? 'this node continues without nodes that are still running'
      : '';
  }

  #report(state: CellState | undefined, reason: string): void {
    const { init, ports, self, bootId } = this.#context;
    const at = Math.floor(ports.clock.wall());
    const occurrence = describe('stalled', at, { node: init.name, reason });
    const occasion = `stalled ${self} ${bootId} ${++this.#stalls}`;
    this.#problems.clear();
    for (const recipient of this.#recipients(state))
      this.#send(recipient, { ...occurrence, id: notificationId(occasion, recipient.id) }, 1);
  }

  #recipients(state: CellState | undefined): Recipient[] {
    const { init, ports } = this.#context;
    const found: Recipient[] = [];
    for (const [name, rows] of state?.tables.receivers.rows ?? [])
      for (const row of rows) {
        const value = valueOf('receivers', row);
        if (!value.on.includes('stalled')) continue;
        const target = clusterTarget(ports.sealer, name, value);
        found.push({ id: row.id, name, address: value.display, target });
      }
    const own = init.stallTarget;
    if (own === undefined || found.some(({ target }) => 'url' in target && target.url === own.url))
      return found;
    const address = displayAddress(own.url);
    return [...found, { id: '', name: '--notify-stalled', address, target: own }];
  }

  #send(to: Recipient, notification: Omit<Notification, 'cluster'>, attempts: number): void {
    const abort = attempt(this.#context, to.target, notification, (result) => {
      if (result.type === 'delivered') return void this.#problems.delete(to.id);
      const { error } = result;
      const retries = result.type === 'retry' && attempts < DELIVERY_ATTEMPTS_MAX;
      this.#problems.set(to.id, {
        receiver: to.name,
        pipeline: '',
        address: to.address,
        state: retries ? 'retrying' : 'failed',
        error,
        since: notification.at,
        failed: retries ? 0 : 1,
        dropped: 0,
      });
      const again = (): void => this.#send(to, notification, attempts + 1);
      const message = `could not notify ${to.name} of the event stalled: ${error}`;
      if (!retries) return this.#context.note('warn', 'notification-failed', message);
      const timer = this.#context.after(retryDelayMs(attempts, result.afterMs), again);
      this.#deliveries.set(to.id, () => timer.cancel());
    });
    this.#deliveries.set(to.id, abort);
  }
}
