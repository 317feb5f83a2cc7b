/**
 * A restored or recovered cluster has forgotten what its triggers did last. A hold records up to
 * when, so that a run for an earlier time or file starts paused if it may have effects.
 */
import type { Build } from '../../../records/automation/repository.ts';
import type { TriggerHold } from '../../../records/automation/trigger.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import { mayHaveEffects } from '../../../core/cell/state/lineage/triggered-work.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import { decodeValue, encodeValue } from '../../../core/cell/tables/values.ts';

/**
 * For this long after a restore, a file that arrives with an earlier modification time is held,
 * because the watched directory may be being restored too.
 */
const COPY_BACK_MS = 7 * 86_400_000;

const reasons: Readonly<Record<TriggerHold['cause'], string>> = {
  restore: 'restored from a backup: its trigger may have run it before the restore',
  recovery: 'recovered from a damaged log: its trigger may have run it before the recovery',
};

type Fire = CommandOf<'fire'> & {
  readonly repository?: { readonly build: Build; readonly since: number };
};

function holdOf({ tables }: CellState, id: string): TriggerHold | undefined {
  const version = tables.triggerHolds.rows.get(id)?.[0]?.versions[0];
  return version && decodeValue('triggerHolds', version.value);
}

/** Returns the time of the last restore or log recovery that a trigger has been through, or 0. */
export function heldUntil(state: CellState, id: string): number {
  return holdOf(state, id)?.until ?? 0;
}

/** Records a hold. Its time is also its count of writes, so a merge keeps the later of two. */
export function holdTrigger(state: CellState, id: string, hold: TriggerHold): void {
  if (hold.until <= heldUntil(state, id)) return;
  const value = encodeValue('triggerHolds', hold);
  const version = { id: '', count: hold.until, value, replaced: [] };
  state.tables.triggerHolds.rows.set(id, [{ id, at: 0, versions: [version] }]);
  state.sharedRevision = state.appliedIndex;
}

/** @param includesUnmarked Whether modules that say nothing about their effects count. */
export function hasEffects(spec: RunSpec | undefined, includesUnmarked: boolean): boolean {
  const modules = spec?.modules ?? [];
  return modules.some((one) => one.effectful || (includesUnmarked && mayHaveEffects(one)));
}

/** Returns why the run for an occasion must start paused, or undefined if it need not. */
export function holdReason(
  state: CellState,
  command: Fire,
  spec: RunSpec | undefined,
): string | undefined {
  const hold = holdOf(state, command.row);
  if (hold === undefined || mutant(state.hooks, 'trigger-hold-ignored')) return undefined;
  const isEarlier = dueSince(command) <= hold.until || mutant(state.hooks, 'later-occasion-held');
  const includesUnmarked = hold.includesUnmarked === true && startsTriggeredWork(command);
  return isEarlier && hasEffects(spec, includesUnmarked) ? reasons[hold.cause] : undefined;
}

/** A repository's run counts only if a schedule starts its pipeline. Builds of commits do not. */
function startsTriggeredWork({ kind, repository }: Fire): boolean {
  return repository === undefined || (kind === 'schedule' && repository.build.role === 'pipeline');
}

/** Returns the earliest time at which the original cluster could have acted on an occasion. */
function dueSince({ kind, occasion, wall, fileTimes, repository }: Fire): number {
  if (repository !== undefined) return repository.since;
  if (kind === 'schedule') return Number(occasion);
  if (kind !== 'files') return Infinity;
  // A file without times may be of any age.
  const { modified, changed } = fileTimes ?? { modified: 0, changed: wall };
  return Math.max(Math.min(modified, changed), changed - COPY_BACK_MS);
}
