/** The command `demote`, which turns the runs of postponed jobs back into records. */
import { mayDemote, postponedJobOf } from '../../backlog/postponed-job.ts';
import { newJob } from '../../backlog/sections.ts';
import type { CommandOf } from '../../spec/commands.ts';
import { ok, type Applied } from '../../spec/reply.ts';
import type { CellEvent } from '../../spec/types.ts';
import { Lane, type Template } from '../../state/backlog/lane.ts';
import { setOrigins } from '../../state/lineage/lineage.ts';
import { lastNumber } from '../../state/lineage/run-numbers.ts';
import { unindexRun } from '../../state/requests/duplicates.ts';
import { unindexLiveRun } from '../../state/scheduling/live-runs.ts';
import type { CellState, RunRecord } from '../../state/state.ts';
import { hasReserve } from './accept.ts';

/** Ignores the runs that have changed, because the leader may propose one twice or too late. */
export function demote(state: CellState, { runs }: CommandOf<'demote'>): Applied {
  const events: CellEvent[] = [];
  for (const number of runs) {
    const run = state.runs.get(number);
    if (run === undefined || !mayDemote(state, run) || !hasReserve(state.backlog)) continue;
    const { template, ...fields } = postponedJobOf(run, state.appliedIndex);
    const lane = laneFor(state, template, run.shared);
    if (lane === undefined) continue;
    const homes = state.lineage.origins.get(number);
    const extras = { ...fields.extras, ...(homes !== undefined && { homes }) };
    removeRun(state, run);
    state.backlog.add(newJob(number, lane, { ...fields, extras }), state.appliedIndex);
    events.push({ type: 'runDemoted', run: number, runId: run.runId, at: state.now });
  }
  return { reply: ok, events };
}

/** A new lane has the number of its entry, so a job that needs a second one waits for the next. */
function laneFor(state: CellState, template: Template, isShared: boolean): Lane | undefined {
  const { backlog } = state;
  const known = backlog.postponedLane(template, isShared);
  if (known !== undefined || backlog.lanes.has(lastNumber(state))) return known;
  return backlog.addLane(new Lane(lastNumber(state), template, isShared));
}

/** A record holds its own key and origins. */
function removeRun(state: CellState, run: RunRecord): void {
  const { number, requestKey } = run;
  state.runs.delete(number);
  unindexRun(state, run);
  unindexLiveRun(state, run);
  state.liveModules -= run.modules.length;
  setOrigins(state, number, []);
  if (state.requests.get(requestKey)?.run === number) state.requests.delete(requestKey);
}
