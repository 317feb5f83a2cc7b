/** Loads the reasons why runs wait. */
import { RUNS_ASKED_MAX, waitsByRun } from '../../core/text/waits.ts';
import type { WaitingGroupJson } from '../../http/views/queue.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { useQuery } from './use-query.ts';

const EVERY_MS = 3000;

/** Returns the reason of each run that is unfinished and runs no module, by the run's ID. */
export function useWaits(
  idle: readonly Pick<RunSummaryJson, 'runId'>[],
): ReadonlyMap<string, WaitingGroupJson> {
  const runs = idle
    .slice(0, RUNS_ASKED_MAX)
    .map(({ runId }) => runId)
    .join(',');
  const { value } = useQuery('queue/runs', runs !== '' && { runs }, { everyMs: EVERY_MS });
  return waitsByRun(value?.waiting ?? []);
}
