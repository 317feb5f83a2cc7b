/** The setting `keep-keys` of a trigger. */
import { keyDigestOf } from '../../../core/cell/state/backlog/kept-keys.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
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
import { KEEP_KEYS_DEFAULT_MS } from '../../../records/automation/trigger-limits.ts';

/** Each new key frees up to this many expired ones, so that they go faster than they came. */
const EXPIRED_PER_KEY = 4;

export function answerForKeptKey({ backlog, now }: CellState, key: string): Reply | undefined {
  const kept = backlog.keptKeys.get(key, now);
  return kept && { type: 'run', run: 0, runId: runIdOf(kept.cell, kept.number), duplicate: true };
}

/** Keeps the key of a request that has just got a run, if its caller chose it. */
export function keepKey(
  state: CellState,
  row: Row,
  { kind, occasion }: CommandOf<'fire'>,
  reply: Reply,
): void {
  const { keepKeysMs } = triggerValueOf(row.versions[0]).on;
  if (keepKeysMs === undefined && !supports(state.level, 'keysKeptByDefault')) return;
  if (kind !== 'manual' || reply.type !== 'run' || isGeneratedKey(occasion)) return;
  const { backlog, now, appliedIndex: addedAt } = state;
  // With `unique`, the reply names another request's job, and only by its ID.
  const { cell, number } = reply.run === 0 ? originOfId(reply.runId) : originOf(state, reply.run);
  const digest = keyDigestOf(occasionKey(row.id, kind, occasion));
  backlog.keptKeys.expire(now, EXPIRED_PER_KEY);
  const until = now + (keepKeysMs ?? KEEP_KEYS_DEFAULT_MS);
  const keyClass = keepKeysMs === undefined ? 'default' : 'explicit';
  backlog.keep({ digest, until, addedAt, cell, number, keyClass, cancel: undefined });
}

function originOfId(runId: string): Origin {
  const { short, cell } = parseRunId(runId);
  return { cell: cell as CellId, number: runNumberOfShort(cell as CellId, short)! };
}
