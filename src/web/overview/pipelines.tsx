/** The recent history of pipelines, as one bar per run. */
import { groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { RunGroupJson } from '../../http/views/run-lists.ts';
import { now } from '../api/cluster.ts';
import { EXEC_NAME, figuresOf } from '../history/history-model.ts';
import { pipelinePath } from '../pages.ts';
import { follow } from '../route.ts';
import { Link, stateOfRun } from '../ui/components.tsx';
import { ago, percentText } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { elapsedMs } from './run-facts.ts';
import { useRunList } from './use-run-list.tsx';

const HEIGHT = 36;
/** Short runs get a bar of this height, so that they stay visible. */
const HEIGHT_MIN = 4;
const PIPELINES_MAX = 200;
const REFRESH_PAUSE_MS = 2000;

/** Loads the retained runs, grouped by pipeline. */
export function usePipelines(): ReturnType<typeof useRunList> {
  return useRunList({ group: 'name', limit: PIPELINES_MAX }, { pauseMs: REFRESH_PAUSE_MS });
}

export function Pipelines({ groups }: { groups: readonly RunGroupJson[] }) {
  return (
    <ul class="pipelines" aria-label="Pipelines">
      {groups.map((group) => (
        <li key={group.name} class="card card-body">
          <Link to={pipelinePath(group.name)} class="run-link">
            <b class="clip">{group.name}</b>
          </Link>
          <span class="sub">{summaryText(group)}</span>
          <Bars name={group.name} runs={group.runs.toReversed()} />
        </li>
      ))}
    </ul>
  );
}

function summaryText({ name, count, succeeded, failed, runs }: RunGroupJson): string {
  const total = groupedCount(count, 'run');
  if (name === EXEC_NAME) return total;
  const { medianMs } = figuresOf(runs);
  const parts = [total];
  if (failed > 0) parts.push(`${percentText(failed, succeeded + failed)} failed`);
  if (medianMs !== undefined) parts.push(`usually ${shortDuration(medianMs)}`);
  return parts.join(' · ');
}

function moveFocus(event: KeyboardEvent): void {
  const item = (event.target as HTMLElement).parentElement;
  const next = { ArrowLeft: item?.previousElementSibling, ArrowRight: item?.nextElementSibling }[
    event.key
  ];
  next?.querySelector('a')?.focus();
}

/** One bar per run, oldest first. Tab focuses the newest bar, and the arrow keys reach the others. */
function Bars({ name, runs }: { name: string; runs: RunGroupJson['runs'] }) {
  const longest = Math.max(1, ...runs.map((run) => elapsedMs(run, now.value)));
  return (
    <ol class="past-runs" aria-label={`Recent runs of ${name}`} onKeyDown={moveFocus}>
      {runs.map((run, index) => {
        // A failure stays visible here, even if it has been repaired.
        const state = stateOfRun(run.finishedAt === null ? run : { phase: run.phase });
        const [, tone, word] = statuses[state];
        const ms = elapsedMs(run, now.value);
        const height = Math.max(HEIGHT_MIN, (HEIGHT * ms) / longest);
        const text = `${run.shortId}: ${word}, ${shortDuration(ms)}, ${ago(run.submittedAt, now.value)}`;
        return (
          <li key={run.runId}>
            <a
              href={`/runs/${run.shortId}`}
              title={text}
              aria-label={text}
              tabIndex={index === runs.length - 1 ? 0 : -1}
              onClick={follow}
            >
              <svg class="history" width="100%" height={HEIGHT} aria-hidden="true">
                <rect
                  class={tone === 'warn' ? 'idle' : tone}
                  y={HEIGHT - height}
                  width="100%"
                  height={height}
                  rx="2"
                />
              </svg>
              <StatusIcon state={state} label="" />
            </a>
          </li>
        );
      })}
    </ol>
  );
}
