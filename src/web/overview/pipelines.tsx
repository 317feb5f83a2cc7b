/** The recent history of pipelines, as one bar per run. */
import { groupedCount } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { RunGroupJson } from '../../http/views/run-lists.ts';
import { now } from '../api/cluster.ts';
import { pipelinePath } from '../pages.ts';
import { follow } from '../route.ts';
import { Link, stateOfRun } from '../ui/components.tsx';
import { ago, percentText } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { elapsedMs } from './run-facts.ts';

const HEIGHT = 36;
/** Short runs get a bar of this height, so that they stay visible. */
const HEIGHT_MIN = 4;

export function Pipelines({ groups }: { groups: readonly RunGroupJson[] }) {
  return (
    <ul class="pipelines" aria-label="Pipelines">
      {groups.map(({ name, count, succeeded, failed, succeededMs, runs }) => (
        <li key={name} class="card card-body">
          <Link to={pipelinePath(name)} class="run-link">
            <b class="clip">{name}</b>
          </Link>
          <span class="sub">
            {groupedCount(count, 'run')}
            {failed > 0 && ` · ${percentText(failed, succeeded + failed)} failed`}
            {succeeded > 0 && ` · ${shortDuration(succeededMs / succeeded)} on average`}
          </span>
          <Bars name={name} runs={runs.toReversed()} />
        </li>
      ))}
    </ul>
  );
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
        const state = stateOfRun(run);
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
