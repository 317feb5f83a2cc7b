/** The overview's list of runs in progress. */
import { grouped, groupedCount } from '../../core/text/count.ts';
import { roughDuration, shortDuration } from '../../core/text/duration.ts';
import type { QueueExplanationJson, WaitingGroupJson } from '../../http/views/queue.ts';
import type { RunSummaryJson } from '../../http/views/runs.ts';
import { now } from '../api/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { Bar, countsOf, Link } from '../ui/components.tsx';
import { when } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { Card, Empty } from '../ui/layout.tsx';
import { causeOf, elapsedMs, queueReason, waitNote } from './run-facts.ts';
import { RunLink, statusOf } from './run-link.tsx';
import { useWaits } from '../api/use-waits.ts';
import { finishedCount } from '../../core/lib/module-counts.ts';
import { userParamSummary } from '../../core/text/generated-runs.ts';

const SHOWN = 8;
/** Each estimate of the time left costs a request to the leader, so only this many runs get one. */
const ESTIMATED_MAX = 4;
const ESTIMATE_EVERY_MS = 3000;

export function InProgress({
  runs,
  count,
  waits,
}: {
  runs: readonly RunSummaryJson[];
  count: number;
  waits: QueueExplanationJson | undefined;
}) {
  // Runs that are working come first, so that a long queue does not hide them.
  const shown = runs
    .toSorted((a, b) => Math.sign(b.modules.claimed) - Math.sign(a.modules.claimed))
    .slice(0, SHOWN);
  const listed = runs.filter((run) => shown.includes(run));
  const reasons = useWaits(listed);
  const estimated = listed
    .filter(({ runId, modules }) => modules.claimed > 0 && !reasons.has(runId))
    .slice(0, ESTIMATED_MAX);
  return (
    <Card
      title="In progress"
      count={count || undefined}
      class="in-progress"
      actions={
        <Link to="/runs" class="link">
          All runs
        </Link>
      }
    >
      {runs.length === 0 ? (
        <Empty icon="runs" title="Nothing is running">
          Runs appear here as soon as they start.
        </Empty>
      ) : (
        <ul class="list active-runs" aria-label="In progress">
          {listed.map((run) => {
            const wait = reasons.get(run.runId);
            const progress = progressText(run, waitNote(wait), queueReason(run, waits));
            return (
              <li key={run.runId}>
                <StatusIcon state={statusOf(run, wait)} />
                <div>
                  <RunLink run={run} />
                  <span class="sub clip">
                    {[
                      run.git?.pullRequest ? `#${run.git.pullRequest.number}` : run.git?.branch,
                      userParamSummary(run),
                    ]
                      .filter(Boolean)
                      .join(' · ') ||
                      (run.startedBy && `Started by ${run.startedBy}`)}
                  </span>
                </div>
                <div class="progress">
                  <Bar counts={countsOf(run)} />
                  <span class="sub clip" title={progress}>
                    {progress}
                  </span>
                </div>
                <div class="num">
                  {estimated.includes(run) ? <Estimate run={run} /> : timeText(run, wait)}
                  <span class="sub">Submitted {when(run.submittedAt, now.value)}</span>
                </div>
              </li>
            );
          })}
        </ul>
      )}
      {count > SHOWN && (
        <p class="card-foot">{groupedCount(count - listed.length, 'more run')} in progress</p>
      )}
    </Card>
  );
}

function progressText(run: RunSummaryJson, note: string, reason: string): string {
  const { total, failed, claimed, ready } = run.modules;
  const [approval] = run.approvals ?? [];
  return [
    `${grouped(finishedCount(run.modules))} of ${grouped(total)} done`,
    failed > 0 && `${grouped(failed)} failed`,
    claimed > 0 && note === '' && `${grouped(claimed)} running`,
    approval ? `${approval.module} needs approval` : note || causeOf(run),
    ready > 0 && note === '' && `${grouped(ready)} queued${reason}`,
  ]
    .filter(Boolean)
    .join(' · ');
}

function timeText(run: RunSummaryJson, wait?: WaitingGroupJson): string {
  const since = run.approvals?.[0]?.since;
  if (since) return `Waiting ${roughDuration(now.value - Date.parse(since))}`;
  const status = statusOf(run, wait);
  return status === 'running' || status === 'executing'
    ? shortDuration(elapsedMs(run, now.value))
    : statuses[status][2];
}

function Estimate({ run }: { run: RunSummaryJson }) {
  const etaMs =
    useQuery('runs/{run}/progress', { run: run.runId }, { everyMs: ESTIMATE_EVERY_MS }).value
      ?.etaMs ?? 0;
  return <>{etaMs < 1000 ? timeText(run) : `~${roughDuration(etaMs)} left`}</>;
}
