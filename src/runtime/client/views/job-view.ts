/** Builds the part of a run's summary that the job queue API shows. */
import { shownError } from '../../../core/cell/spec/sentences.ts';
import { isQueued } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import type { CellState, RunRecord } from '../../../core/cell/state/state.ts';
import { workerIdOf } from '../../../core/lib/worker-ids.ts';
import type { RunSummary } from '../../api.ts';

export function jobOf(state: CellState, { spec, modules }: RunRecord): Pick<RunSummary, 'job'> {
  if (spec.job === undefined) return {};
  const [only] = modules.length === 1 ? modules : [];
  const isAssigned =
    only !== undefined && only.nodeId !== '' && only.phase !== 'ready' && !isQueued(only);
  const failed = modules.find(({ phase }) => phase === 'failed');
  // A failure or loss is followed by a retry, unless it has ended the module.
  const retries = modules.reduce(
    (sum, { failures, losses, phase }) =>
      sum + Math.max(0, failures + losses - (phase === 'failed' ? 1 : 0)),
    0,
  );
  return {
    job: {
      ...spec.job,
      worker: isAssigned
        ? (workerIdOf(only.nodeId) ?? state.nodeNames.get(only.nodeId) ?? only.nodeId)
        : '',
      retries,
      error: shownError(failed?.outcome?.error)?.message ?? '',
    },
  };
}
