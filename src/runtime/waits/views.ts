/** Builds the API's views of waits and of their answers. */
import { findRun, isRejected, moduleName } from '../../core/cell/state/accessors.ts';
import type { CellState, ModuleRecord, RunRecord } from '../../core/cell/state/state.ts';
import { addressedBy, isAnswered } from '../../core/cell/answers/answers.ts';
import {
  isApproval,
  isOpen,
  openWaitsOf,
  timesOutAt,
  waitOf,
} from '../../core/cell/waits/status.ts';
import type { Answer, Wait, WaitKind } from '../../records/automation/wait.ts';
import type { RunSummary } from '../api/runs.ts';
import type { RecordedAnswer } from './api.ts';
import { plainValues } from '../../core/lib/values/output-values.ts';

const APPROVALS_SHOWN_MAX = 10;

/** Returns the field `approvals`, which a run has only while a module waits for approval. */
export function approvalsField(run: RunRecord): Pick<RunSummary, 'approvals'> {
  const approvals = openWaitsOf(run)
    .filter((module) => isApproval(module) && !isAnswered(module))
    .slice(0, APPROVALS_SHOWN_MAX)
    .map((module) => ({
      module: moduleName(module),
      message: waitOf(module)!.message,
      since: module.startedAt,
      expiresAt: Number.isFinite(timesOutAt(module)) ? timesOutAt(module) : 0,
      ...approversField(module),
    }));
  return approvals.length === 0 ? {} : { approvals };
}

/** Returns the field `approvers`, which only an approval that names them has. */
export function approversField(module: ModuleRecord): Pick<Wait, 'approvers'> {
  const { approvers } = waitOf(module)!;
  return approvers === undefined ? {} : { approvers };
}

/** Returns the field `waitsFor`, which a module has only while its wait is open. */
export function waitsForField(module: ModuleRecord): { readonly waitsFor?: WaitKind } {
  return isOpen(module) ? { waitsFor: waitOf(module)!.kind } : {};
}

/** Answers the `answer` query with the recorded answer, or null if there is none. */
export function recordedAnswer(
  state: CellState,
  target: Pick<Answer, 'verb' | 'name'> & { readonly run: string },
): RecordedAnswer | null {
  const run = findRun(state, target.run);
  const answered = run === undefined ? [] : addressedBy(run, target).filter(isAnswered);
  const [first] = answered;
  if (first === undefined) return null;
  const { answer: _answer, by = '', at = '', ...values } = plainValues(first.outcome!.values);
  return {
    answer: target.verb === 'signal' ? 'received' : isRejected(first) ? 'rejected' : 'approved',
    by: by as string,
    at: at as string,
    values: values as Record<string, string>,
    isKept: answered.every(({ phase }) => phase === 'waiting'),
  };
}
