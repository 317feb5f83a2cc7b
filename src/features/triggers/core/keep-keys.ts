/** The setting `keep-keys` of a trigger. */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import type { Reply } from '../../../core/cell/spec/reply.ts';
import { parseRunId, runIdOf, runNumberOfShort } from '../../../core/cell/spec/run-id.ts';
import { originOf } from '../../../core/cell/state/lineage/lineage.ts';
import type { Origin } from '../../../core/cell/state/lineage/lineage-state.ts';
import { isGeneratedKey } from '../../../core/cell/state/requests/key-eviction.ts';
import type { CellState } from '../../../core/cell/state/state.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import type { CellId } from '../../../core/lib/ids.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { keepChosenKey } from '../../../core/cell/rules/backlog/keep-key.ts';

export function answerForKeptKey({ backlog, now }: CellState, key: string): Reply | undefined {
  const kept = backlog.keptKeys.get(key, now);
  return kept && { type: 'run', run: 0, runId: runIdOf(kept.cell, kept.number), duplicate: true };
}

/**
 * Keeps the key of a request that has just got a run, if its caller chose it. The body of a delivery
 * is no such key, because a later event may have the same one.
 */
export function keepKey(
  state: CellState,
  row: Row,
  { kind, occasion, hasOwnId }: CommandOf<'fire'>,
  reply: Reply,
): void {
  const isChosen = kind === 'manual' ? !isGeneratedKey(occasion) : hasOwnId === true;
  if (!isChosen || reply.type !== 'run') return;
  // A record holds its own key, and passes it on when it goes.
  const isStored = state.backlog.get(reply.run)?.occasion === occasion;
  if (isStored && supports(state.level, 'keysKeptByDefault')) return;
  // With `unique`, the reply names another request's job, and only by its ID.
  const origin = reply.run === 0 ? originOfId(reply.runId) : originOf(state, reply.run);
  keepChosenKey(state, row, kind, occasion, origin, state.now);
}

function originOfId(runId: string): Origin {
  const { short, cell } = parseRunId(runId);
  return { cell: cell as CellId, number: runNumberOfShort(cell as CellId, short)! };
}
