/** Answers the queries of the nodes that watch directories, and describes them for a trigger's view. */
import type { CellState } from '../../../core/cell/state/state.ts';
import { holdCapacity, liveRunsOf, fillsTrigger } from '../../../core/cell/state/trigger-runs.ts';
import { isTriggerPaused, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { hasSeen, seenCount } from '../core/seen-files.ts';
import { fileTriggers, watcherProblemOf, watchersOf } from '../core/watchers.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import type { NodeId } from '../../../core/lib/ids.ts';
import { SEEN_FILES_MAX, type FilesTrigger } from '../../../records/automation/files.ts';
import { LIVE_RUNS_PER_TRIGGER_MAX } from '../../../records/automation/trigger-limits.ts';
import type { WatchView } from '../../../runtime/api/triggers.ts';

/** A file trigger, as a node that may have to watch for it sees it. */
export interface WatchedTrigger {
  readonly name: string;
  readonly id: string;
  readonly version: string;
  readonly files: FilesTrigger;
  /** The problem that the cluster has on record from this node, or ''. */
  readonly problem: string;
}

export interface FileAdmission {
  /** Those of the given digests that the trigger has seen. */
  readonly seen: readonly string[];
  readonly seenCount: number;
  /** The number of runs that the trigger can start now. */
  readonly capacity: number;
}

/** Answers the query `watchedTriggers`. A drained node watches nothing. */
export function watchedTriggers(state: CellState, node: string): WatchedTrigger[] {
  if (state.drained.has(node as NodeId)) return [];
  return fileTriggers(state).map(({ name, row: { id, versions }, files }) => ({
    name,
    id,
    version: versions[0].id,
    files,
    problem: watcherProblemOf(state, id, node),
  }));
}

const revisions = new WeakMap<CellState, { readonly at: number; readonly value: string }>();

/**
 * Returns a text that changes whenever an answer of `watchedTriggers` does, or '' if there are no
 * file triggers. Keepalive replies carry it, so that nodes without a log need not poll.
 */
export function watchRevision(state: CellState): string {
  const known = revisions.get(state);
  if (known?.at === state.sharedRevision) return known.value;
  const triggers = fileTriggers(state);
  const hasher = new Hasher().text(state.cellId);
  for (const { row } of triggers) hasher.text(row.id).text(row.versions[0].id);
  for (const [key, [row]] of state.tables.triggerWatchers.rows) hasher.text(key).text(row!.id);
  for (const node of state.drained) hasher.text(node);
  const value = triggers.length === 0 ? '' : hasher.hex();
  revisions.set(state, { at: state.sharedRevision, value });
  return value;
}

/** Answers the query `fileAdmission`. */
export function fileAdmission(
  state: CellState,
  { trigger, digests }: { readonly trigger: string; readonly digests: readonly string[] },
): FileAdmission {
  const row = fileTriggers(state).find((one) => one.row.id === trigger)?.row;
  if (row === undefined) return { seen: [], seenCount: 0, capacity: 0 };
  const seen = digests.filter((digest) => hasSeen(state, row.id, digest));
  const count = seenCount(state, row.id);
  const { overlap } = triggerValueOf(row.versions[0]).on;
  const liveMax = overlap === 'skip' ? 1 : LIVE_RUNS_PER_TRIGGER_MAX;
  const live = liveRunsOf(state, row.id).filter((run) => overlap === 'skip' || fillsTrigger(run));
  const free = Math.min(liveMax - live.length, SEEN_FILES_MAX - count, holdCapacity(state, row.id));
  const capacity = isTriggerPaused(state, row.id) ? 0 : Math.max(0, free);
  return { seen, seenCount: count, capacity };
}

export function watchView(state: CellState, id: string, files: FilesTrigger): WatchView {
  const { watching, failures, absences } = watchersOf(state, id, files);
  const problems = [...failures, ...absences].sort();
  return { watchers: watching, seen: seenCount(state, id), problems };
}
