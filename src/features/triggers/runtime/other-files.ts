/** Compares the files of a repeated run with the copies that its trigger has now. */
import { triggerRow, triggerValueOf } from '../../../core/cell/occasions/rows.ts';
import { decodeStoredRun } from '../../../core/cell/occasions/stored-run.ts';
import { filesOfParam } from '../../../core/cell/spec/files/files.ts';
import { isSourceParam } from '../../../core/cell/spec/files/source.ts';
import type { RunSpec } from '../../../core/cell/spec/types.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { isFired, triggerIdOf } from '../../../core/cell/state/trigger-runs.ts';
import { runToCompletion } from '../../../core/lib/slice.ts';
import { wholeBytes } from '../../../core/lib/patched-bytes.ts';

/** The stored run has this commit if each run fetches its source. */
const UNFETCHED_COMMIT = /^0+$/;

/** Whether a run is known to have other files, so that its success says nothing about its trigger. */
export function hasOtherFiles(state: CellState, run: RunRecord): boolean {
  const { trigger, occasion } = run.spec;
  if (trigger === undefined || isFired(run) || occasion?.build !== undefined) return false;
  const row = triggerRow(state, trigger.name, triggerIdOf(run));
  const value = row && triggerValueOf(row.versions[0]);
  if (value === undefined || value.on.repository !== undefined) return false;
  const stored = decodeStoredRun(value.spec);
  if (stored === undefined) return false;
  const spec = submittedSpec(state, run);
  // A bundle is named after its content, and the pipeline file is one of them.
  const hasOtherCode = Object.keys(spec.bundles).some(
    (name) => !Object.hasOwn(stored.bundles, name),
  );
  return hasOtherCode || Object.keys(spec.params).some((name) => isEdited(spec, stored, name));
}

/** The spec of a finished run lacks its small bundles, so the submission is read while it is kept. */
function submittedSpec({ hooks }: CellState, { source, spec }: RunRecord): RunSpec {
  if (source === null) return spec;
  return runToCompletion((slice) => hooks.decodeSubmit(wholeBytes(source), slice)) ?? spec;
}

/** Whether the trigger has copied the files of a source or a parameter, and the run's differ. */
function isEdited(spec: RunSpec, stored: RunSpec, param: string): boolean {
  const isCopied = isSourceParam(param)
    ? !UNFETCHED_COMMIT.test(stored.git?.commit ?? '')
    : Boolean(stored.paths?.[param]);
  const files = filesOfParam(spec.params, param);
  if (!isCopied || files === undefined || files.share !== undefined) return false;
  return files.cid !== filesOfParam(stored.params, param)?.cid;
}
