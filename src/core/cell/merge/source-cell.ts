/** Records a merge source, and the cells that it waits for, as diverged cells of the target. */
import type { CellId, NodeId, SessionId } from '../../lib/ids.ts';
import { mutant } from '../../lib/mutants.ts';
import { absentNodes, addAbsent, setDivergedCell } from '../rules/partitions/diverged-cells.ts';
import { supports } from '../spec/level.ts';
import type { CellEvent } from '../spec/types.ts';
import type { Imports } from '../state/lineage/lineage-state.ts';
import { namesOf } from '../state/lineage/lineage.ts';
import { isRunFinal, type CellState } from '../state/state.ts';
import type { MergeHeader } from './chunks.ts';
import { lastNumber } from '../state/lineage/run-numbers.ts';

/** @param staleSession A session here that a node of the source opened before the split. */
export function trackSource(
  state: CellState,
  cell: CellId,
  { absent, exclusive, requests, divergedCells: rivals }: MergeHeader,
  events: CellEvent[],
  staleSession: SessionId = 0,
): void {
  const known = state.lineage.divergedCells.get(cell);
  // Keep waiting for these nodes even if they have a session here. The session may predate the
  // partition, so the node could be leading the other cell by now.
  const awaited = new Set(absentNodes(state));
  // A late copy of the header names a session that the node has replaced by joining.
  const stale = state.sessions.get(staleSession);
  if (stale !== undefined) awaited.add(stale.nodeId);
  // The source cell may have copies of this cell's runs if the two share a history.
  const names = namesOf(state);
  const isRelated = names.has(cell) || requests.some((request) => names.has(request.cell));
  const isAbsent = (node: NodeId): boolean => awaited.has(node) || !state.sessionOfNode.has(node);
  const gone = absent.filter(isAbsent);
  events.push(
    ...setDivergedCell(state, {
      cell,
      after: known?.after ?? lastNumber(state),
      since: known?.since ?? state.now,
      absent: [...new Set([...(known?.absent ?? []), ...gone])],
      vouched: new Map(),
      exclusive: known?.exclusive === true || (exclusive && isRelated),
      // Neither cell starts modules of the imported runs during the merge, because the source cell
      // resumes those runs if the merge is aborted.
      yields: known?.yields ?? true,
      over: false,
      imports: known === undefined ? noImports() : known.imports,
    }),
  );
  const { after } = state.lineage.divergedCells.get(cell)!;
  for (const rival of rivals)
    if (isUnknown(state, rival.cell) && !mutant(state.hooks, 'rivals-left-behind'))
      events.push(
        ...setDivergedCell(state, {
          ...rival,
          after,
          since: state.now,
          absent: rival.absent.filter(isAbsent),
          imports: after === 0 ? undefined : noImports(),
        }),
      );
    // Combine the node lists. A cell that resumed its own log after an aborted merge may have
    // recorded only some nodes of its merge target.
    else if (state.lineage.divergedCells.has(rival.cell))
      addAbsent(state, rival.cell, rival.absent.filter(isAbsent));
  for (const id of [cell, ...rivals.map((rival) => rival.cell)])
    state.lineage.divergedCells.get(id)?.imports?.sources.add(cell);
  if (supports(state.level, 'triggeredWorkRunsOnce'))
    for (const rival of state.lineage.divergedCells.values())
      if (rival.exclusive)
        state.lineage.divergedCells.set(rival.cell, { ...rival, sharesNewWork: true });
  for (const { runs } of importsFrom(state, cell))
    for (const run of runs)
      if (isRunFinal(state.runs.get(run)?.phase ?? 'cancelled')) runs.delete(run);
}

function noImports(): Imports {
  return { sources: new Set(), runs: new Set(), triggers: new Set() };
}

/** Returns the `imports` of each diverged cell that may have whatever `source` sends. */
export function importsFrom({ lineage }: CellState, source: CellId): Imports[] {
  return [...lineage.divergedCells.values()].flatMap(({ imports }) =>
    imports?.sources.has(source) === true ? [imports] : [],
  );
}

/**
 * Whether `cell` is neither this cell, nor one of its predecessors, nor a diverged cell that it
 * already tracks. For those cells, the local record takes precedence over an imported one.
 */
function isUnknown({ cellId, lineage }: CellState, cell: CellId): boolean {
  return (
    cell !== cellId &&
    !lineage.divergedCells.has(cell) &&
    lineage.former.every(({ id }) => id !== cell)
  );
}
