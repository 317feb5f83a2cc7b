/** Finds empty nodes for suspects, and empties one if there is none. See DESIGN.md. */
import { readyAt } from '../../cell/state/history/execution-history.ts';
import { sessionFits } from '../../cell/state/scheduling/node-capacity.ts';
import { counterOf, limitsOf } from '../../cell/state/scheduling/permits.ts';
import { isolatesSuspects, suspectOn } from '../../cell/state/scheduling/suspects.ts';
import type { CellState, ModuleRecord, SessionRecord } from '../../cell/state/state.ts';
import { mutant } from '../../lib/mutants.ts';
import { EMPTYING_MS_MIN } from '../limits.ts';
import { Choices, closeCapacity, type NodeCapacity } from '../placement.ts';
import { choicesFor, type PlanContext } from '../plan-context.ts';
import type { Unapplied } from '../unapplied.ts';
import { runningSince } from './stuck-suspects.ts';

/** A node that gets no claims, so that it becomes empty for a suspect. */
export interface NodeHold {
  readonly suspect: ModuleRecord;
  readonly session: SessionRecord;
}

export class SuspectNodes {
  private readonly unapplied: Unapplied;
  /** The holds of the last plan. */
  private readonly holds: NodeHold[] = [];
  /** The permits that those holds withhold, by the key of their limit. */
  private readonly permits = new Map<string, number>();

  constructor(unapplied: Unapplied) {
    this.unapplied = unapplied;
  }

  get hasHolds(): boolean {
    return this.holds.length > 0;
  }

  releaseHolds(): void {
    if (!this.hasHolds) return;
    this.holds.length = 0;
    this.permits.clear();
  }

  /** Whether a suspect has the node to itself, is about to, or holds it. */
  isClosed(state: CellState, session: SessionRecord): boolean {
    return (
      suspectOn(state, session) !== undefined ||
      (this.unapplied.hasPendingSuspect(session.id) && isolatesSuspects(state)) ||
      (this.hasHolds && this.holds.some((hold) => hold.session === session))
    );
  }

  heldPermits(key: string): number {
    return this.permits.get(key) ?? 0;
  }

  /** Returns a hold for another module on a node or a permit that this one could use. */
  holdOn(module: ModuleRecord): NodeHold | undefined {
    const keys = new Set(limitsOf(module).map(({ key }) => key));
    return this.holds.find(
      ({ suspect, session }) =>
        suspect !== module &&
        (sessionFits(session, module.requirement) ||
          limitsOf(suspect).some(({ key }) => keys.has(key))),
    );
  }

  emptyNodesFor(context: PlanContext, suspect: ModuleRecord): Choices {
    const empty = choicesFor(context, suspect)
      .all()
      .filter((capacity) => this.claimsOn(capacity) === 0);
    return new Choices(empty, suspect.requirement);
  }

  /**
   * Withholds a node and the suspect's permits from the modules that rank behind it. It takes the
   * node with the fewest claims. That number only falls, so later plans agree or find a better node.
   */
  hold(context: PlanContext, suspect: ModuleRecord): void {
    const { state, now } = context;
    if (mutant(state.hooks, 'suspect-holds-no-node')) return;
    const patienceMs = Math.max(EMPTYING_MS_MIN, (now - readyAt(suspect)) / 2);
    const best = choicesFor(context, suspect)
      .all()
      .filter(({ totalMilliCpu }) => totalMilliCpu >= suspect.requirement.milliCpu)
      .toSorted((a, b) => this.claimsOn(a) - this.claimsOn(b) || a.record.id - b.record.id)
      .find(({ record }) => runningSince(record, now - patienceMs) === undefined);
    if (best === undefined) return;
    closeCapacity(best);
    this.holds.push({ suspect, session: best.record });
    for (const key of limitsOf(suspect).map(counterOf))
      this.permits.set(key, this.heldPermits(key) + 1);
  }

  private claimsOn({ record }: NodeCapacity): number {
    return record.claims.size + this.unapplied.reserved.of(record.id).count;
  }
}
