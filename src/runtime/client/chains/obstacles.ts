/** Decides whether a new run that continues from one member of a chain could repeat an effect. */
import type { ModuleSpec } from '../../../core/cell/spec/types.ts';
import {
  isRunFinal,
  type CellState,
  type ModuleRecord,
  type RunRecord,
} from '../../../core/cell/state/state.ts';
import { newestFirst, othersOf, reachable, type Member } from './chain.ts';
import type { RunIndex } from './run-index.ts';

/** An effect that the new run may execute. */
export interface Effect {
  readonly module: ModuleSpec;
  /**
   * The items that the new run may have although the run that it continues lacks them. They are
   * identified as by `keysOfList`.
   */
  readonly added: ReadonlySet<string> | 'any';
  /** A success of the continued run itself that the new run may not keep. */
  readonly unkept?: ModuleRecord | undefined;
}

/** The reason why a run cannot be continued. */
export type Obstacle =
  /** Another member is still in progress. */
  | { readonly type: 'live'; readonly member: Member }
  /** A member on another branch, or a later one, has executed an effect successfully. */
  | { readonly type: 'executed'; readonly member: Member; readonly success: ModuleRecord }
  /** An ancestor has a success that was not passed on. */
  | { readonly type: 'dropped'; readonly member: Member; readonly success: ModuleRecord }
  /** The new run may execute a success of the continued run again, because of a dependency or a change. */
  | { readonly type: 'unkept'; readonly member: Member; readonly success: ModuleRecord }
  /** A member has been removed, so the successes that only it had are unknown. */
  | { readonly type: 'removed'; readonly member: Member }
  /** Another side of a partition may continue the same run. */
  | { readonly type: 'partition' };

/** @param base The finished run whose results the new run takes. It has a record. */
export function* obstacleOf(
  state: CellState,
  base: Member,
  effects: readonly Effect[],
  index: RunIndex,
): Generator<undefined, Obstacle | undefined> {
  if (effects.length === 0) return undefined;
  const others = othersOf(base);
  const live = others.find(({ run }) => run !== undefined && !isRunFinal(run.phase));
  if (live !== undefined) return { type: 'live', member: live };
  const lineage = reachable(base, ({ parents }) => parents);
  const descendants = reachable(base, ({ children }) => children);
  for (const member of others) {
    if (lineage.has(member)) continue;
    // A removed member has only the time in its row, which may be on another cell's clock.
    const { submittedAt, linkedAt = submittedAt } = base;
    const baseAt = member.run === undefined ? Math.min(submittedAt, linkedAt) : submittedAt;
    const isLater =
      descendants.has(member) || (member.submittedAt > baseAt && !base.duplicates.has(member));
    if (member.run === undefined) {
      if (isLater) return { type: 'removed', member };
      continue;
    }
    for (const { module } of effects) {
      const askedAt = yield* lastAskedAt(lineage, module, index);
      for (const success of yield* index.successesIn(member.run, module)) {
        if (success.reusedFrom !== 0) continue;
        // A later execution may have had other inputs than the result that `base` has.
        if (isLater) return { type: 'executed', member, success };
        if (success.finishedAt <= askedAt) continue;
        if ((yield* index.statusIn(base.run!, module, success)) !== 'succeeded')
          return { type: 'executed', member, success };
      }
    }
  }
  const parent = parentOf(base);
  if (parent !== undefined && parent.run === undefined)
    for (const { module } of effects)
      if (yield* index.missedResults(base.run!, module)) return { type: 'removed', member: parent };
  const dropped = yield* droppedSuccess(base, effects, index);
  if (dropped !== undefined) return dropped;
  if (isKnownElsewhere(state, base.run!)) return { type: 'partition' };
  const success = effects.find(({ unkept }) => unkept !== undefined)?.unkept;
  return success && { type: 'unkept', member: base, success };
}

/** Returns when a user last asked one of these runs to execute a module regardless, or 0. */
function* lastAskedAt(
  members: Iterable<Member>,
  module: ModuleSpec,
  index: RunIndex,
): Generator<undefined, number> {
  let latest = 0;
  for (const { run, kind, submittedAt } of members) {
    const isAsked =
      kind === 'explicit' ||
      (run !== undefined && (yield* index.wasNamed(run, module))) ||
      (run !== undefined && kind === 'unknown' && (yield* index.isExplicit(run)));
    if (isAsked) latest = Math.max(latest, submittedAt);
  }
  return latest;
}

/** Finds a success of an ancestor that no run since has either taken over or set out to replace. */
function* droppedSuccess(
  base: Member,
  effects: readonly Effect[],
  index: RunIndex,
): Generator<undefined, Obstacle | undefined> {
  const since = new Set([base.run!]);
  for (
    let member = parentOf(base);
    member?.run && !since.has(member.run);
    member = parentOf(member)
  ) {
    for (const effect of effects)
      for (const success of yield* index.successesIn(member.run, effect.module))
        if (yield* isDropped(since, effect, success, index))
          return { type: 'dropped', member, success };
    since.add(member.run);
  }
  return undefined;
}

/** @param since The runs after the one with the success, beginning with the newest. */
function* isDropped(
  since: Iterable<RunRecord>,
  effect: Effect,
  success: ModuleRecord,
  index: RunIndex,
): Generator<undefined, boolean> {
  let isAbsent: boolean | undefined;
  for (const run of since) {
    const status = yield* index.statusIn(run, effect.module, success);
    if (status === 'succeeded' || status === 'own') return false;
    isAbsent ??= status === 'absent';
  }
  return isAbsent !== true || (yield* index.mayBeAmong(success, effect.added));
}

function parentOf({ parents }: Member): Member | undefined {
  return [...parents].sort(newestFirst)[0];
}

/**
 * Whether a run had finished before a partition whose other side may be running effects. That side
 * decides about the run. For a run that was still in progress, a merge compares the two sides' work.
 */
function isKnownElsewhere({ lineage }: CellState, { finishedAt }: RunRecord): boolean {
  return [...lineage.divergedCells.values()].some(
    ({ exclusive, over, after, since }) => exclusive && !over && after === 0 && finishedAt <= since,
  );
}
