/**
 * The worker's lease for exclusive modules. They may run only while no other node can be given their
 * claims, and the supervisor kills them when the lease ends. Each reply renews the lease from the
 * time when its request was sent, because the reply may have been delayed. See
 * src/runtime/fencing/DESIGN.md.
 */
import type { CellId } from '../../core/lib/ids.ts';
import { mutant } from '../../core/lib/mutants.ts';
import type { NodeContext } from '../context.ts';

export interface LeaseHooks {
  /** Checks whether the host has just resumed from a suspend, and if so, causes a call of `slept`. */
  checkSuspended(): void;
  /** Returns how much longer the lease lasts because this node has the cell's only vote. */
  soleVoterMs(): number;
}

export class WorkerLease {
  readonly #context: NodeContext;
  readonly #hooks: LeaseHooks;
  #cell: CellId | '' = '';
  /** When the granted lease ends, in monotonic ms. */
  #grantedUntil = -Infinity;
  #soleVoterMs = 0;
  /** How long the host had slept in all when this node last stopped being the only voter. */
  #sleptAsSoleVoterMs = -Infinity;

  constructor(context: NodeContext, hooks: LeaseHooks) {
    this.#context = context;
    this.#hooks = hooks;
  }

  /** The cell that granted the lease. */
  get cell(): CellId | '' {
    return this.#cell;
  }

  /** The time until the lease ends, which is negative once it has. It ignores an unnoticed suspend. */
  get remainingMs(): number {
    return this.#endsAt - this.#context.now();
  }

  /** The same, without the time that the only voter gets on top. */
  get grantedMs(): number {
    return this.#grantedUntil - this.#context.now();
  }

  get isValid(): boolean {
    return this.remainingMs >= 0;
  }

  /**
   * Renews the lease with the leader's reply.
   * @param sentAt When the request was sent, in monotonic ms.
   * @param fenceMs The cluster's fence timeout, if it is longer than the profile's.
   */
  renew(cell: CellId, sentAt: number, fenceMs = 0): void {
    // Another cell knows nothing of the earlier grant, and would not wait for it.
    if (cell !== this.#cell) this.#grantedUntil = -Infinity;
    this.#cell = cell;
    this.#soleVoterMs = this.#hooks.soleVoterMs();
    this.#grant(sentAt + Math.max(fenceMs, this.#context.timing.selfFenceMs));
  }

  /** Extends a valid lease, because no leader can have begun to count down before `since`. */
  extend(since: number): void {
    if (this.isValid) this.#grant(since + this.#context.timing.selfFenceMs);
  }

  /** Shortens the lease if this node no longer has the only vote, or has got a standby. */
  review(): void {
    if (this.#soleVoterMs === 0 || mutant(this.#context.init, 'sole-voter-lease-kept')) return;
    const soleVoterMs = this.#hooks.soleVoterMs();
    if (soleVoterMs >= this.#soleVoterMs) return;
    const wasValid = this.isValid;
    this.#soleVoterMs = soleVoterMs;
    // A merge can begin right after a suspend, before the node has noticed that.
    this.#sleptAsSoleVoterMs = this.#context.ports.clock.slept();
    if (wasValid) this.#grant(this.#context.now() + this.#context.timing.selfFenceMs);
  }

  /**
   * Counts a suspend, during which the monotonic clock stood still. The only voter would gain
   * nothing from killing its modules, because its own cell would start them again at once.
   */
  slept(ms: number): void {
    if (this.#soleVoterMs > 0) return;
    const sinceMs = this.#context.ports.clock.slept() - this.#sleptAsSoleVoterMs;
    this.#grantedUntil -= Math.max(0, Math.min(ms, sinceMs));
    this.#setDeadline();
  }

  /** Gives up the lease. */
  end(): void {
    this.#soleVoterMs = 0;
    this.#grantedUntil = Math.min(this.#grantedUntil, this.#context.now() - 1);
    this.#setDeadline();
  }

  /** Whether an exclusive module may start, which requires that it can still be killed in time. */
  mayBegin(): boolean {
    this.#hooks.checkSuspended();
    return this.isValid || mutant(this.#context.init, 'late-start') === true;
  }

  /**
   * Whether the claim of an exclusive module may be accepted. After an election, too little of the
   * lease may be left for a poll of the voters, and the module would be killed just after its start.
   */
  mayAccept(): boolean {
    const { timing, init } = this.#context;
    const pollMs = (timing.plannerLeaseMs + timing.keepaliveMs) / 2;
    return this.mayBegin() && (this.remainingMs >= pollMs || mutant(init, 'late-start') === true);
  }

  get #endsAt(): number {
    return this.#grantedUntil + this.#soleVoterMs;
  }

  #grant(until: number): void {
    this.#grantedUntil = Math.max(this.#grantedUntil, until);
    this.#setDeadline();
  }

  #setDeadline(): void {
    if (this.#cell !== '' && !mutant(this.#context.init, 'no-self-fence'))
      this.#context.ports.executor.setFenceDeadline(this.#endsAt);
  }
}
