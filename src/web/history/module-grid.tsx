/** A grid with one row per module and one column per run, below a bar for each run's duration. */
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { grouped } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import type { HistoryRunJson } from '../../features/history/http/views.ts';
import { nodeNow } from '../api/api.ts';
import { elapsedMs } from '../overview/run-facts.ts';
import { follow } from '../route.ts';
import { stateOf } from '../run/run-model.ts';
import { stateOfRun } from '../ui/components.tsx';
import { when } from '../ui/format.ts';
import { statuses, StatusIcon } from '../ui/icon.tsx';
import { gridOf, type ModuleResult } from './history-model.ts';

const BAR_HEIGHT = 56;
/** Short runs get a bar of this height, so that they stay visible. */
const BAR_HEIGHT_MIN = 3;
/** The time of a run is shown above every column at this distance from the newest. */
const LABEL_EVERY = 8;
const legend = ['done', 'failed', 'running', 'waiting', 'skipped', 'cancelled'] as const;

/** @param runs Newest first. */
export function ModuleGrid({ runs: newestFirst }: { runs: readonly HistoryRunJson[] }) {
  const runs = useMemo(() => newestFirst.toReversed(), [newestFirst]);
  const { rows, isPartial } = useMemo(() => gridOf(runs), [runs]);
  const longestMs = Math.max(1, ...runs.map((run) => elapsedMs(run, nodeNow())));
  const frame = useRef<HTMLDivElement>(null);
  // A narrow page starts at the newest run.
  useLayoutEffect(() => frame.current!.scrollTo(frame.current!.scrollWidth, 0), []);
  return (
    <>
      <div class="scroll module-grid" ref={frame}>
        <table aria-label="Modules by run" onKeyDown={moveFocus}>
          <thead>
            <tr>
              <th scope="col" class="muted">
                Up to {shortDuration(longestMs)}
              </th>
              {runs.map((run, at) => (
                <RunHead
                  key={run.runId}
                  run={run}
                  age={runs.length - 1 - at}
                  isEdge={at < LABEL_EVERY / 2}
                  longestMs={longestMs}
                />
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ name, cells }) => (
              <tr key={name}>
                <th scope="row" title={name}>
                  <bdi class="clip">{name}</bdi>
                </th>
                {runs.map((run, at) => (
                  <td key={run.runId}>{cells[at] && <Cell run={run} module={cells[at]} />}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <footer class="card-foot">
        <ul class="legend" aria-label="Legend">
          {legend.map((state) => (
            <li key={state}>
              <span class={`mark is-${state}`} />
              {statuses[state][2]}
            </li>
          ))}
          {isPartial && <li>Some modules are not shown. Failed ones are shown first.</li>}
        </ul>
      </footer>
    </>
  );
}

function RunHead(props: { run: HistoryRunJson; age: number; isEdge: boolean; longestMs: number }) {
  const { run, age, isEdge, longestMs } = props;
  // A failure stays visible here, even if it has been repaired.
  const state = stateOfRun(run.finishedAt === null ? run : { phase: run.phase });
  const [, tone, word] = statuses[state];
  const ms = elapsedMs(run, nodeNow());
  const height = Math.max(BAR_HEIGHT_MIN, (BAR_HEIGHT * ms) / longestMs);
  const started = when(run.submittedAt, nodeNow());
  const text = `Run ${run.shortId}, ${started}: ${word}, ${shortDuration(ms)}`;
  return (
    <th scope="col">
      {age % LABEL_EVERY === 0 && (age === 0 || !isEdge) && (
        <time aria-hidden="true">{started}</time>
      )}
      <a href={`/runs/${run.runId}`} title={text} tabIndex={age === 0 ? 0 : -1} onClick={follow}>
        <span class="hidden-label">{text}</span>
        <svg class="history" width="100%" height={BAR_HEIGHT} aria-hidden="true">
          <rect
            class={tone === 'warn' ? 'idle' : tone}
            y={BAR_HEIGHT - height}
            width="100%"
            height={height}
            rx="2"
          />
        </svg>
        <StatusIcon state={state} label="" />
      </a>
    </th>
  );
}

function Cell({ run, module }: { run: HistoryRunJson; module: ModuleResult }) {
  const { name, phase } = module;
  const text = `${name} in run ${run.shortId}: ${resultText(module)}`;
  const selection = run.hasDetails && !module.items ? `?module=${encodeURIComponent(name)}` : '';
  return (
    <a
      class={`mark is-${stateOf(phase)}`}
      href={`/runs/${run.runId}${selection}`}
      title={text}
      aria-label={text}
      tabIndex={-1}
      onClick={follow}
    />
  );
}

function resultText(module: ModuleResult): string {
  const { phase, durationMs } = module;
  const word = statuses[phase === 'cached' ? phase : stateOf(phase)][2];
  return [word, durationMs > 0 && shortDuration(durationMs), itemsText(module)]
    .filter(Boolean)
    .join(', ');
}

export function itemsText({ items }: ModuleResult): string {
  if (items === undefined) return '';
  const { total, succeeded, failed } = items;
  return `${grouped(failed || succeeded)} of ${grouped(total)} ${failed > 0 ? 'failed' : 'succeeded'}`;
}

const steps: Readonly<Record<string, readonly [down: number, right: number] | undefined>> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};

/** Tab focuses the newest run, and the arrow keys reach the other cells. */
function moveFocus(event: KeyboardEvent): void {
  const step = steps[event.key];
  const from = (event.target as Element).closest<HTMLTableCellElement>('td, th');
  if (step === undefined || from === null || event.altKey) return;
  event.preventDefault();
  const { rows } = event.currentTarget as HTMLTableElement;
  const { rowIndex } = from.parentElement as HTMLTableRowElement;
  for (let far = 1; ; far++) {
    const cell = rows[rowIndex + far * step[0]]?.cells[from.cellIndex + far * step[1]];
    const link = cell?.querySelector('a');
    if (link !== null) return link?.focus();
  }
}
