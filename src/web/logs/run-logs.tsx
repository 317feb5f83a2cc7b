/** The Logs tab of a run: the modules that have started, beside the log of one of them. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { grouped } from '../../core/text/count.ts';
import { shortDuration } from '../../core/text/duration.ts';
import { apiUrl } from '../api/api.ts';
import { query, setQuery } from '../route.ts';
import { ordered } from '../run/orders.ts';
import { stateOf, type RunModel } from '../run/run-model.ts';
import { changes } from '../run/run-store.ts';
import { Button } from '../ui/button.tsx';
import { Icon, StatusIcon } from '../ui/icon.tsx';
import { Empty } from '../ui/layout.tsx';
import { ModuleLog } from './module-log.tsx';

const MODULES_SHOWN = 200;

export function RunLogs({ model }: { model: RunModel }) {
  void changes.value;
  const filter = useSignal('');
  const run = model.runId;
  const started = ordered(model, model.matching({ text: filter.value, state: '' }), '', 0).filter(
    (position) => model.startedAt[position] !== 0,
  );
  const firstIn = (state: string): number | undefined =>
    started.find((position) => stateOf(model.phases[position]!) === state);
  // The first choice is kept, so that the log does not change while it is being read.
  const first = useSignal<number | undefined>(undefined);
  first.value ??= firstIn('failed') ?? firstIn('running') ?? started[0];
  const named = query('log');
  const chosen = named === '' ? first.value : model.positionOf(named);
  // A link must name the module, because the first choice depends on when it is opened.
  useLayoutEffect(() => {
    if (named === '' && chosen !== undefined) setQuery({ log: model.names[chosen]! });
  }, [named, chosen]);
  const list = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    if (list.current) revealCurrentRow(list.current);
  }, [chosen]);
  if (chosen === undefined && named !== '')
    return (
      <Empty icon="search" title={`This run has no module named ${named}`}>
        <Button onClick={() => setQuery({ log: '', module: '' })}>Show the other logs</Button>
      </Empty>
    );
  if (chosen === undefined)
    return (
      <Empty icon="terminal" title="No logs">
        No module of this run has started.
      </Empty>
    );
  // The drawer and this tab would share the search and the linked line, so only one shows a log.
  const hasDrawer = query('module') !== '';
  return (
    <div class="browser-frame">
      <section class="card browser" aria-label="Logs">
        <div class="browser-list" ref={list}>
          <div class="log-tools">
            <label class="field small grow">
              <Icon name="search" />
              <input
                type="search"
                aria-label="Filter modules"
                placeholder="Filter modules"
                value={filter.value}
                onInput={({ currentTarget }) => (filter.value = currentTarget.value)}
              />
            </label>
            <a
              class="button square quiet small"
              href={apiUrl('runs/{run}/log', { run })}
              download={`${run}.log`}
              aria-label="Download all logs"
              title="Download all logs"
            >
              <Icon name="download" />
            </a>
          </div>
          {started.slice(0, MODULES_SHOWN).map((position) => (
            <button
              key={position}
              type="button"
              class="browser-row"
              aria-current={position === chosen && !hasDrawer}
              onClick={() => setQuery({ log: model.names[position]!, module: '', service: '' })}
            >
              <StatusIcon state={stateOf(model.phases[position]!)} />
              <bdi class="grow clip">{model.titles[position]}</bdi>
              <span class="num muted small">
                {model.durations[position] === 0 ? '' : shortDuration(model.durations[position]!)}
              </span>
            </button>
          ))}
          {started.length === 0 ? <p class="browser-note">No matching modules.</p> : null}
          {started.length > MODULES_SHOWN ? (
            <p class="browser-note">
              Filter to see the other {grouped(started.length - MODULES_SHOWN)}.
            </p>
          ) : null}
        </div>
        {hasDrawer ? null : (
          <ModuleLog
            key={chosen}
            run={run}
            module={model.names[chosen]!}
            title={model.titles[chosen]!}
            isRunning={stateOf(model.phases[chosen]!) === 'running'}
            failedStep={model.failures.get(chosen)?.error?.step}
            inputs={{ at: model.startedAt[chosen]!, ms: model.filesMs[chosen]! }}
          />
        )}
      </section>
    </div>
  );
}

/** Centres the current row if it is out of view. `scrollIntoView` would also move the page. */
function revealCurrentRow(list: HTMLElement): void {
  const row = list.querySelector('[aria-current="true"]')?.getBoundingClientRect();
  const { top, bottom, height } = list.getBoundingClientRect();
  if (row && (row.bottom <= top || row.top >= bottom - row.height / 2))
    list.scrollTop += row.top - top - (height - row.height) / 2;
}
