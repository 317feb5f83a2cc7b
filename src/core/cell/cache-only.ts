/** Reduces a copy of the state to its result cache, for `--cache-dir`. */
import type { Cid } from '../lib/ids.ts';
import { apply } from './cell.ts';
import { forgetRun } from './rules/retention.ts';
import { forgetResult } from './rules/reuse/cache.ts';
import { summaryModule } from './spec/summary-spec.ts';
import type { RunSpec } from './spec/types.ts';
import { specOf } from './state/accessors.ts';
import { emptyAuditLog } from './state/audit.ts';
import { rootsOf } from './state/files/blob-refs.ts';
import { dropSource } from './state/finished/stored-specs.ts';
import { editModule, editRun } from './state/mutate.ts';
import { isRunFinal, type CellState, type ModuleRecord, type RunRecord } from './state/state.ts';
import { emptyTables } from './tables/snapshot.ts';

/**
 * The results of this many runs of each pipeline are kept. A result belongs to the run that used it
 * last, so only unused ones are dropped. Age would not do, because it counts only while a node runs.
 */
const RUNS_PER_PIPELINE_MAX = 5;

/**
 * Removes everything that a later run cannot reuse, including secrets, parameters, environment
 * variables and pending notifications. That also cleans the runs that an earlier version has saved.
 * @param usingSecrets The names of the newest run's modules that have secrets. A finished run no
 * longer knows them.
 * @returns The blobs of the remaining results. The value is true for a file list.
 */
export function keepOnlyCache(
  state: CellState,
  usingSecrets: readonly string[],
): Map<Cid, boolean> {
  cancelUnfinished(state);
  // Each private node has new versions of the secrets, so these results would never be reused.
  for (const module of state.runs.get(Math.max(...state.runs.keys()))?.modules ?? [])
    if (usingSecrets.includes(specOf(module).name)) forgetResult(state, module);
  for (const run of state.runs.values())
    for (const module of run.modules) if (!isCached(module)) forgetOutput(state, module);
  const finished = [...state.finished.values()];
  const kept = newestWithResults(finished);
  for (const run of finished) if (!kept.has(run)) forgetRun(state, run, true);
  for (const run of kept) forgetDefinition(state, run);
  // The names of modules and the keys of permits can contain the values of parameters.
  state.learned.clear();
  state.ending.clear();
  state.writes.clear();
  Object.assign(state.audit, emptyAuditLog());
  // The epochs say which results `--no-cache` has replaced.
  Object.assign(state.tables, { ...emptyTables(), epochs: state.tables.epochs });

  const blobs = new Map<Cid, boolean>();
  for (const run of state.runs.values())
    for (const { index } of run.modules.filter(isCached))
      for (const { cid, tree } of rootsOf(run, index))
        blobs.set(cid, tree || blobs.get(cid) === true);
  return blobs;
}

function isCached({ cacheKey }: ModuleRecord): boolean {
  return cacheKey !== '';
}

function cancelUnfinished(state: CellState): void {
  const unfinished = [...state.runs.values()].filter(({ phase }) => !isRunFinal(phase));
  const [now, reason] = [state.now, 'its node has stopped'];
  // The second cancel stops the clean-up that the first one starts.
  for (const { number: run } of [...unfinished, ...unfinished])
    apply(state, state.appliedIndex + 1, { type: 'cancel', now, run, reason });
}

/**
 * Drops whatever of a module may be derived from a secret. That includes the hashes of its artifacts
 * and logs, against which a guess could be checked.
 */
function forgetOutput(state: CellState, module: ModuleRecord): void {
  const writable = editModule(state, module);
  writable.executions = [];
  writable.checkpoint = null;
  if (module.outcome === null) return;
  const { ok, exitCode, startedAt, durationMs } = module.outcome;
  const error = module.outcome.error && { code: module.outcome.error.code, message: '' };
  writable.outcome = { ok, error, exitCode, startedAt, durationMs, values: {}, tail: '' };
}

/** Drops what a run was given, and the texts that may quote it. A result is found by its key alone. */
function forgetDefinition(state: CellState, run: RunRecord): void {
  dropSource(state, run);
  const writable = editRun(state, run);
  writable.source = null;
  writable.spec = bareSpec(run.spec);
  writable.reason = '';
  writable.images = [];
  // The log of a failed attempt is no part of a result.
  for (const module of run.modules)
    Object.assign(editModule(state, module), { note: '', executions: [] });
}

/** Lists the fields to keep, so that a new field of a spec is not saved by accident. */
function bareSpec({ name, modules, retention, keepsTypes }: RunSpec): RunSpec {
  return {
    name,
    params: {},
    env: {},
    bundles: {},
    // The matrix of a reusable pipeline puts its values into the names of modules.
    modules: modules.map(({ needs }, position) => summaryModule(`module-${position}`, needs)),
    ...(retention !== undefined && { retention }),
    ...(keepsTypes !== undefined && { keepsTypes }),
  };
}

/** @param finished The runs in the order in which they ended. */
function newestWithResults(finished: readonly RunRecord[]): Set<RunRecord> {
  const useful = finished.filter(({ modules }) => modules.some(isCached));
  const byPipeline = Map.groupBy(useful, ({ spec }) => spec.name);
  return new Set([...byPipeline.values()].flatMap((runs) => runs.slice(-RUNS_PER_PIPELINE_MAX)));
}
