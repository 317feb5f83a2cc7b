/** Answers the queries `triggers`, `trigger`, `triggerToStart` and `olderJobs`. */
import { parseRunId } from '../../../core/cell/spec/run-id.ts';
import { findRun, liveRunsWith } from '../../../core/cell/state/accessors.ts';
import { isRunFinal, type CellState } from '../../../core/cell/state/state.ts';
import { isBackfilled } from '../../../core/cell/state/trigger-runs.ts';
import { occasionKey } from '../../../core/cell/spec/occasion-key.ts';
import type { Row } from '../../../core/cell/tables/table.ts';
import { decodeValue } from '../../../core/cell/tables/values.ts';
import { progressOf } from '../core/occasions/progress.ts';
import { triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import type { Occasion, OlderJobs, SkipReason } from '../../../records/automation/trigger.ts';
import type {
  TriggerOccasion,
  TriggerSummary,
  TriggerToStart,
  TriggerView,
} from '../../../runtime/api/triggers.ts';
import { repositoryView } from '../../repositories/runtime/views.ts';
import { problemView } from './problem-views.ts';
import { watchView } from './watch-queries.ts';
import { countOlderJobs } from '../core/waiting.ts';
import { hasOtherFiles } from './other-files.ts';
import {
  BACKLOG_BYTES_MAX,
  BACKLOG_JOBS_MAX,
  FAILED_JOBS_MAX,
  JOB_BACKLOG_MAX,
} from '../../../records/automation/trigger-limits.ts';
import { findRunOrJob } from '../../../core/cell/job-views/view.ts';
import { LIVE_RUNS_MAX } from '../../../core/cell/spec/limits.ts';
import { publicIdOf } from '../../../core/cell/state/lineage/lineage.ts';

/**
 * Says why an occasion started no run.
 * @param detail The ID of the unfinished run for `overlap`, the limit for `full`, or a message.
 */
export function skipMessage(reason: SkipReason | 'changed' | 'removed', detail: string): string {
  switch (reason) {
    case 'overlap':
      return `run ${parseRunId(detail).short} had not finished`;
    case 'late':
      return 'too late: only the last missed time fires, and only within the catch-up window';
    case 'paused':
      return 'the trigger was paused';
    case 'elsewhere':
      return 'left to the other side of a partition';
    case 'duplicate':
      return 'left to an equal trigger with the same name';
    case 'full':
      return fullMessage(detail);
    case 'refused':
      return `the run was refused: ${detail}`;
    case 'fetching':
      return `no run yet: ${detail}; if that node has stopped since, deliver it again`;
    case 'failed':
    case 'ignored':
      return detail;
    case 'changed':
      return 'the trigger was edited in the meantime';
    case 'removed':
      return 'the trigger was removed';
  }
}

function fullMessage(limit: string): string {
  if (limit === String(FAILED_JOBS_MAX))
    return 'the failed jobs of the task had filled its share; rerun or delete them, and try again';
  if (limit === String(BACKLOG_JOBS_MAX))
    return `the backlog had reached its limit of ${limit} waiting jobs or ${BACKLOG_BYTES_MAX / 2 ** 20} MiB of inputs; try again when some have finished`;
  return limit === String(JOB_BACKLOG_MAX)
    ? `the cluster had ${limit} unfinished runs; try again when some have finished`
    : `the trigger had reached its limit of ${limit} unfinished runs`;
}

export function listTriggers(state: CellState): TriggerSummary[] {
  const { rows } = state.tables.triggers;
  return [...rows.keys()]
    .sort()
    .flatMap((name) => rows.get(name)!.map((row) => summaryOf(state, name, row)));
}

/** Returns the triggers with a name, or else the one with this ID. */
function findRows(state: CellState, wanted: string): { name: string; row: Row }[] {
  const { rows } = state.tables.triggers;
  return (
    rows.get(wanted)?.map((row) => ({ name: wanted, row })) ??
    [...rows].flatMap(([name, all]) =>
      all.filter(({ id }) => id === wanted).map((row) => ({ name, row })),
    )
  );
}

export function findTriggers(state: CellState, wanted: string): TriggerView[] {
  return findRows(state, wanted).map(({ name, row }) => ({
    ...summaryOf(state, name, row),
    spec: decodeStoredRun(triggerValueOf(row.versions[0]).spec)!,
    history: progressOf(state, row.id).history.map((entry) => occasionView(state, row, entry)),
  }));
}

export function findTriggersToStart(state: CellState, wanted: string): TriggerToStart[] {
  return findRows(state, wanted).map(({ name, row }) => {
    const [version] = row.versions;
    const { waiting: _waiting, ...value } = triggerValueOf(version);
    return {
      ...value,
      name,
      id: row.id,
      version: version.id,
      sameName: othersNamed(state, name, row),
      spec: decodeStoredRun(value.spec)!,
    };
  });
}

export function findOlderJobs(state: CellState, id: string): OlderJobs[] {
  return findRows(state, id).map(({ row }) => countOlderJobs(state, row));
}

function othersNamed({ tables }: CellState, name: string, row: Row): string[] {
  return tables.triggers.rows.get(name)!.flatMap(({ id }) => (id === row.id ? [] : id));
}

function summaryOf(state: CellState, name: string, row: Row): TriggerSummary {
  const [version, ...conflicts] = row.versions;
  const { spec: _spec, waiting: _waiting, ...value } = triggerValueOf(version);
  const { firedUpTo, history, succeededAt } = progressOf(state, row.id);
  const pause = state.tables.triggerPauses.rows.get(row.id)?.[0];
  const view = (entry: Occasion | undefined): TriggerOccasion | null =>
    entry === undefined ? null : occasionView(state, row, entry);
  return {
    ...value,
    name,
    id: row.id,
    version: version.id,
    createdAt: row.at,
    paused: pause
      ? { ...decodeValue('triggerPauses', pause.versions[0].value)!, at: pause.at }
      : null,
    conflicts: conflicts.map((one) => ({ version: one.id, by: triggerValueOf(one).by })),
    sameName: othersNamed(state, name, row),
    firedUpTo,
    lastFired: view(history.find(({ outcome }) => outcome === 'fired')),
    last: view(history[0]),
    ...(succeededAt !== undefined && { succeededAt }),
    ...(value.on.schedule.length > 0 && pause === undefined && failingView(state, row, history)),
    ...liveRunsOf(state, row.id),
    ...(value.on.files && { watch: watchView(state, row.id, value.on.files) }),
    ...(value.on.repository && { repository: repositoryView(state, row) }),
    ...problemView(state, row.id),
  };
}

/** Beyond the limit of runs, the first stored job of each lane stands for the others. */
function liveRunsOf(
  state: CellState,
  id: string,
): Pick<TriggerSummary, 'liveRuns' | 'liveRunsCount'> {
  const { backlog } = state;
  const runs = liveRunsWith(state, `trigger ${id}`).filter((run) => !isBackfilled(run));
  const stored = [...backlog.lanesOf(id)].flatMap(({ jobs }) =>
    backlog.size <= LIVE_RUNS_MAX ? [...jobs.from()] : jobs.first!,
  );
  const numbers = [...runs, ...stored].map(({ number }) => number).sort((a, b) => a - b);
  return {
    liveRuns: numbers.map((number) => state.runs.get(number)?.runId ?? publicIdOf(state, number)),
    liveRunsCount: runs.length + backlog.countOf(id),
  };
}

/**
 * Counts the failures since the last success. A manual run or a rerun counts like a scheduled one,
 * but a success with other files than the trigger's does not.
 */
function failingView(
  state: CellState,
  row: Row,
  history: readonly Occasion[],
): Pick<TriggerSummary, 'failing'> {
  const failed: string[] = [];
  let otherFilesRunId: string | undefined;
  for (const entry of history) {
    const isOfSchedule = entry.kind === 'schedule' || entry.kind === 'manual';
    if (!isOfSchedule || entry.backfill === true) continue;
    const { run, result } = occasionView(state, row, entry);
    if (result === 'failed') failed.push(run);
    if (result !== 'succeeded') continue;
    const success = findRun(state, run);
    if (success === undefined || !hasOtherFiles(state, success)) break;
    if (failed.length === 0) otherFilesRunId ??= run;
  }
  if (failed.length === 0) return {};
  return {
    failing: {
      count: failed.length,
      runId: failed[0]!,
      ...(otherFilesRunId && { otherFilesRunId }),
    },
  };
}

function occasionView(state: CellState, row: Row, entry: Occasion): TriggerOccasion {
  const { kind, id, outcome, run, detail, ending } = entry;
  if (outcome !== 'fired') return { ...entry, message: skipMessage(outcome, run || detail) };
  // If two cells made duplicate runs, the request key points to the one that continued.
  const kept = state.requests.get(occasionKey(row.id, kind, id));
  const runId = kept?.runId ?? run;
  const found = findRunOrJob(state, runId);
  // A recorded result also says that a run was replaced, and covers its duplicates.
  const result =
    found === undefined || isRunFinal(found.phase) ? (ending?.result ?? found?.phase) : found.phase;
  return { ...entry, run: runId, message: '', ...(result && { result }) };
}
