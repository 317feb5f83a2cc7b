/** Plots the duration of each run against its start. A line joins the runs that succeeded. */
import { shortDuration } from '../../core/text/duration.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { nodeNow } from '../api/api.ts';
import { elapsedMs } from '../overview/run-facts.ts';
import { go } from '../route.ts';
import { when } from '../ui/format.ts';
import { statuses } from '../ui/icon.tsx';
import { trendOf } from './history-model.ts';

const HEIGHT = 120;

export function DurationChart({ runs }: { runs: readonly HistoryRunJson[] }) {
  const { points, from, to, topMs } = trendOf(runs);
  if (points.length === 0)
    return <p class="card-body muted">No run has succeeded or failed yet.</p>;
  const placed = points.map(({ run, x, y }) => ({ run, x: `${100 * x}%`, y: HEIGHT * (1 - y) }));
  const line = placed.filter(({ run }) => run.phase === 'succeeded');
  const [first, last] = [when(from, nodeNow()), when(to, nodeNow())];
  return (
    <div class="durations">
      <svg
        class="chart"
        height={HEIGHT}
        role="img"
        aria-label={`Durations from ${first} to ${last}`}
      >
        {[0, 0.5, 1].map((share) => (
          <g key={share} transform={`translate(0 ${HEIGHT * (1 - share)})`}>
            <line class="grid" x2="100%" />
            <text x="-10" y="4" text-anchor="end">
              {share === 0 ? '0' : shortDuration(share * topMs)}
            </text>
          </g>
        ))}
        <text y={HEIGHT + 20}>{first}</text>
        <text x="100%" y={HEIGHT + 20} text-anchor="end">
          {last}
        </text>
        {line.slice(1).map(({ run, x, y }, at) => (
          <line key={run.runId} class="curve ok" x1={line[at]!.x} y1={line[at]!.y} x2={x} y2={y} />
        ))}
        {placed.map(({ run, x, y }) => (
          <g key={run.runId} onClick={() => go(`/runs/${run.runId}`)}>
            <title>
              {`Run ${run.shortId}, ${when(run.submittedAt, nodeNow())}: ${statuses[run.phase][2]}, ${shortDuration(elapsedMs(run, 0))}`}
            </title>
            {run.phase === 'failed' ? (
              <rect
                class="point bad"
                x={x}
                y={y}
                width="9"
                height="9"
                rx="1.5"
                transform="translate(-4.5 -4.5)"
              />
            ) : (
              <circle class="point ok" cx={x} cy={y} r="3.5" />
            )}
          </g>
        ))}
      </svg>
    </div>
  );
}
