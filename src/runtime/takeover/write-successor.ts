/**
 * Performs a takeover on disk: turns the local log into the log of a new cell that continues from
 * the old cell's state (`core/cell/successor.ts`).
 */
import { apply, applyInSlices, mayTakeLong, skip } from '../../core/cell/cell.ts';
import { pauseRuns } from '../../core/cell/lost-history.ts';
import { recordTerm } from '../../core/cell/state/lineage/lineage.ts';
import { EMPTY_CONFIG } from '../../core/raft/config.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { succeed, type Succession } from '../../core/cell/successor.ts';
import type { MemberId } from '../../core/lib/ids.ts';
import type { Slice } from '../../core/lib/slice.ts';
import type { HardState, SnapshotMeta } from '../../core/raft/types.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import type { LogStore } from '../storage/log-store.ts';
import type { Recovered } from '../storage/recover.ts';
import { inTurns } from '../turns.ts';
import {
  MISSED_EFFECTS_REASON,
  MissedEffects,
  noteMissedEffects,
} from '../member/missed-effects.ts';
import { restoreImageInSlices, SnapshotImage } from '../member/snapshot-image.ts';
import { commandOfEntry } from '../../protocol/logged-command.ts';

/** Replaying an entry costs this many steps of the `Slice` work budget. */
const ENTRY_STEPS = 50;

/**
 * Replays the entire log, including entries not known to be committed. Some of those entries may
 * have been acknowledged to clients, and the nodes that could tell are gone.
 */
export function* replayWholeLog(
  context: NodeContext,
  { snapshot, entries }: Recovered,
  slice: Slice,
  missedEffects?: MissedEffects,
): Generator<undefined, CellState> {
  const state = yield* restoreImageInSlices(snapshot?.sections, context.init.mutants, slice);
  missedEffects?.load(state, context.ports.disk);
  let config = snapshot?.meta.config ?? EMPTY_CONFIG;
  for (const entry of entries) {
    if (entry.index <= state.appliedIndex) continue;
    config = entry.config ?? config;
    if (entry.kind === 'noop' || entry.kind === 'config') skip(state, entry.index);
    else {
      const command = commandOfEntry(entry);
      const whole = missedEffects?.wholeCommand(state, command) ?? command;
      const { reply } = mayTakeLong(command)
        ? yield* applyInSlices(state, entry.index, command, slice)
        : apply(state, entry.index, command);
      missedEffects?.applied(state, whole, reply);
    }
    recordTerm(state, entry, config);
    if (slice.spent(ENTRY_STEPS)) yield undefined;
  }
  return state;
}

/**
 * Writes the new cell's log as a snapshot. The takeover is durable once the log has been reset to
 * that snapshot. The caller updates the identity file afterwards.
 */
export function* writeSuccessor(
  context: NodeContext,
  log: LogStore,
  recovered: Recovered,
  member: MemberId,
  succession: (state: CellState) => Succession,
): Flow {
  const { meta, sections } = yield* wait<{
    readonly meta: SnapshotMeta;
    readonly sections: readonly Uint8Array[];
  }>((done) =>
    inTurns(
      context,
      function* (slice) {
        const missedEffects = new MissedEffects();
        const state = yield* replayWholeLog(context, recovered, slice, missedEffects);
        const missed = missedEffects.runsToPause(state).map((run) => state.runs.get(run)!);
        succeed(state, succession(state));
        pauseRuns(state, missed, MISSED_EFFECTS_REASON, state.now);
        for (const { shortId } of missed) noteMissedEffects(context, shortId);
        const term = recovered.hard.term + 1;
        const config = { voters: [member], outgoing: [], standbys: [], removed: [] };
        return {
          meta: { index: state.appliedIndex, term, config },
          sections: yield* new SnapshotImage().encode(state, slice),
        };
      },
      done,
    ),
  );
  yield* wait((done) => log.installSnapshot(meta, sections, done));
  const hard: HardState = { term: meta.term, votedFor: '' };
  yield* wait((done) => log.persist({ hard, snapshot: meta, entries: [] }, done));
}
