/** The overview's row of figures: capacity in use, queued modules and the last day's runs. */
import type { ComponentChildren } from 'preact';
import { grouped, pluralize } from '../../core/text/count.ts';
import type { RunListJson } from '../../http/views/run-lists.ts';
import { nodes, now, status } from '../api/cluster.ts';
import { queuedCount } from '../api/queued-count.ts';

export const DAY_MS = 86_400_000;
const HOURS = 24;
/** A gauge has at most this many segments. Beyond that, one segment stands for several units. */
const SEGMENTS_MAX = 16;

export function Figures({ day }: { day: RunListJson | undefined }) {
  const queued = queuedCount.value;
  const { used = 0, total = 0 } = status.value?.slots ?? {};
  const online = nodes.value.filter(({ state }) => state === 'alive' || state === 'draining');
  const gpus = online.flatMap(({ capabilities }) => capabilities.gpuDevices ?? []).length;
  const gpusUsed = online.flatMap((node) => node.gpusUsed ?? []).length;
  const failed = day?.phases.failed ?? 0;
  return (
    <section class="card stats" aria-label="Summary">
      <Gauge label="Slots in use" used={used} total={total} />
      {gpus > 0 ? (
        <Gauge label="GPUs in use" used={gpusUsed} total={gpus} />
      ) : (
        <Gauge label="Nodes online" used={online.length} total={nodes.value.length} tone="ok" />
      )}
      <Figure label="Queued" value={queued} unit={pluralize(queued ?? 0, 'module')} />
      <Figure
        label="Last 24 hours"
        value={day?.count}
        unit={
          <>
            {pluralize(day?.count ?? 0, 'run')}
            {failed > 0 && (
              <>
                , <span class="toned bad">{grouped(failed)} failed</span>
              </>
            )}
          </>
        }
      >
        {day?.nextCursor === null && <RunsByHour runs={day.runs} />}
      </Figure>
    </section>
  );
}

function Figure({
  label,
  value,
  unit,
  children,
}: {
  label: string;
  value: number | undefined;
  unit: ComponentChildren;
  children?: ComponentChildren;
}) {
  return (
    <div>
      <p>
        <span class="sub">{label}</span>
        <span class="figure">
          {value === undefined ? '–' : Number.isInteger(value) ? grouped(value) : value.toFixed(1)}
        </span>{' '}
        <span class="soft">{unit}</span>
      </p>
      {children}
    </div>
  );
}

function Gauge({
  label,
  used,
  total,
  tone = 'run',
}: {
  label: string;
  used: number;
  total: number;
  tone?: string;
}) {
  const count = Math.min(SEGMENTS_MAX, Math.ceil(total));
  const pitch = count > 6 ? 7 : 16;
  return (
    <Figure label={label} value={used} unit={`of ${grouped(total)}`}>
      <svg class="slots" width={count * pitch} height="20" aria-hidden="true">
        {Array.from({ length: count }, (_, at) => (
          <rect
            key={at}
            class={at < (used / total) * count ? tone : 'idle'}
            x={at * pitch + 2}
            width={pitch - 2}
            height="20"
            rx="2"
          />
        ))}
      </svg>
    </Figure>
  );
}

function RunsByHour({ runs }: { runs: RunListJson['runs'] }) {
  const hours = Array.from({ length: HOURS }, () => ({ failed: 0, other: 0 }));
  for (const { submittedAt, phase } of runs) {
    const age = Math.floor(
      (Math.max(0, now.value - Date.parse(submittedAt ?? '')) / DAY_MS) * HOURS,
    );
    const hour = hours[HOURS - 1 - age];
    if (hour !== undefined) hour[phase === 'failed' ? 'failed' : 'other'] += 1;
  }
  const peak = Math.max(1, ...hours.map(({ failed, other }) => failed + other));
  const heightOf = (count: number): number => (count === 0 ? 0 : Math.max(3, (count / peak) * 32));
  return (
    <svg class="history" width={HOURS * 7 - 2} height="36" aria-hidden="true">
      {hours.map(({ failed, other }, at) => {
        const base = other === 0 ? 2 : heightOf(other);
        return (
          <g key={at}>
            <rect
              class={other === 0 ? 'none' : 'ok'}
              x={at * 7}
              y={36 - base}
              width="5"
              height={base}
              rx="1"
            />
            <rect
              class="bad"
              x={at * 7}
              y={35 - base - heightOf(failed)}
              width="5"
              height={heightOf(failed)}
              rx="1"
            />
          </g>
        );
      })}
    </svg>
  );
}
