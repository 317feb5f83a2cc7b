/** The Modules tab of a run: a filtered list, or a grid with one square per module. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { grouped } from '../../core/text/count.ts';
import { nodeNow } from '../api/api.ts';
import { query, setQuery } from '../route.ts';
import { Button } from '../ui/button.tsx';
import { clock } from '../ui/format.ts';
import { Icon, statuses, StatusIcon } from '../ui/icon.tsx';
import { Empty } from '../ui/layout.tsx';
import { GridView } from './grid-view.tsx';
import { selectedGroup, useMatching } from './module-filter.ts';
import { statusOf, timeOf } from './module-status.ts';
import { ordered, orders } from './orders.ts';
import { states, type RunModel } from './run-model.ts';
import { changes } from './run-store.ts';

/** The height of a row, which the style sheet sets too. */
const ROW_PX = 39;
const ROWS_BEYOND_VIEW = 8;

export function ModuleList({ model, chosen }: { model: RunModel; chosen: string }) {
  const positions = useMatching(model);
  const isGrid = query('view') === 'all';
  return (
    <>
      <Filters model={model} isGrid={isGrid} />
      {isGrid ? (
        <section class="card card-body">
          <GridView model={model} positions={positions} chosen={chosen} />
        </section>
      ) : positions.length === 0 ? (
        <section class="card">
          <Empty icon="search" title="No matching modules">
            <Button onClick={() => filter({ find: '', state: '', step: '' })}>Clear filters</Button>
          </Empty>
        </section>
      ) : (
        <Rows model={model} matching={positions} chosen={chosen} />
      )}
    </>
  );
}

function filter(parts: Readonly<Record<string, string>>): void {
  setQuery({ tab: 'modules', ...parts });
}

function Filters({ model, isGrid }: { model: RunModel; isGrid: boolean }) {
  // Subscribe to changes explicitly, because the model is mutated in place.
  void changes.value;
  const state = query('state');
  const group = selectedGroup(model);
  return (
    <div class="row wrap" role="group" aria-label="Module filters">
      <label class="field search">
        <Icon name="search" />
        <input
          type="search"
          aria-label="Search modules by name"
          placeholder="Search modules"
          value={query('find')}
          onInput={(event) => filter({ find: event.currentTarget.value })}
        />
      </label>
      <div class="segmented">
        <button type="button" aria-pressed={state === ''} onClick={() => filter({ state: '' })}>
          All
        </button>
        {states
          .filter((one) => model.counts[one] > 0 || one === state)
          .map((one) => (
            <button
              key={one}
              type="button"
              aria-pressed={state === one}
              onClick={() => filter({ state: state === one ? '' : one })}
            >
              {statuses[one][2]} <span class="muted">{grouped(model.counts[one])}</span>
            </button>
          ))}
      </div>
      {group === undefined ? null : (
        <Button class="group-filter" title="Show all modules" onClick={() => filter({ step: '' })}>
          <span class="clip">Only {group.name}</span> <Icon name="close" />
        </Button>
      )}
      <div class="row push">
        {isGrid ? null : (
          <select
            class="button"
            aria-label="Sort order"
            value={query('order')}
            onChange={(event) => filter({ order: event.currentTarget.value })}
          >
            {Object.entries(orders).map(([order, words]) => (
              <option key={order} value={order}>
                {words}
              </option>
            ))}
          </select>
        )}
        <div class="segmented">
          <button type="button" aria-pressed={!isGrid} onClick={() => filter({ view: '' })}>
            List
          </button>
          <button type="button" aria-pressed={isGrid} onClick={() => filter({ view: 'all' })}>
            Grid
          </button>
        </div>
      </div>
    </div>
  );
}

/** Renders only the visible rows, so that the list stays fast with a hundred thousand modules. */
function Rows({
  model,
  matching,
  chosen,
}: {
  model: RunModel;
  matching: readonly number[];
  chosen: string;
}) {
  const order = query('order');
  const positions = useMemo(() => ordered(model, matching, order, nodeNow()), [matching, order]);
  const frame = useRef<HTMLDivElement>(null);
  const topRow = useSignal(0);
  const onScroll = (): void => void (topRow.value = Math.floor(frame.current!.scrollTop / ROW_PX));
  useLayoutEffect(onScroll, [positions.length]);
  const first = Math.max(0, topRow.value - ROWS_BEYOND_VIEW);
  const shown = positions.slice(first, first + innerHeight / ROW_PX + 2 * ROWS_BEYOND_VIEW);
  return (
    <div
      class="card module-rows"
      ref={frame}
      role="region"
      aria-label="Modules"
      tabIndex={0}
      onScroll={onScroll}
    >
      <table
        aria-rowcount={positions.length + 1}
        style={{ height: `${(positions.length + 1) * ROW_PX}px` }}
      >
        <thead>
          <tr aria-rowindex={1}>
            <th>Module</th>
            <th>Status</th>
            <th class="optional">Node</th>
            <th class="optional">Started</th>
            <th class="num">Duration</th>
          </tr>
        </thead>
        <tbody style={{ transform: `translateY(${first * ROW_PX}px)` }}>
          {shown.map((position, offset) => {
            const name = model.names[position]!;
            const status = statusOf(model, position);
            const attempt = model.attempts[position]!;
            return (
              <tr
                key={position}
                class={name === chosen ? 'selected' : ''}
                aria-rowindex={first + offset + 2}
                onClick={() => setQuery({ module: name }, true)}
              >
                <td class="row">
                  <StatusIcon state={status} label="" />
                  <button type="button" class="clip" aria-pressed={name === chosen}>
                    {model.titles[position]}
                  </button>
                </td>
                <td class={`clip ${status === 'failed' ? 'bad toned' : 'soft'}`}>
                  {statuses[status][2]}
                  {attempt > 1 ? ` · attempt ${attempt}` : ''}
                </td>
                <td class="clip optional">{model.nodeOf(position)}</td>
                <td class="soft optional">{clock(model.startedAt[position] || null, true)}</td>
                <td class="num">{timeOf(model, position)}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}
