/**
 * Turns a copy of a cell that has lost its quorum into a new cell, its successor, which continues
 * from the same state. The old voters may still be alive behind a partition. In that case both
 * cells continue, and merge later. See src/runtime/takeover/DESIGN.md.
 */
import { assert } from '../lib/assert.ts';
import { type RunNumber, type CellId, type LogIndex, type NodeId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { skip } from './cell.ts';
import { leapFences } from './merge/fences.ts';
import { supports } from './spec/level.ts';
import { NOW_MAX_MS } from './spec/limits.ts';
import {
  advanceEvents,
  disownEntries,
  forgetPredecessors,
  renameUncertain,
} from './state/lineage/lineage.ts';
import { forgetAfter } from './state/lineage/term-history.ts';
import type { Fork } from './merge/fork.ts';
import { addAbsent } from './rules/partitions/diverged-cells.ts';
import { isRunFinal, type CellState, type RunRecord, type Writable } from './state/state.ts';
import { rankDuplicatesAgain } from './rules/requests/duplicates.ts';
import { doubtedCells, noteSeen } from './state/backlog/seen.ts';
import { markEarlierFailures } from './rules/failed-jobs.ts';
import { lastNumber, lastNumberAt } from './state/lineage/run-numbers.ts';

export interface Succession {
  readonly cellId: CellId;
  /** The last entry that is known to be committed. */
  readonly agreed: LogIndex;
  /** The last run number of that entry. It is needed if many batches have followed it. */
  readonly agreedRun?: RunNumber;
  /** The nodes that could lead the old cell, excluding the node that is taking over. */
  readonly absent: readonly NodeId[];
  /** Whether the successor leaves the existing runs to the old cell instead of running them. */
  readonly yields: boolean;
  /**
   * Whether the successor ranks below the old cell, and so merges into it.
   * @default yields
   */
  readonly ranksLower?: boolean;
  /** The node that the vote returns to after a merge, if the old cell had a single voter. */
  readonly earlierLeader?: NodeId | undefined;
  /** The level of the founding node, which is the only member. */
  readonly level: number;
  /**
   * The cell that the old cell merged into, and the nodes that could lead that merge target.
   * @default the target of the `close` command in the log
   */
  readonly mergedInto?: { readonly cell: CellId; readonly absent: readonly NodeId[] };
  /** Whether the old cell's leader lacks committed entries, so that a merge must send all runs. */
  readonly isContradicted?: boolean;
  /** Set if the log is the later branch of a fork, and leaves the cell's ID to the other branch. */
  readonly fork?: Pick<Fork, 'cell' | 'common'> | undefined;
  /**
   * The wall-clock time, for a log whose own time may lag, as after a snapshot with memory. It keeps
   * the successor from outranking one of the other branch by its age.
   */
  readonly foundedAt?: number;
}

/** Turns `state` into the successor cell, in place. The applied index advances by one. */
export function succeed(state: CellState, succession: Succession): void {
  const { cellId: before, closedFor, lineage } = state;
  assert(before !== '', 'only an initialised cell can have a successor');
  forgetPredecessors(state);
  const { agreedRun: exact = lastNumberAt(lineage.shifts, succession.agreed) } = succession;
  const agreedRun = mutant(state.hooks, 'agreed-batch-renumbered')
    ? lastNumberAt([], succession.agreed)
    : exact;
  if (!mutant(state.hooks, 'uncertain-ids-kept'))
    renameUncertain(state, succession.cellId, agreedRun);
  lineage.former.push({
    id: before,
    last: state.appliedIndex,
    agreed: succession.agreed,
    lastRun: lastNumber(state),
    agreedRun,
    ...(succession.isContradicted === true && { isContradicted: true }),
  });
  forgetAfter(lineage.terms, before, succession.agreed);
  if (succession.fork !== undefined) disownEntries(state, succession.cellId, succession.fork);
  shareBacklog(state, before, agreedRun);
  skip(state, state.appliedIndex + 1);
  state.cellId = succession.cellId;
  state.closedFor = '';
  lineage.importedUpTo = 0;
  state.level = Math.max(state.level, succession.level);
  markEarlierFailures(state);
  // The cell of a fork need not be a predecessor. A merge may have brought one of its branches.
  if (succession.fork !== undefined && supports(state.level, 'provisionalTerms'))
    state.backlog.seen.delete(succession.fork.cell);
  lineage.mergingInto = '';
  lineage.earlierLeader = succession.earlierLeader ?? '';
  leapFences(state);
  advanceEvents(state, 0);
  // Decide which cell will be the target of a later merge. If the successor leaves the runs to the
  // old cell, it must rank lower and merge into that cell. Otherwise it normally ranks higher.
  const foundedAt = Math.max(state.now, Math.min(succession.foundedAt ?? 0, NOW_MAX_MS));
  if (succession.ranksLower ?? succession.yields) state.createdAt = foundedAt + 1;
  else lineage.generation += 1;
  lineage.divergedCells.set(before, {
    cell: before,
    after: 0,
    since: state.now,
    absent: succession.absent,
    vouched: new Map(),
    exclusive: true,
    yields: succession.yields,
    over: false,
  });
  // If the old cell has merged into another cell, that merge target may be running the same
  // modules.
  const target = succession.mergedInto?.cell ?? closedFor;
  if (target !== '' && !mutant(state.hooks, 'merge-target-forgotten')) {
    const rival = addAbsent(state, target, succession.mergedInto?.absent ?? []);
    lineage.divergedCells.set(target, {
      ...rival,
      after: 0,
      imports: undefined,
      exclusive: true,
      yields: succession.yields,
      over: false,
    });
  }
  for (const run of state.runs.values())
    if (!isRunFinal(run.phase)) {
      const writable = run as Writable<RunRecord>;
      writable.shared = true;
      writable.revision = state.appliedIndex;
    }
  // Run ids break ties between duplicates, and may have changed.
  rankDuplicatesAgain(state, []);
}

function shareBacklog(state: CellState, predecessor: CellId, agreed: RunNumber): void {
  const { backlog } = state;
  if (!backlog.isUsed) return;
  backlog.share();
  noteSeen(state, { cell: predecessor, number: agreed });
  for (const cell of doubtedCells(state)) backlog.seen.delete(cell);
}
