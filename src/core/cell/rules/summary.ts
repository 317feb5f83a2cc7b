/** Reduces a finished run to the summary that the cell keeps. */
import { utf8Length } from '../../lib/json-text.ts';
import { editRun } from '../state/mutate.ts';
import { listedBytes } from './executions/outcome.ts';
import { keptNames } from '../../../upgrade/state/legacy-names.ts';
import { keptConditions, summaryModules, summarySpec } from '../spec/summary-spec.ts';
import { keepSource } from '../state/finished/stored-specs.ts';
import type { CellState, RunRecord } from '../state/state.ts';
import type { ModuleSpec, Outcome } from '../spec/types.ts';
import { withLists } from '../state/conditions.ts';
import { valueBytes } from '../../lib/values/output-values.ts';
import { withFailureMark } from './failed-jobs.ts';
import { perTemplate } from '../spec/templates.ts';

const summaries = perTemplate<readonly ModuleSpec[]>();

export function valuesBytes(outcome: Outcome | null): number {
  if (outcome === null) return 0;
  let bytes = listedBytes(outcome);
  for (const [name, value] of Object.entries(outcome.values))
    bytes += utf8Length(name) + valueBytes(value);
  return bytes;
}

/**
 * Reduces a run that has just finished. The spec shrinks to names, dependencies and parameters.
 */
export function summarise(state: CellState, run: RunRecord): void {
  const { spec } = run;
  const writable = editRun(state, run);
  const modules = summaries(spec.modules, () =>
    summaryModules(spec, keptNames(withLists(run, spec)), keptConditions(spec)),
  );
  writable.spec = withFailureMark(state, run, summarySpec(spec, modules));
  writable.summary = true;
  keepSource(state, run, spec);
  state.sharedParts.share(writable);
}
