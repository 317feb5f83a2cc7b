/**
 * Tells an outdated decision or lookup from one that a leader made for another reading of the same
 * results. A stored entry may hash values with byte order marks that the log has dropped.
 * Discarding such a decision would repeat the modules that followed it.
 */
import { findRun, specOf } from './accessors.ts';
import { phaseOrdinal, type CellState, type ModuleRecord } from './state.ts';

/**
 * Whether a module has only ever had one set of inputs. Only three things can change the result of
 * a dependency that has ended: a rebuild, the late values of a cancelled execution, and a merge.
 */
export function hasSettledInputs({ lineage }: CellState, { run }: ModuleRecord): boolean {
  // Every merge and every takeover shifts the event sequence.
  const hasOneHistory = lineage.eventShift === 0;
  return hasOneHistory && run.remade === 0 && run.counts[phaseOrdinal.cancelled] === 0;
}

/** Whether the same holds for all of `basisOf`, which includes secrets and the resumed run. */
export function hasSettledBasis(state: CellState, module: ModuleRecord): boolean {
  const { spec, submittedAt } = module.run;
  const isSecretSettled = (name: string): boolean => {
    const row = state.tables.secrets.rows.get(name)?.[0];
    return row !== undefined && row.at < submittedAt && row.versions[0].count === 1;
  };
  const resumed = spec.resumes && findRun(state, spec.resumes.run);
  const isResumedSettled =
    spec.resumes === undefined || (resumed?.summary === true && resumed.finishedAt < submittedAt);
  return (
    hasSettledInputs(state, module) &&
    isResumedSettled &&
    (specOf(module).secrets ?? []).every(isSecretSettled)
  );
}
