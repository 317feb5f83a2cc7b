/** Loads the reasons why runs wait. */
import { RUNS_ASKED_MAX, waitsByRun } from '../../core/text/waits.ts';
import type { WaitingGroupJson } from '../../http/views/queue.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { status } from './cluster.ts';
import { useQuery } from './use-query.ts';

const EVERY_MS = 3000;

type Waiting = Pick<RunSummaryJson, 'runId' | 'finishedAt'> & {
  readonly modules: Pick<RunSummaryJson['modules'], 'claimed'>;
};

/** Without a majority, a run waits even if the last known state has running modules. */
function mayWait({ finishedAt, modules }: Waiting): boolean {
  const code = status.value?.health.code;
  return (
    finishedAt === null && (modules.claimed === 0 || code === 'no-quorum' || code === 'cut-off')
  );
}

/** Returns the reason of each of these runs that waits, by the run's ID. */
export function useWaits(all: readonly Waiting[]): ReadonlyMap<string, WaitingGroupJson> {
  const runs = all
    .filter(mayWait)
    .slice(0, RUNS_ASKED_MAX)
    .map(({ runId }) => runId)
    .join(',');
  const { value } = useQuery('queue/runs', runs !== '' && { runs }, { everyMs: EVERY_MS });
  return waitsByRun(value?.waiting ?? []);
}
