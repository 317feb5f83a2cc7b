/**
 * Replays a stored log outside a replica: for a takeover, a recovery or a check. Old entries go to
 * the frozen reducer, and the result is always a state that today's reducer can continue.
 */
import { apply, applyInSlices, mayTakeLong, skip } from '../../core/cell/cell.ts';
import { completedBy } from '../../core/cell/packs/parts.ts';
import type { Command, Reply } from '../../core/cell/spec/types.ts';
import { recordTerm } from '../../core/cell/state/lineage/lineage.ts';
import type { CellState, RunRecord } from '../../core/cell/state/state.ts';
import type { Slice } from '../../core/lib/slice.ts';
import { EMPTY_CONFIG } from '../../core/raft/config.ts';
import { commandOfEntry } from '../../protocol/logged-command.ts';
import { MissedEffects } from '../../upgrade/replay/missed-effects.ts';
import { replayOldEntries, type LogOptions } from '../../upgrade/replay/old-entries.ts';
import type { StoredLog } from '../storage/recover.ts';
import { restoreSnapshot, type Restored } from './snapshot-image.ts';
import type { ShiftMark } from '../../core/cell/state/lineage/lineage-state.ts';

/** Replaying an entry costs this many steps of the `Slice` work budget. */
const ENTRY_STEPS = 50;

export interface ReplayOptions extends LogOptions {
  /** The state of the snapshot, if the caller has restored it already. The replay changes it. */
  readonly restored?: Restored | undefined;
  /** Called after today's reducer has applied a command. A split command is passed as a whole. */
  readonly applied?: (state: CellState, command: Command, reply: Reply) => void;
}

export interface Replayed {
  readonly state: CellState;
  /** See `MissedEffects`. */
  readonly runsToPause: readonly RunRecord[];
  /** The shift after every batch of the replay. The state keeps only some of these marks. */
  readonly shifts: readonly ShiftMark[];
}

/**
 * Replays the entire log, including entries not known to be committed. Some of those entries may
 * have been acknowledged to clients, and the nodes that could tell are gone.
 * @throws SkeinError LOG_DAMAGED
 */
export function* replayLog(
  log: StoredLog,
  options: ReplayOptions,
  slice: Slice,
): Generator<undefined, Replayed> {
  const { disk, mutants, hasGaps = false } = options;
  const restored =
    options.restored ?? (yield* restoreSnapshot(log.snapshot?.sections, mutants, slice));
  const old = yield* replayOldEntries(log, restored, options, slice);
  const { state } = old ?? restored;
  const missedEffects = old?.missedEffects ?? MissedEffects.load(state, disk);
  const snapshotIndex = log.snapshot?.meta.index ?? 0;
  let config = log.snapshot?.meta.config ?? EMPTY_CONFIG;
  // A new log records terms from its first command on, which sets its level.
  let recordsTerms = state.appliedIndex > 0;
  const shifts = [...state.lineage.shifts];
  for (const entry of log.entries) {
    if (entry.index > snapshotIndex) config = entry.config ?? config;
    if (entry.index <= state.appliedIndex) continue;
    if (entry.kind === 'noop' || entry.kind === 'config') skip(state, entry.index);
    else {
      const command = commandOfEntry(entry);
      const isPart = command.type === 'commandPart' && options.applied !== undefined;
      const whole = isPart ? (completedBy(state, command) ?? command) : command;
      const { reply } = mayTakeLong(command)
        ? yield* applyInSlices(state, entry.index, command, slice)
        : apply(state, entry.index, command);
      missedEffects.applied(command, reply);
      options.applied?.(state, whole, reply);
    }
    const mark = state.lineage.shifts.at(-1);
    if (mark?.index === entry.index) shifts.push(mark);
    recordsTerms ||= entry.kind === 'command';
    if (recordsTerms && !hasGaps) recordTerm(state, entry, config);
    if (slice.spent(ENTRY_STEPS)) yield undefined;
  }
  return { state, runsToPause: missedEffects.runsToPause(state), shifts };
}
