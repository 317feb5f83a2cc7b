/**
 * The results of a module's dependencies as expressions and functions see them, in the terms of
 * GitHub Actions.
 */
import { moduleName, specOf } from './accessors.ts';
import { isFault, FAILURE } from './conditions.ts';
import { producersOf } from './foreach.ts';
import { NEED_FAILURES_MAX } from '../spec/limits.ts';
import { shownError } from '../spec/sentences.ts';
import type { ModuleRecord, RunRecord } from './state.ts';
import { rowNeeds } from '../spec/lists/rows.ts';
import { faultsBeforeStage } from './lists/earlier-faults.ts';

export const results = ['success', 'failure', 'skipped', 'cancelled'] as const;

export interface NeedEnd {
  /** The result after applying `continue-on-error`. */
  readonly result: (typeof results)[number];
  /** The actual result, before applying `continue-on-error`. */
  readonly outcome: (typeof results)[number];
  /**
   * The error messages of the first failures. A `foreach` module has one for each failed item, with
   * the item's name.
   */
  readonly failures: readonly string[];
}

export const succeededNeed: NeedEnd = { result: 'success', outcome: 'success', failures: [] };

/**
 * The text before and after a module's title in the `NeedEnd.failures` entry for lost artifacts.
 * Workers of every version match this text, so the wording must not change.
 */
export const LOST_FILES_TEXT = { prefix: 'the files of ', suffix: ' are lost' } as const;

/** Returns the entries for lost artifacts. The execution that gets these results lacks them. */
export function lostFilesIn(ends: readonly NeedEnd[]): string[] {
  const { prefix, suffix } = LOST_FILES_TEXT;
  return ends.flatMap(({ failures }) =>
    failures.filter((text) => text.startsWith(prefix) && text.endsWith(suffix)),
  );
}

export function needEnd(run: RunRecord, position: number): NeedEnd {
  const need = run.modules[position]!;
  if (run.flow === null) return succeededNeed;
  const end = ownEnd(need);
  const isStage = specOf(need).independentRows !== undefined;
  if (!isStage || run.flow.statuses[position] !== FAILURE) return end;
  if (need.phase === 'skipped' || need.phase === 'cancelled') return end;
  // A stage must not pass for complete after a failed row, even if it has no fault of its own.
  const earlier = faultsBeforeStage(need).slice(0, NEED_FAILURES_MAX).map(failureText);
  const failures = [...earlier, ...end.failures].slice(0, NEED_FAILURES_MAX);
  return { result: 'failure', outcome: 'failure', failures };
}

function ownEnd(need: ModuleRecord): NeedEnd {
  if (need.phase === 'succeeded') return succeededNeed;
  const outcome =
    need.phase === 'skipped' || need.phase === 'cancelled' ? need.phase : ('failure' as const);
  const failed = producersOf(need.run, need.index).filter(({ phase }) => phase === 'failed');
  return {
    outcome,
    result: outcome === 'failure' && !isFault(need) ? 'success' : outcome,
    failures: (failed.length === 0 && outcome === 'failure' ? [need] : failed)
      .slice(0, NEED_FAILURES_MAX)
      .map(failureText),
  };
}

/** Returns the result that some items of a dependency have together. */
export function endOfItems(items: readonly ModuleRecord[]): NeedEnd {
  const failed = items.filter(({ phase }) => phase === 'failed');
  if (failed.length > 0)
    return {
      outcome: 'failure',
      result: failed.some(isFault) ? 'failure' : 'success',
      failures: failed.slice(0, NEED_FAILURES_MAX).map(failureText),
    };
  const isCancelled = items.some(({ phase }) => phase === 'cancelled');
  return isCancelled ? { result: 'cancelled', outcome: 'cancelled', failures: [] } : succeededNeed;
}

/**
 * Returns the error message of a failed module. Workers prefix an item's errors with its name; for
 * errors that the cluster raised, the name is added here.
 */
function failureText(module: ModuleRecord): string {
  const error = shownError(module.outcome?.error);
  if (error === null) return moduleName(module);
  const isNamed = module.item === -1 || error.code.startsWith('MODULE_');
  return isNamed ? error.message : `${moduleName(module)}: ${error.message}`;
}

/** Whether a dependency was cancelled before it or any of its items was assigned to a node. */
export function neverStarted(run: RunRecord, position: number): boolean {
  return (
    run.modules[position]!.phase === 'cancelled' &&
    producersOf(run, position).every(({ fence, outcome }) => fence === 0 && outcome === null)
  );
}

/** Whether a module may start even though one of its dependencies did not succeed. */
export function mayLackNeeds(module: ModuleRecord): boolean {
  return (
    module.run.flow !== null &&
    // A module over a table succeeds even if some of its rows are skipped.
    (rowNeeds(module.run.spec, module.template).length > 0 ||
      specOf(module).needs.some((need) => {
        const record = module.run.modules[need]!;
        return record.phase !== 'succeeded' || specOf(record).independentRows !== undefined;
      }))
  );
}
