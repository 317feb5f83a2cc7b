/** Tells an occasional overlap from a trigger whose runs no longer finish. */
import {
  BLOCKED_AFTER_MS,
  BLOCKED_AFTER_REPLACEMENTS,
  BLOCKED_AFTER_TIMES,
} from '../../../../records/automation/trigger-limits.ts';
import type { Occasion, TriggerKind } from '../../../../records/automation/trigger.ts';

/**
 * Returns the latest occasions of a kind, newest first, if they were all skipped because of an
 * unfinished run or replaced by a newer one, and that is no longer occasional. Otherwise it returns
 * an empty list.
 */
export function blockedOccasions(history: readonly Occasion[], kind: TriggerKind): Occasion[] {
  const entries = history.filter(
    (entry) =>
      entry.kind === kind &&
      (entry.outcome === 'fired' || (entry.outcome === 'overlap' && kind === 'schedule')),
  );
  const lost: Occasion[] = [];
  for (const entry of entries) {
    if (entry.outcome === 'overlap' || entry.ending?.result === 'replaced') lost.push(entry);
    else if (lost.length > 0 || entry.ending !== undefined) break;
  }
  if (kind !== 'schedule') return lost.length >= BLOCKED_AFTER_REPLACEMENTS ? lost : [];
  const oldest = lost.at(-1);
  if (oldest === undefined) return [];
  // The entry of a skip names the run that was in its way.
  const { time: since } =
    history.find(({ outcome, run }) => outcome === 'fired' && run === oldest.run) ?? oldest;
  const isLong = entries[0]!.time - since >= BLOCKED_AFTER_MS;
  return isLong || lost.length >= BLOCKED_AFTER_TIMES ? lost : [];
}
