/**
 * Chooses the request keys that a full table forgets. The key of a live run always stays, because
 * its client may still retry. The others are ordered by their own timestamps, so a key from a fast
 * clock stays too: advancing the horizon that far would lock out other clients.
 */
import { isChildJobKey } from '../../../lib/child-job-key.ts';
import { uuidV7Time } from '../../../lib/uuid-v7.ts';
import { RECENT_KEYS_KEPT, REQUEST_KEYS_KEPT, REQUEST_KEYS_MAX } from '../../spec/limits.ts';
import { isRunFinal, type CellState, type RequestEntry, type RunRecord } from '../state.ts';
import { isFired } from '../trigger-runs.ts';

type KeyAndEntry = readonly [key: string, entry: RequestEntry];

/** Whether a trigger was run under a generated key. Its request key has only a digest of that. */
export function hasGeneratedOccasion(run: RunRecord): boolean {
  const { trigger, occasion } = run.spec;
  return trigger?.kind === 'manual' && isFired(run) && isGeneratedKey(occasion?.id ?? '');
}

/** Whether a client or a task has made up this key for one call. */
export function isGeneratedKey(key: string): boolean {
  return uuidV7Time(key) !== undefined || isChildJobKey(key);
}

/**
 * Returns many keys at once, so that the table is seldom scanned. Generated keys go first, because
 * they serve only the retries of one call, whereas a user's key may come again days later. The
 * recent keys are exempt, or the horizon would overtake requests that are still on their way.
 */
export function keysToEvict(state: CellState): string[] {
  const { size } = state.requests;
  if (size <= REQUEST_KEYS_MAX) return [];
  const older = finishedOldestFirst(state);
  const recent = older.splice(-RECENT_KEYS_KEPT);
  const { generated = [], own = [] } = Object.groupBy(older, kindOfKey);
  return [...generated, ...own, ...recent].slice(0, size - REQUEST_KEYS_KEPT).map(([key]) => key);
}

function kindOfKey([key, { isGenerated }]: KeyAndEntry): 'generated' | 'own' {
  return isGenerated === true || uuidV7Time(key) !== undefined ? 'generated' : 'own';
}

function finishedOldestFirst(state: CellState): KeyAndEntry[] {
  return [...state.requests]
    .filter(([, entry]) => !isLive(state, entry))
    .sort(([, a], [, b]) => a.time - b.time);
}

function isLive({ runs }: CellState, { run }: RequestEntry): boolean {
  const record = runs.get(run);
  return record !== undefined && !isRunFinal(record.phase);
}
