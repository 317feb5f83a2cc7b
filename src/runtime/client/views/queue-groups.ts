/** Groups the ready modules of all runs by the reason they are waiting. */
import { countOf, isRunFinal, type CellState } from '../../../core/cell/state/state.ts';
import { jobSamples } from '../../../core/cell/job-views/samples.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Slice } from '../../../core/lib/slice.ts';
import type { Explainer, Reason } from '../../../core/plan/explain/explain.ts';
import type { QueueExplanation, QueueGroup } from '../../api.ts';
import {
  NAMES_LISTED_MAX,
  REASONS_SHOWN_MAX,
  RUNS_EXPLAINED_MAX,
  RUNS_OF_REASON_MAX,
} from '../../limits.ts';
import { commandField } from '../../../core/cell/state/names/exec-names.ts';

type Group = { -readonly [K in keyof QueueGroup]: QueueGroup[K] } & {
  readonly runs: QueueGroup['runs'][number][];
};

function isStuck(reasons: readonly Reason[]): boolean {
  return reasons.some(({ code }) => code === 'unfit' || code === 'no-nodes');
}

/**
 * Explains the queue, starting with the oldest runs because they have waited longest. Stored jobs
 * are only counted.
 * @param wall The time by the wall clock, in ms since 1970.
 */
export function* queueExplanation(
  state: CellState,
  explainer: Explainer,
  wall: number,
  slice: Slice,
): Generator<undefined, QueueExplanation> {
  const waiting = [...state.runs.values()].filter(
    (run) => !isRunFinal(run.phase) && countOf(run, 'ready') > 0,
  );
  const stored = jobSamples(state, { now: explainer.now, wall }).filter(
    ({ run }) => countOf(run, 'ready') > 0,
  );
  const explained = waiting.slice(0, RUNS_EXPLAINED_MAX);
  const groups = new Map<string, Group>();
  for (const run of explained) {
    for (const { summary, count, modules, titles, reasons } of yield* explainer.run(run, slice)) {
      const group = getOrCreate(groups, summary, () => ({
        summary,
        stuck: isStuck(reasons),
        reasons,
        count: 0,
        runsCount: 0,
        runs: [],
      }));
      group.count += count;
      group.runsCount += 1;
      if (group.runs.length < RUNS_OF_REASON_MAX)
        group.runs.push({
          runId: run.runId,
          shortId: run.shortId,
          name: run.spec.name,
          ...commandField(run.spec),
          count,
          modules: modules.slice(0, NAMES_LISTED_MAX),
          ...(titles === undefined ? {} : { titles: titles.slice(0, NAMES_LISTED_MAX) }),
        });
    }
  }
  return {
    runs: stored.reduce((sum, { count }) => sum + count, waiting.length),
    explainedRuns: explained.length,
    groups: [...groups.values()].sort((a, b) => b.count - a.count).slice(0, REASONS_SHOWN_MAX),
  };
}
