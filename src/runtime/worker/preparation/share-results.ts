/** Renames the half-written results of an item on a share, and marks those that it will write. */
import type { Outcome } from '../../../core/cell/spec/types.ts';
import type { BegunResult, ResultPath } from '../../../ports/shares.ts';
import { sharePathText } from '../../../core/cell/spec/shares/share-path.ts';
import { withDoubtfulFiles } from '../../blobs/full-disk.ts';
import { wait, type Flow } from '../../flow.ts';
import { editableItemOf } from '../editable-item.ts';
import { isOwnFailure, SHARE_LOST } from '../share-guard.ts';
import {
  namedResultsOf,
  resultsAfter,
  resultWarnings,
  stuckResultError,
  supersededError,
  withResultWarnings,
} from '../unfinished-results.ts';
import type { PreparationStep, StepResult } from './step.ts';

/** A test write would be a large part of the work of a shorter item. */
const TESTED_MS_MIN = 500;

export const shareResultsStep: PreparationStep = {
  applies: ({ execution, refs }) =>
    execution.spec.invocation?.shareResults !== undefined &&
    refs.some(({ share }) => share !== undefined),

  *prepare(execution, { tools: { context, shares }, found, onCancel, hold }): Flow<StepResult> {
    const marks = context.ports.shares?.marks;
    const item = editableItemOf(execution, found.shares?.uses ?? []);
    const named = marks && item && namedResultsOf(execution, item.share, marks);
    if (marks === undefined || item === undefined || named === undefined) return { execution };
    const { writer } = named;
    const begin = (paths: readonly ResultPath[]): Flow<readonly BegunResult[] | Error> =>
      wait((done) => onCancel(marks.begin(paths, writer, done)));
    // The markers decide about the results, which may be on other shares.
    const markers = named.markers.length === 0 ? [] : yield* begin(named.markers);
    if (markers instanceof Error) return { error: { code: SHARE_LOST, message: markers.message } };
    const results = named.results.length === 0 ? [] : yield* begin(resultsAfter(markers, named));
    if (results instanceof Error) return { error: { code: SHARE_LOST, message: results.message } };
    const begun = [...markers, ...results];
    const stuck = stuckResultError(begun);
    if (stuck !== undefined) return { error: stuck };
    const warnings = resultWarnings(begun, execution.isStillFirst?.() === true);
    // The outcome carries the warnings too, but is lost if this node is.
    for (const warning of warnings) context.note('warn', 'unfinished-result', warning);

    const names = named.results.map(({ name }) => name);
    const fullShares = shares.space.watch(names);
    hold(() => fullShares());
    // `ShareGuard` warns of the shares that have the inputs.
    const isUnguarded = (name: string): boolean =>
      found.shares!.uses.every(({ share }) => share.name !== name);

    const finish = (outcome: Outcome, done: (outcome: Outcome) => void): void => {
      const code = outcome.error?.code;
      if (code !== undefined && !isOwnFailure(code)) {
        // A requeued item may already have started elsewhere, and the marks are then its own.
        if (code === 'MODULE_CANCELLED') marks.end(begun, writer, false, () => undefined);
        return done(outcome);
      }
      const full = outcome.ok ? fullShares({ share: names[0], replacedBytes: 0 }) : [];
      // A result that may be cut off keeps its mark, so that no later execution takes it for finished.
      const isWhole = full.length === 0 && execution.hasMetFullDisk?.(outcome) !== true;
      const other = full.find(isUnguarded);
      const warned =
        other === undefined
          ? outcome
          : withDoubtfulFiles(
              outcome,
              `share ${other} was full during the work on ${sharePathText(item.share)}`,
            );
      marks.end(begun, writer, outcome.ok && isWhole, (ended) => {
        const error = ended instanceof Error ? undefined : supersededError(ended);
        const { files: _files, ...rest } = outcome;
        done(
          withResultWarnings(error ? { ...rest, ok: false, values: {}, error } : warned, warnings),
        );
      });
    };
    const startedAt = context.now();
    const measure = ({ ok }: Outcome, done: () => void): void => {
      const isLong = context.now() - startedAt >= TESTED_MS_MIN;
      shares.space.measure(ok ? names : [], done, isLong ? named.results[0] : undefined);
    };
    return {
      execution,
      wrap: (next) => ({
        ...next,
        done: (outcome) => measure(outcome, () => finish(outcome, next.done)),
      }),
    };
  },
};
