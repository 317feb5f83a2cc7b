/**
 * Makes a leader step down when its disk hangs. Otherwise its heartbeats would prevent an election
 * while the whole cluster waits for the disk. The node may stand for election again once the disk
 * recovers. The only member stays the leader, because no other node could replace it. See
 * src/runtime/member/DESIGN.md.
 */
import type { NodeContext } from '../context.ts';
import type { Replica } from './replica.ts';

/**
 * An operation hangs once this many further checks have found it in progress. Each check has its own
 * turn of the event loop. A node that is short of CPU has long turns, but learns within a few of them
 * that the disk has finished.
 */
const HANGING_CHECKS_MIN = 4;

export class DiskWatch {
  readonly #context: NodeContext;
  #late = false;
  #stalled = false;
  /** The log's operation that the last check found in progress, and the checks since its first. */
  #seen: { readonly operation: number | undefined; checks: number } | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
  }

  get stalled(): boolean {
    return this.#stalled;
  }

  /** Checks the disk. Call this periodically. */
  check(replica: Replica): void {
    // Report a stall only if two consecutive checks find one. After a process pause, a write can
    // look overdue although it was synced long ago.
    const late = replica.diskStalled();
    const operation = replica.diskOperation;
    if (operation !== undefined && this.#seen?.operation === operation) this.#seen.checks += 1;
    else this.#seen = { operation, checks: 0 };
    const stalled =
      late && this.#late && (this.#stalled || this.#seen.checks >= HANGING_CHECKS_MIN);
    this.#late = late;
    if (stalled) {
      const isOnlyMember = replica.hasOnlyVote && replica.config.standbys.length === 0;
      const effect = isOnlyMember
        ? 'the cluster records nothing'
        : 'this node cannot be the leader';
      this.#context.troubles.report(
        'disk-stalled',
        `a disk write has not been synced for over ${this.#context.timing.diskStallMs} ms; ${effect} until the disk responds`,
      );
      if (!isOnlyMember) replica.stepDown('disk stalled');
    } else if (this.#stalled) {
      this.#context.troubles.clear('disk-stalled');
      replica.resume();
    }
    this.#stalled = stalled;
  }
}
