/**
 * A copy of a cell that nobody can lead any more becomes a cell of its own, which goes on where that one was. Whoever has the
 * vote there may be alive behind a cut: then both go on, and meet again later (PROTOCOL §7).
 */
import { assert } from '../lib/assert.ts';
import type { CellId, LogIndex, NodeId } from '../lib/ids.ts';
import { mutant } from '../lib/mutants.ts';
import { skip } from './cell.ts';
import { leapFences } from './merge/fences.ts';
import { forgetNames, passEvents, renameUncertain } from './state/lineage.ts';
import { raiseLevel } from './rules/migration.ts';
import { addAbsent } from './rules/diverged-cells.ts';
import { isRunFinal, type CellState, type RunRecord, type Writable } from './state/state.ts';

export interface Succession {
  readonly cellId: CellId;
  /** The last entry that is known to be committed. */
  readonly agreed: LogIndex;
  /** Nodes that could lead the old cell, without the one that has this copy. */
  readonly absent: readonly NodeId[];
  /** Runs that the old cell may go on with are left alone. */
  readonly yields: boolean;
  /** Level of the node that founds it, the only member. */
  readonly level: number;
  /** The cell that imported the old one, and the nodes that could lead it. @default what the log's Close says */
  readonly mergedInto?: { readonly cell: CellId; readonly absent: readonly NodeId[] };
}

/** Changes the copy in place; one entry more counts as applied. */
export function succeed(state: CellState, succession: Succession): void {
  const { cellId: before, closedFor, kin } = state;
  assert(before !== '', 'only a founded cell has a successor');
  forgetNames(state);
  if (!mutant(state.hooks, 'uncertain-ids-kept'))
    renameUncertain(state, succession.cellId, succession.agreed);
  kin.former.push({ id: before, last: state.appliedIndex, agreed: succession.agreed });
  skip(state, state.appliedIndex + 1);
  state.cellId = succession.cellId;
  state.closedFor = '';
  raiseLevel(state, succession.level);
  kin.movingTo = '';
  leapFences(state);
  passEvents(state, 0);
  // The one that has the majority stays senior, unless it is gone.
  if (succession.yields) state.createdAt = state.now + 1;
  else kin.generation += 1;
  kin.rivals.set(before, {
    cell: before,
    after: 0,
    since: state.now,
    absent: succession.absent,
    vouched: new Map(),
    exclusive: true,
    yields: succession.yields,
    over: false,
  });
  // The cell that imported the old one may be running the same modules.
  const target = succession.mergedInto?.cell ?? closedFor;
  if (target !== '' && !mutant(state.hooks, 'merge-target-forgotten')) {
    const rival = addAbsent(state, target, succession.mergedInto?.absent ?? []);
    kin.rivals.set(target, {
      ...rival,
      after: 0,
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
}
