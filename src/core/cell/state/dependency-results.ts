/** How what a module needs has ended, as expressions and functions see it: in GitHub's words. */
import { moduleName, specOf } from './accessors.ts';
import { isFault } from './conditions.ts';
import { producersOf } from './foreach.ts';
import { NEED_FAILURES_MAX } from '../spec/limits.ts';
import { shownError } from '../spec/sentences.ts';
import type { ModuleRecord, RunRecord } from './state.ts';

export const results = ['success', 'failure', 'skipped', 'cancelled'] as const;

export interface NeedEnd {
  /** As `continue-on-error` lets it look. */
  readonly result: (typeof results)[number];
  /** What really became of it. */
  readonly outcome: (typeof results)[number];
  /** What failed, in words: of a module with `foreach` each failed item, by its name. Only the first ones. */
  readonly failures: readonly string[];
}

export const plainSuccess: NeedEnd = { result: 'success', outcome: 'success', failures: [] };

/**
 * Surrounds a module's title in the entry of `NeedEnd.failures` that reports lost artifacts. The
 * leader sends the entry and workers of every version match it, so the wording must not change.
 */
export const LOST_FILES_TEXT = { prefix: 'the files of ', suffix: ' are lost' } as const;

export function needEnd(run: RunRecord, position: number): NeedEnd {
  const need = run.modules[position]!;
  if (need.phase === 'succeeded' || run.flow === null) return plainSuccess;
  const outcome =
    need.phase === 'skipped' || need.phase === 'cancelled' ? need.phase : ('failure' as const);
  const failed = producersOf(run, position).filter(({ phase }) => phase === 'failed');
  return {
    outcome,
    result: outcome === 'failure' && !isFault(need) ? 'success' : outcome,
    failures: (failed.length === 0 && outcome === 'failure' ? [need] : failed)
      .slice(0, NEED_FAILURES_MAX)
      .map(failureText),
  };
}

/** A worker has put the name of an item before its error; what the cluster found out itself lacks it. */
function failureText(module: ModuleRecord): string {
  const error = shownError(module.outcome?.error);
  if (error === null) return moduleName(module);
  const isNamed = module.item === -1 || error.code.startsWith('MODULE_');
  return isNamed ? error.message : `${moduleName(module)}: ${error.message}`;
}

/** Whether a module may begin though something that it needs did not succeed. */
export function mayLackNeeds(module: ModuleRecord): boolean {
  return (
    module.run.flow !== null &&
    specOf(module).needs.some((need) => module.run.modules[need]!.phase !== 'succeeded')
  );
}
