/**
 * The parts of an import that only a target or a source of a released level needs. Logs of released
 * versions must replay to the same state, so these rules never change.
 */
import { supports } from '../../spec/level.ts';
import { isPreferred } from './duplicate-runs.ts';
import { migratedTables, migrateRun } from '../migration.ts';
import { queuePause } from '../../rules/pause.ts';
import { mergeTables } from '../../rules/table-rows.ts';
import { sentence } from '../../spec/sentences.ts';
import type { CellEvent } from '../../spec/types.ts';
import { specOf } from '../../state/accessors.ts';
import type { Origin } from '../../state/lineage/lineage-state.ts';
import { numberOf } from '../../state/lineage/lineage.ts';
import { rememberForeignKeys, type ForeignRequest } from '../../state/requests/requests.ts';
import {
  isFinal,
  isRunFinal,
  type CellState,
  type Pause,
  type RunRecord,
  type Writable,
} from '../../state/state.ts';
import { partedAt, type MergeHeader, type Sender } from '../chunks.ts';
import { freeOrigins, knownAs, withOrigins } from '../origins.ts';
import { endNow, importLegacyRun, mergeLegacyRun } from './legacy-runs.ts';
import { importLevel5Run, mergeLevel5Run } from './runs.ts';
import {
  duplicateKey,
  isDuplicateKey,
  isForgottenDuplicate,
  rememberDuplicates,
} from '../../state/requests/legacy-markers.ts';

/**
 * Imports the drained nodes and the queue pause from a merge header. A cell below level 5
 * sends them there instead of in tables, and does not record undrains or resumes.
 */
export function takeLegacyFlags(
  state: CellState,
  sender: Sender,
  { drained, queuePaused }: MergeHeader,
  events: CellEvent[],
): void {
  const pause = isNews(state, sender, queuePaused) ? queuePaused : null;
  if (supports(state.level, 'tables')) {
    events.push(...mergeTables(state, migratedTables(drained, pause)));
    return;
  }
  for (const node of drained) state.drained.add(node);
  if (pause === null) return;
  const command = { type: 'queuePause', now: 0, on: true, reason: pause.reason } as const;
  events.push(...queuePause(state, command).events);
}

/**
 * Whether a pause began after the partition started. This cell already has any older pause, and may
 * have lifted it since.
 */
function isNews(state: CellState, sender: Sender, pause: Pause | null): pause is Pause {
  return pause !== null && pause.at > (sender.partedAt || partedAt(state));
}

export function takeReleasedKeys(
  state: CellState,
  { requests, requestHorizon }: MergeHeader,
  events: CellEvent[],
): void {
  for (const request of requests) if (!request.isKept) endForgotten(state, request, events);
  const { keys = [], twins = [] } = Object.groupBy(requests, ({ key }) =>
    isDuplicateKey(state, key) ? 'twins' : 'keys',
  );
  rememberForeignKeys(state, keys, requestHorizon);
  // Keep only the markers of removed duplicates. A level-3 cell mistakes such a marker for a
  // request key, and may have continued the run.
  rememberDuplicates(
    state,
    twins.filter(({ isKept }) => !isKept),
  );
}

/**
 * Cancels the local copy of a run that the source cell has finished and removed, if that copy has
 * unfinished effectful modules. Those modules either ran in the source cell or are no longer
 * wanted.
 */
function endForgotten(state: CellState, request: ForeignRequest, events: CellEvent[]): void {
  const own = state.runs.get(numberOf(state, request) ?? 0);
  if (own === undefined || isRunFinal(own.phase)) return;
  const isTwin = isDuplicateKey(state, request.key);
  if (request.key !== (isTwin ? duplicateKey(own.requestKey, request) : own.requestKey)) return;
  if (own.modules.every((module) => isFinal(module.phase) || !specOf(module).effectful)) return;
  if (!isTwin) endNow(state, own, sentence('removedElsewhere'), events);
  else if (!isPreferred(state, own)) endNow(state, own, sentence('duplicateRemoved'), events);
}

/** Converts a live run if only its sender is below level 5. */
export function migrateImported(
  state: CellState,
  sender: Sender,
  run: Writable<RunRecord>,
  own: RunRecord | undefined,
): void {
  if (!supports(state.level, 'tables') || supports(sender.level, 'tables') || isRunFinal(run.phase))
    return;
  migrateRun(run);
  if (own !== undefined && !isNews(state, sender, run.paused)) run.pauses = null;
}

export function takeReleasedRun(
  state: CellState,
  sender: Sender,
  homes: readonly Origin[],
  run: RunRecord,
  events: CellEvent[],
): void {
  const isLegacy = !supports(state.level, 'tables');
  const known = knownAs(state, homes, run.requestKey);
  const own = state.runs.get(known ?? 0);
  migrateImported(state, sender, run, own);
  if (known === undefined && !isForgottenDuplicate(state, homes, run.requestKey))
    (isLegacy ? importLegacyRun : importLevel5Run)(state, freeOrigins(state, homes), run, events);
  if (own === undefined) return;
  const all = withOrigins(state, own.number, isLegacy ? homes : freeOrigins(state, homes));
  const pause = isNews(state, sender, run.paused) ? run.paused : null;
  if (isLegacy) mergeLegacyRun(state, all, own, run, pause, events);
  else mergeLevel5Run(state, all, own, run, events);
}
