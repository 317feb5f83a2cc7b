/**
 * Performs a takeover on disk: turns the local log into the log of a new cell that continues from
 * the old cell's state (`core/cell/successor.ts`).
 */
import { pauseRuns } from '../../core/cell/lost-history.ts';
import type { CellState } from '../../core/cell/state/state.ts';
import { succeed, type Succession } from '../../core/cell/successor.ts';
import type { MemberId } from '../../core/lib/ids.ts';
import type { HardState, SnapshotMeta } from '../../core/raft/types.ts';
import { MISSED_EFFECTS_REASON, noteMissedEffects } from '../../upgrade/replay/missed-effects.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import { replayLog } from '../member/replay-log.ts';
import { SnapshotImage } from '../member/snapshot-image.ts';
import type { LogStore } from '../storage/log-store.ts';
import type { Recovered } from '../storage/recover.ts';
import { inTurns } from '../turns.ts';
import { lastNumberAt } from '../../core/cell/state/lineage/run-numbers.ts';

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
        const options = { disk: context.ports.disk, mutants: context.init.mutants };
        const { state, runsToPause: missed, shifts } = yield* replayLog(recovered, options, slice);
        const given = succession(state);
        succeed(state, { ...given, agreedRun: lastNumberAt(shifts, given.agreed) });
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
