/**
 * Speculative planning: predicts the effect of results that are proposed but not yet applied.
 * Claims that depend on such a result are appended to the log directly after it, so starting a
 * dependent module takes one commit instead of two. A wrong prediction is harmless: the reducer
 * checks each claim again after applying the earlier results, and only committed claims are
 * assigned. If a result is rejected, its prediction is dropped.
 */
import { specOf } from '../cell/state/accessors.ts';
import { followsSuccess } from '../cell/state/conditions.ts';
import type { ModuleRecord } from '../cell/state/state.ts';
import type { Holding, Unapplied } from './unapplied.ts';

/**
 * If a module has more dependents than this, they are not planned until its result is applied.
 * Visiting them all earlier would delay the result.
 */
const FORESEEN_CHILDREN_MAX = 1000;

interface Ending {
  /** The resources that the result will release, or undefined if they are already released. */
  holding: Holding | undefined;
  /** Whether the planner already treats this module as a satisfied dependency of its dependents. */
  readonly meets: boolean;
}

export class PendingResults {
  /** Modules that have finished according to a result that is not yet committed. */
  private readonly ended = new Map<ModuleRecord, Ending>();
  /** For each waiting module, the number of its dependencies that pending results will meet. */
  private readonly met = new Map<ModuleRecord, number>();
  private readonly unapplied: Unapplied;

  constructor(unapplied: Unapplied) {
    this.unapplied = unapplied;
  }

  get size(): number {
    return this.ended.size;
  }

  clear(): void {
    this.ended.clear();
    this.met.clear();
  }

  /**
   * Records a proposed result.
   * @param module A module with a live claim.
   * @param holds Whether the claim still holds its capacity.
   * @returns the dependents that have no other unmet dependencies.
   */
  add(module: ModuleRecord, ok: boolean, holds: boolean): ModuleRecord[] {
    if (this.ended.has(module)) return [];
    const meets = ok && childCount(module) <= FORESEEN_CHILDREN_MAX;
    this.ended.set(module, {
      holding: holds ? this.unapplied.end(module, module.session) : undefined,
      meets,
    });
    if (!meets) return [];
    const children = childrenOf(module);
    for (const child of children) this.met.set(child, (this.met.get(child) ?? 0) + 1);
    return children.filter((child) => this.isReady(child));
  }

  /** Drops the prediction for a module once its result has been applied, rejected or lost. */
  drop(module: ModuleRecord): void {
    const ending = this.ended.get(module);
    if (ending === undefined) return;
    this.ended.delete(module);
    this.giveBack(ending);
    if (!ending.meets) return;
    for (const child of childrenOf(module)) {
      const left = (this.met.get(child) ?? 0) - 1;
      if (left > 0) this.met.set(child, left);
      else this.met.delete(child);
    }
  }

  /**
   * Records that the module's claim has released its capacity early, so that its pending result
   * does not release the capacity a second time.
   */
  freed(module: ModuleRecord): void {
    const ending = this.ended.get(module);
    if (ending !== undefined) this.giveBack(ending);
  }

  private giveBack(ending: Ending): void {
    if (ending.holding !== undefined) this.unapplied.unend(ending.holding);
    ending.holding = undefined;
  }

  /** Whether the module has a proposed result that is not yet applied. */
  isEnding(module: ModuleRecord): boolean {
    return this.ended.has(module);
  }

  /** Whether a waiting module will become ready when the pending results are applied. */
  isReady(module: ModuleRecord): boolean {
    // Runs with a wave barrier are excluded, because a wave only starts when the last result of the
    // previous wave is applied.
    return (
      module.phase === 'waiting' &&
      module.run.waves === null &&
      specOf(module).foreach === undefined &&
      specOf(module).wait === undefined &&
      followsSuccess(module) &&
      module.waitingOn > 0 &&
      module.waitingOn === this.met.get(module)
    );
  }
}

/**
 * Counts the dependents of a module. A `foreach` item counts as having none, because the planner
 * does not predict which item finishes last.
 */
function childCount({ run, index, item }: ModuleRecord): number {
  return item !== -1 ? 0 : run.childStart[index + 1]! - run.childStart[index]!;
}

function childrenOf({ run, index, item }: ModuleRecord): ModuleRecord[] {
  const children: ModuleRecord[] = [];
  if (item !== -1) return children;
  for (let at = run.childStart[index]!; at < run.childStart[index + 1]!; at++)
    children.push(run.modules[run.childList[at]!]!);
  return children;
}
