/**
 * Tracks claims on their way from the planner into the log. A claim is first planned, then
 * proposed, and finally settled (applied, refused or lost).
 */
import type { ModuleRecord } from '../cell/state/state.ts';
import type { ClaimItem } from '../cell/spec/types.ts';
import type { SessionId } from '../lib/ids.ts';
import type { Holding } from './unapplied.ts';

export interface Proposal {
  readonly module: ModuleRecord;
  readonly item: ClaimItem;
  /** The resources reserved for this claim until it is applied, refused or lost. */
  readonly holding: Holding;
}

export class Proposals {
  /** Claims returned by `plan` and not yet confirmed with `proposed`. */
  private planned = new Map<ClaimItem, Proposal>();
  /**
   * Proposed claims, indexed by item and by module. The index by item is needed because a
   * proposal's reply may arrive after its run and modules have been removed.
   */
  private readonly byItem = new Map<ClaimItem, Proposal>();
  private readonly byModule = new Map<ModuleRecord, Proposal>();
  /** All planned and proposed claims, by target session. */
  private readonly bySession = new Map<SessionId, Set<Proposal>>();

  clear(): void {
    this.bySession.clear();
    this.planned.clear();
    this.byItem.clear();
    this.byModule.clear();
  }

  plan(proposal: Proposal): void {
    const { session } = proposal.item;
    this.planned.set(proposal.item, proposal);
    const there = this.bySession.get(session);
    if (there === undefined) this.bySession.set(session, new Set([proposal]));
    else there.add(proposal);
  }

  /** Returns the planned and proposed claims for this session. */
  ofSession(session: SessionId): Iterable<Proposal> {
    return this.bySession.get(session) ?? [];
  }

  /** Removes and returns the claims that were planned but never proposed. */
  takePlanned(): Iterable<Proposal> {
    const { planned } = this;
    if (planned.size > 0) this.planned = new Map();
    for (const proposal of planned.values()) this.leave(proposal);
    return planned.values();
  }

  propose(items: readonly ClaimItem[]): void {
    for (const item of items) {
      const proposal = this.planned.get(item);
      if (proposal === undefined) continue;
      this.planned.delete(item);
      this.byItem.set(item, proposal);
      this.byModule.set(proposal.module, proposal);
    }
  }

  /** Removes a proposal that was applied, refused or lost. */
  takeItem(item: ClaimItem): Proposal | undefined {
    return this.end(this.byItem.get(item));
  }

  /** Removes the proposal of a module that has been claimed. */
  takeModule(module: ModuleRecord): Proposal | undefined {
    return this.end(this.byModule.get(module));
  }

  private end(proposal: Proposal | undefined): Proposal | undefined {
    if (proposal === undefined) return undefined;
    this.byItem.delete(proposal.item);
    this.byModule.delete(proposal.module);
    this.leave(proposal);
    return proposal;
  }

  private leave(proposal: Proposal): void {
    const { session } = proposal.item;
    const there = this.bySession.get(session);
    there?.delete(proposal);
    if (there?.size === 0) this.bySession.delete(session);
  }
}
