/**
 * The commands `upload` and `uploadFailed`, for runs whose files arrive while they run. See
 * src/io/blobs/upload/DESIGN.md.
 */
import { tables } from '../../../../records/tables.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { NAME_LENGTH_MAX } from '../../spec/limits.ts';
import { ok, rejected, type Applied } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { editRun, setOutcome } from '../../state/mutate.ts';
import { runsOfKey } from '../../state/requests/duplicates.ts';
import type { CellState } from '../../state/state.ts';
import { arrivalOf, uploadOf } from '../../state/requests/uploads.ts';
import { streamEvent } from '../streams/commands.ts';
import { newRow } from '../../tables/table.ts';
import { decodeValue, encodeValue } from '../../tables/values.ts';
import { endModule } from '../finish.ts';
import { maybeEndRun } from '../endings/end-run.ts';
import { ownFailure } from '../executions/outcome.ts';

/** A row without a run is kept for this long, because the first report precedes the submission. */
const UNSUBMITTED_KEPT_MS = 24 * 3_600_000;

export const uploadRules = { upload, uploadFailed };

/**
 * Replaces the row of a request with a newer report. This leaves no tombstone, because a row that a
 * merge brings back loses by its sequence number.
 */
function upload(
  state: CellState,
  { type: _type, now: _now, key, ...report }: CommandOf<'upload'>,
): Applied {
  const { sequence, windows } = report;
  const value = encodeValue('uploads', report);
  const isKey = key !== '' && key.length <= NAME_LENGTH_MAX && key.isWellFormed();
  if (!isKey || decodeValue('uploads', value) === undefined)
    return rejected('REQUEST_INVALID', 'the report of an upload is not valid');
  const { rows } = state.tables.uploads;
  const before = uploadOf(state, key);
  if (before !== undefined && before.sequence >= sequence) return { reply: ok, events: [] };
  state.sharedRevision = state.appliedIndex;
  if (before === undefined) {
    dropUnused(state);
    if (rows.size >= tables.uploads.keysMax)
      return rejected('LIMIT_EXCEEDED', 'too many runs upload their files while they run');
  }
  rows.set(key, [newRow(`${key} ${value}`, value, state.now)]);
  const streaming =
    windows === undefined ? [] : runsOfKey(state, key).filter(({ spec }) => spec.delivers);
  for (const run of streaming) editRun(state, run).streams = true;
  return { reply: ok, events: streaming.map((run) => streamEvent(state, run)) };
}

/** Ends an earlier attempt's upload, because its request key now has a run with all its files. */
export function supersedeUpload(state: CellState, key: string): void {
  const before = uploadOf(state, key);
  if (before === undefined || before.windows !== undefined) return;
  const sequence = Number.MAX_SAFE_INTEGER;
  upload(state, { ...before, type: 'upload', now: state.now, key, sequence, lists: [] });
}

function dropUnused(state: CellState): void {
  const { rows } = state.tables.uploads;
  for (const [key, all] of rows)
    if (all.every(({ at }) => at < state.now - UNSUBMITTED_KEPT_MS))
      if (runsOfKey(state, key).length === 0) rows.delete(key);
}

/** Fails modules whose files will not arrive. They are not retried, because that cannot help. */
function uploadFailed(
  state: CellState,
  { run: number, sequence, modules, message }: CommandOf<'uploadFailed'>,
): Applied {
  const run = state.runs.get(number);
  const events: CellEvent[] = [];
  // After a newer report, the leader decides again.
  if (
    run === undefined ||
    (uploadOf(state, run.requestKey)?.sequence ?? (run.streams ? 0 : -1)) !== sequence
  )
    return { reply: ok, events };
  for (const index of modules) {
    const module = run.modules[index];
    if (module?.phase !== 'ready') continue;
    // The items of a streaming run also need the client to receive their results.
    if (arrivalOf(state, module) === 'arrived' && !run.streams) continue;
    setOutcome(state, module, ownFailure('MODULE_INPUT', message.toWellFormed()), 0);
    endModule(state, module, 'failed', 'MODULE_INPUT', events);
    maybeEndRun(state, run, events);
  }
  return { reply: ok, events };
}
