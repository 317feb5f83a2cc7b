/** Adds the keys that callers have chosen to the table of kept keys. */
import { KEEP_KEYS_DEFAULT_MS } from '../../../../records/automation/trigger-limits.ts';
import type { TriggerKind } from '../../../../records/automation/trigger.ts';
import { triggerRow, triggerValueOf } from '../../occasions/rows.ts';
import { supports } from '../../spec/level.ts';
import { occasionKey } from '../../spec/occasion-key.ts';
import { keyDigestOf } from '../../state/backlog/kept-keys.ts';
import type { StoredJob } from '../../state/backlog/lane.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { originOf } from '../../state/lineage/lineage.ts';
import { isGeneratedKey } from '../../state/requests/key-eviction.ts';
import type { CellState } from '../../state/state.ts';
import type { Row } from '../../tables/table.ts';

/** Each new key frees up to this many expired ones, so that they go faster than they came. */
const EXPIRED_PER_KEY = 4;

/**
 * Keeps a key for as long as its trigger says.
 * @param acceptedAt The log time from which that counts.
 */
export function keepChosenKey(
  state: CellState,
  trigger: Row,
  kind: TriggerKind,
  occasion: string,
  { cell, number }: Origin,
  acceptedAt: number,
): void {
  const { keepKeysMs } = triggerValueOf(trigger.versions[0]).on;
  if (keepKeysMs === undefined && !supports(state.level, 'keysKeptByDefault')) return;
  const { backlog, now, appliedIndex: addedAt } = state;
  const until = acceptedAt + (keepKeysMs ?? KEEP_KEYS_DEFAULT_MS);
  if (until <= now) return;
  const digest = keyDigestOf(occasionKey(trigger.id, kind, occasion));
  backlog.keptKeys.expire(now, EXPIRED_PER_KEY);
  const keyClass = keepKeysMs === undefined ? 'default' : 'explicit';
  backlog.keep({ digest, until, addedAt, cell, number, keyClass, cancel: undefined });
}

/** Keeps the key of a job whose record is about to go. Until then, the record holds it. */
export function keepKeyOfRecord(state: CellState, { occasion, lane, number, at }: StoredJob): void {
  if (!supports(state.level, 'keysKeptByDefault') || isGeneratedKey(occasion)) return;
  const trigger = triggerRow(state, lane.template.name, lane.template.trigger);
  if (trigger !== undefined)
    keepChosenKey(state, trigger, 'manual', occasion, originOf(state, number), at);
}
