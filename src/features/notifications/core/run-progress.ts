/** Applies the log command `runProgress`, which changes the commit status of an unfinished run. */
import type { CommandOf } from '../../../core/cell/spec/commands.ts';
import { ok, type Applied } from '../../../core/cell/spec/reply.ts';
import { clip } from '../../../core/cell/state/mutate.ts';
import { isRunFinal, type CellState } from '../../../core/cell/state/state.ts';
import { NOTIFICATION_TEXT_LENGTH_MAX } from '../../../records/limits.ts';
import { requestDigest, updateRuns, type RunStatus } from './statuses.ts';

/** Applying it again has no effect, and it never replaces a result. */
export function runProgress(state: CellState, command: CommandOf<'runProgress'>): Applied {
  const applied = { reply: ok, events: [] };
  const run = state.runs.get(command.run);
  const { trigger = '', build } = run?.spec.occasion ?? {};
  if (run === undefined || build === undefined || isRunFinal(run.phase)) return applied;
  const request = requestDigest(run);
  const reason = clip(command.reason.toWellFormed(), NOTIFICATION_TEXT_LENGTH_MAX);
  const updated = (status: RunStatus): RunStatus => {
    if (status.request !== request || status.state !== 'running') return status;
    if (!command.hasFailed) return { ...status, reason };
    return { ...status, runId: run.runId, shortId: run.shortId, state: 'failed', reason };
  };
  updateRuns(state, trigger, build, (runs) => runs.map(updated));
  return applied;
}
