/** Narrows the files of a publisher to those that its share lacks, and reports what it wrote. */
import type { Outcome } from '../../../core/cell/spec/types.ts';
import { ROUND_OUTPUT } from '../../../core/cell/streams/round-report.ts';
import { plainValues } from '../../../core/lib/values/output-values.ts';
import { tryOr } from '../../../errors.ts';
import {
  LEFTOVERS_OUTPUT,
  SHARE_FULL_OUTPUT,
  type Execution,
  type LeftoverReport,
} from '../../../ports/executor.ts';
import type { Flow } from '../../flow.ts';
import type { ClaimFiles } from '../claim-files.ts';
import { publicationNote } from '../publication-note.ts';
import type { PlannedRound } from '../publication-round.ts';
import { withPublication } from '../publication.ts';
import { withRemarks } from './remarks.ts';
import type { PreparationStep, StepResult } from './step.ts';

export const publishStep: PreparationStep = {
  applies: ({ execution }) => execution.spec.publishes !== undefined,

  *prepare(execution, { claim: { given }, tools, found, onCancel }): Flow<StepResult> {
    const plan = yield* withPublication(tools.context, execution, given, found.lists, onCancel);
    if ('code' in plan) return { error: plan };
    const { execution: planned, round } = plan;
    // A use without files makes the guard requeue the module if the share is lost.
    const share = planned.publication!.destination;
    found.shares = { roots: [], uses: [{ share, files: [], isWhole: false, isItem: false }] };
    found.lists = planned.inputs.map(({ files }) => ({ files, folders: [] }));
    return {
      execution: planned,
      wrap: (next) => ({
        ...next,
        done: (outcome) =>
          next.done(
            round
              ? withRoundReport(outcome, planned, given, round)
              : withNote(outcome, planned, given),
          ),
      }),
    };
  },
};

/** Turns the report of the publishing process into the module's note. */
export function withNote(
  outcome: Outcome,
  { publication, spec, needEnds }: Execution,
  { run }: ClaimFiles,
  writtenEarlier = 0,
): Outcome {
  const { [LEFTOVERS_OUTPUT]: text, ...values } = plainValues(outcome.values);
  const report =
    typeof text === 'string'
      ? tryOr(() => JSON.parse(text) as LeftoverReport, undefined)
      : undefined;
  const { name, independentRows } = run!.modules[spec.needs[0]!]!;
  const isComplete = (needEnds?.[name]?.outcome ?? 'success') === 'success';
  // The cell names the independent rows that are missing.
  const isSaidElsewhere = independentRows !== undefined && (report?.remaining ?? 0) === 0;
  const incomplete = isComplete || isSaidElsewhere ? undefined : name;
  const note = publicationNote(publication!, report, incomplete, writtenEarlier);
  return withRemarks({ ...outcome, values }, [note]);
}

/** Adds the report of a round. The note of the last one counts the files of all rounds. */
function withRoundReport(
  outcome: Outcome,
  execution: Execution,
  given: ClaimFiles,
  { report, writtenEarlier }: PlannedRound,
): Outcome {
  if (!outcome.ok) return outcome;
  const isShareFull = SHARE_FULL_OUTPUT in outcome.values;
  const noted = withNote(outcome, execution, given, writtenEarlier);
  const reported = isShareFull ? { ...report, published: [], isShareFull } : report;
  return { ...noted, values: { [ROUND_OUTPUT]: reported } };
}
