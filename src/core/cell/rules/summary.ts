/** Reduces a finished run to the summary that the cell keeps. */
import { storedLength, withoutTail } from '../state/execution-log.ts';
import { jsonText, utf8Length } from '../../lib/json-text.ts';
import { forgetResult } from './cache.ts';
import { SUMMARY_TAILS_LENGTH_MAX, SUMMARY_VALUES_BYTES_MAX } from '../spec/limits.ts';
import { editModule, editRun } from '../state/mutate.ts';
import { listedBytes } from './outcome.ts';
import { keptNames } from '../state/names/legacy-names.ts';
import { keptConditions, summarySpec } from '../spec/summary-spec.ts';
import { keepSource } from '../state/stored-specs.ts';
import { type CellState, type ModuleRecord, type RunRecord } from '../state/state.ts';
import type { Outcome } from '../spec/types.ts';
import { ALIGNED_VALUES_LEVEL } from '../state/failed-values/rule.ts';
import { withLists } from '../state/conditions.ts';
import { MERGE_FACTS_LEVEL, PACKS_LEVEL } from '../spec/level.ts';

export function valuesBytes(outcome: Outcome | null): number {
  if (outcome === null) return 0;
  let bytes = listedBytes(outcome);
  for (const [name, value] of Object.entries(outcome.values))
    bytes += utf8Length(name) + utf8Length(jsonText(value));
  return bytes;
}

/**
 * Reduces a run that has just finished. The spec shrinks to names, dependencies and parameters.
 * Below `PACKS_LEVEL`, output values and log tails are cut to a budget per run. Tails of failed
 * modules have priority, because they explain the failure.
 */
export function summarise(state: CellState, run: RunRecord): void {
  keepSource(state, run);
  const writable = editRun(state, run);
  const listed = state.level < ALIGNED_VALUES_LEVEL ? run : withLists(run, run.spec);
  writable.spec = summarySpec(
    run.spec,
    state.level < 2 ? undefined : keptNames(listed, state.level),
    state.level < 3 ? undefined : keptConditions(run.spec),
    state.level >= MERGE_FACTS_LEVEL,
  );
  writable.summary = true;
  if (state.level >= PACKS_LEVEL) return;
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
