/** Applies the commands of a batch, each under a run number of its own. */
import { mutant } from '../../lib/mutants.ts';
import type { Applied, JobReply } from '../spec/reply.ts';
import type { CellEvent, Command } from '../spec/types.ts';
import type { CellState } from '../state/state.ts';
import { raiseShift, shiftOf } from '../state/lineage/run-numbers.ts';

/** A job uses its number even if it is refused, so that the leader knows the shift in advance. */
export function applyEach<Job extends Command>(
  state: CellState,
  jobs: readonly Job[],
  rule: (state: CellState, job: Job) => Applied,
): Applied {
  const first = shiftOf(state);
  const events: CellEvent[] = [];
  const replies = jobs.map((job, position): JobReply => {
    raiseShift(state, first + position);
    const isLost = position === 1 && mutant(state.hooks, 'job-of-batch-lost');
    const applied = rule(state, isLost ? jobs[0]! : job);
    events.push(...applied.events);
    return applied.reply as JobReply;
  });
  return { reply: { type: 'jobs', replies }, events };
}
