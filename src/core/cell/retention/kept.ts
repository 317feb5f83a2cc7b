/**
 * The table `keptRuns`, which lists the runs that users keep until they release them. A release ends
 * only the keeps that it has seen, and a keep outranks a removal on another side of a partition. A
 * deletion then takes effect when the run is released.
 */
import { KEEP_REASON_LENGTH_MAX } from '../../../records/retention.ts';
import type { CommandOf } from '../spec/commands.ts';
import { KEPT_BYTES_MAX, KEPT_MODULES_MAX, KEPT_RUNS_MAX } from '../spec/limits.ts';
import { ok, rejected, type Applied } from '../spec/reply.ts';
import { runIdOf } from '../spec/run-id.ts';
import { originsOf } from '../state/lineage/lineage.ts';
import { clip } from '../state/mutate.ts';
import { isRunFinal, type CellState, type RunRecord } from '../state/state.ts';
import { findTombstone } from '../state/lineage/tombstones.ts';
import { createRow, deleteRows } from '../tables/table.ts';
import { decodeValue, encodeValue } from '../tables/values.ts';
import { loadOf } from './load.ts';
import type { Origin } from '../state/lineage/lineage-state.ts';

export interface Keep {
  readonly reason: string;
  /** When the run was first kept, in wall-clock ms. */
  readonly at: number;
}

/** After a split, two cells may give one ID to different runs. The request key tells them apart. */
function keyOf(runId: string, { requestKey }: RunRecord): string {
  return `${runId} ${requestKey}`;
}

/**
 * Returns the keys of the rows about a run.
 * @param origins Needed for a record that is not in the state.
 */
function keysOf(
  state: CellState,
  run: RunRecord,
  origins = originsOf(state, run.number),
): string[] {
  const ids = origins.map(({ cell, number }) => runIdOf(cell, number));
  return ids.map((id) => keyOf(id, run)).filter((key) => state.tables.keptRuns.rows.has(key));
}

export function isKept(state: CellState, run: RunRecord, origins?: readonly Origin[]): boolean {
  return state.tables.keptRuns.rows.size > 0 && keysOf(state, run, origins).length > 0;
}

export function keepOf(state: CellState, run: RunRecord): Keep | undefined {
  if (!isKept(state, run)) return undefined;
  const { at, versions } = state.tables.keptRuns.rows.get(keysOf(state, run)[0]!)![0]!;
  return { ...decodeValue('keptRuns', versions[0].value)!, at };
}

/** Whether a user has deleted the run in another cell, so that only a keep has saved it. */
export function isDeletedElsewhere(state: CellState, run: RunRecord): boolean {
  return findTombstone(state, run.requestKey, originsOf(state, run.number))?.cause === 'deleted';
}

export function keptRuns(state: CellState): RunRecord[] {
  return [...state.runs.values()].filter((run) => isKept(state, run));
}

/** Keeps or releases a run. */
export function keep(state: CellState, command: CommandOf<'keep'>): Applied {
  const { run: number, on, reason, write = `${state.cellId} ${state.appliedIndex}` } = command;
  const run = state.runs.get(number);
  if (run === undefined) return rejected('RUN_NOT_FOUND', `run ${number} does not exist`);
  const table = state.tables.keptRuns;
  const before = keepOf(state, run);
  if (on) {
    const refusal = before === undefined ? refusalToKeep(state, run) : undefined;
    if (refusal !== undefined) return refusal;
    const value = { reason: clip(reason, KEEP_REASON_LENGTH_MAX) || (before?.reason ?? '') };
    const key = keysOf(state, run)[0] ?? keyOf(run.runId, run);
    createRow(table, key, write, encodeValue('keptRuns', value), before?.at ?? state.now);
  } else for (const key of keysOf(state, run)) deleteRows(table, key);
  state.sharedRevision = state.appliedIndex;
  return { reply: ok, events: [] };
}

function refusalToKeep(state: CellState, run: RunRecord): Applied | undefined {
  if (!isRunFinal(run.phase))
    return rejected(
      'RUN_LIVE',
      `run ${run.shortId} has not finished yet; only finished runs can be kept`,
    );
  const { runs, modules, bytes } = loadOf([...keptRuns(state), run]);
  const excess =
    runs > KEPT_RUNS_MAX
      ? `${KEPT_RUNS_MAX} runs`
      : modules > KEPT_MODULES_MAX
        ? `${KEPT_MODULES_MAX} modules`
        : bytes > KEPT_BYTES_MAX
          ? `${KEPT_BYTES_MAX} bytes of output values and log tails`
          : undefined;
  if (excess === undefined) return undefined;
  return rejected(
    'LIMIT_EXCEEDED',
    `run ${run.shortId} cannot be kept, because at most ${excess} can be; list the kept runs with \`skein runs kept\`, and release some`,
  );
}
