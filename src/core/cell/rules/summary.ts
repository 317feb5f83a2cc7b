/** Reduces a finished run to the summary that the cell keeps. */
import { supports } from '../spec/level.ts';
import { storedLength, withoutTail } from '../state/files/execution-log.ts';
import { utf8Length } from '../../lib/json-text.ts';
import { forgetResult } from './reuse/cache.ts';
import { SUMMARY_TAILS_LENGTH_MAX, SUMMARY_VALUES_BYTES_MAX } from '../spec/limits.ts';
import { editModule, editRun } from '../state/mutate.ts';
import { listedBytes } from './executions/outcome.ts';
import { keptNames } from '../state/names/legacy-names.ts';
import { keptConditions, summarySpec } from '../spec/summary-spec.ts';
import { keepSource } from '../state/finished/stored-specs.ts';
import { type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import type { Outcome } from '../spec/types.ts';
import { withLists } from '../state/conditions.ts';
import { valueBytes } from '../../lib/values/output-values.ts';

export function valuesBytes(outcome: Outcome | null): number {
  if (outcome === null) return 0;
  let bytes = listedBytes(outcome);
  for (const [name, value] of Object.entries(outcome.values))
    bytes += utf8Length(name) + valueBytes(value);
  return bytes;
}

/**
 * Reduces a run that has just finished. The spec shrinks to names, dependencies and parameters.
 * Below level 6, output values and log tails are cut to a budget per run. Tails of failed
 * modules have priority, because they explain the failure.
 */
export function summarise(state: CellState, run: RunRecord): void {
  keepSource(state, run);
  const writable = editRun(state, run);
  const listed = supports(state.level, 'alignedValues') ? withLists(run, run.spec) : run;
  writable.spec = summarySpec(
    run.spec,
    supports(state.level, 'keptItemNames') ? keptNames(listed, state.level) : undefined,
    supports(state.level, 'keptConditions') ? keptConditions(run.spec) : undefined,
    supports(state.level, 'mergeFacts'),
  );
  writable.summary = true;
  state.sharedParts.share(writable);
  if (supports(state.level, 'packs')) return;
  if (run.valuesBytes > SUMMARY_VALUES_BYTES_MAX) {
    writable.valuesBytes = cutOutcomes(
      state,
      run.modules,
      SUMMARY_VALUES_BYTES_MAX,
      valuesBytes,
      (module, outcome) => {
        forgetResult(state, module);
        const { digests: _digests, names: _names, ...rest } = outcome;
        return { ...rest, values: {}, valuesCut: true };
      },
    );
  }
  if (run.tailsLength > SUMMARY_TAILS_LENGTH_MAX) {
    for (const module of run.modules) {
      if (module.executions.some((execution) => storedLength(execution) > 0))
        editModule(state, module).executions = module.executions.map(withoutTail);
    }
    const failedFirst = [
      ...run.modules.filter((m) => m.phase === 'failed'),
      ...run.modules.filter((m) => m.phase !== 'failed'),
    ];
    writable.tailsLength = cutOutcomes(
      state,
      failedFirst,
      SUMMARY_TAILS_LENGTH_MAX,
      storedLength,
      (_module, outcome) => withoutTail(outcome),
    );
  }
}

/**
 * Applies `cut` to each outcome that does not fit into the budget.
 * @returns The total size kept.
 */
function cutOutcomes(
  state: CellState,
  modules: readonly ModuleRecord[],
  budget: number,
  sizeOf: (outcome: Outcome | null) => number,
  cut: (module: ModuleRecord, outcome: Outcome) => Outcome,
): number {
  let kept = 0;
  for (const module of modules) {
    const size = sizeOf(module.outcome);
    if (size === 0) continue;
    if (kept + size <= budget) kept += size;
    else editModule(state, module).outcome = cut(module, module.outcome!);
  }
  return kept;
}
