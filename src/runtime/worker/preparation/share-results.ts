/** Renames the half-written results of an item on a share, and marks those that it will write. */
import type { Outcome } from '../../../core/cell/spec/types.ts';
import { run, type Flow } from '../../flow.ts';
import { editableItemOf } from '../editable-item.ts';
import { ItemResults } from '../item-results.ts';
import { isOwnFailure, SHARE_LOST } from '../share-guard.ts';
import {
  namedResultsOf,
  resultWarnings,
  stuckResultError,
  supersededError,
  withResultWarnings,
} from '../unfinished-results.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const shareResultsStep: PreparationStep = {
  applies: ({ execution, refs }) =>
    execution.spec.invocation?.shareResults !== undefined &&
    refs.some(({ share }) => share !== undefined),

  *prepare(execution, { tools: { context }, found, onCancel }): Flow<StepResult> {
    const marks = context.ports.shares?.marks;
    const item = editableItemOf(execution, found.shares?.uses ?? []);
    const named = marks && item && namedResultsOf(execution, item.share, marks);
    if (marks === undefined || named === undefined) return { execution };
    const results = new ItemResults(marks, named);
    const begun = yield* results.begin(onCancel);
    if (begun instanceof Error) return { error: { code: SHARE_LOST, message: begun.message } };
    const stuck = stuckResultError(begun);
    if (stuck !== undefined) return { error: stuck };
    found.results = results;
    const warnings = resultWarnings(begun, execution.isStillFirst?.() === true);
    // The outcome carries the warnings too, but is lost if this node is.
    for (const warning of warnings) context.note('warn', 'unfinished-result', warning);

    function* finish(outcome: Outcome): Flow<Outcome> {
      const code = outcome.error?.code;
      if (code !== undefined && !isOwnFailure(code)) {
        // A requeued item may already have started elsewhere, and the marks are then its own.
        if (code === 'MODULE_CANCELLED') run(results.end(false));
        return outcome;
      }
      const error = supersededError(yield* results.end(outcome.ok));
      const { files: _files, ...rest } = outcome;
      const judged = error ? { ...rest, ok: false, values: {}, error } : outcome;
      return withResultWarnings(judged, warnings);
    }
    return {
      execution,
      wrap: (next) => ({ ...next, done: (outcome) => run(finish(outcome), { done: next.done }) }),
    };
  },
};
