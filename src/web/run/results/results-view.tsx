/** The Results tab of a sweep: a table, a plot and a matrix that share one selection. */
import { useMemo } from 'preact/hooks';
import { grouped, groupedCount } from '../../../core/text/count.ts';
import type { RunResultsJson } from '../../../http/views/results.ts';
import { get } from '../../api/api.ts';
import { useLoaded } from '../../api/use-query.ts';
import { query, setQuery } from '../../route.ts';
import { Empty } from '../../ui/layout.tsx';
import { Icon } from '../../ui/icon.tsx';
import type { RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { useProgress } from '../use-progress.ts';
import type { Items } from './item-status.tsx';
import { Matrix } from './matrix.tsx';
import { Picker } from './picker.tsx';
import { Plot } from './plot.tsx';
import { ResultsTable } from './results-table.tsx';
import { SelectedItem } from './selected-item.tsx';
import {
  csvOf,
  distinct,
  filtered,
  hasSucceeded,
  shortValue,
  orderOf,
  pivotOf,
  sorted,
  startsDescending,
  sweepOf,
  type Sweep,
} from './sweep.ts';

/** The minimum delay between fetches of the results. */
const AGAIN_MS = 1500;
/** The delay is also at least this many times the duration of the last fetch. */
const AGAIN_SHARE = 4;

export function ResultsView({
  model,
  name,
  isLive,
}: {
  model: RunModel;
  name: string;
  isLive: boolean;
}) {
  void changes.value;
  const { results, problem } = useResults(model);
  const progress = useProgress(model, isLive);
  const wanted = query('of');
  const sweep = useMemo(() => results && sweepOf(results, wanted), [results, wanted]);
  const reports = useMemo(
    () => new Map(progress?.report.modules.map((one) => [one.module, one])),
    [progress],
  );
  if (sweep !== undefined && sweep.rows.length > 0)
    return <Results sweep={sweep} items={{ model, reports }} name={name} />;
  if (sweep === undefined && problem === '')
    return (
      <p class="muted" aria-busy="true">
        Loading results…
      </p>
    );
  return (
    <section class="card">
      {sweep === undefined ? (
        <Empty title="The results could not be loaded">{problem}</Empty>
      ) : (
        <Empty title="No results yet">
          Values that modules write to <code>$SKEIN_OUTPUT</code> appear here.
        </Empty>
      )}
    </section>
  );
}

/** Fetches the results, and fetches them again after the run has changed or a request has failed. */
function useResults(model: RunModel): { results: RunResultsJson | undefined; problem: string } {
  const { value, error } = useLoaded<{ sequence: RunModel['sequence']; results: RunResultsJson }>(
    async (_left, previous) => {
      const { sequence, runId: run } = model;
      if (previous?.sequence === sequence) return previous;
      return { sequence, results: await get('runs/{run}/results', { run, partial: 'true' }) };
    },
    { key: model.runId, everyMs: AGAIN_MS, restFactor: AGAIN_SHARE },
  );
  return { results: value?.results, problem: error };
}

function Results({ sweep, items, name }: { sweep: Sweep; items: Items; name: string }) {
  const [text, sort, direction] = [query('filter'), query('sort'), query('dir')];
  const [x, y, item] = [query('x'), query('y'), query('item')];
  const order = useMemo(() => orderOf(sweep, sort, direction), [sweep, sort, direction]);
  const matching = useMemo(() => filtered(sweep, text), [sweep, text]);
  const rows = useMemo(() => sorted(matching, order), [matching, order]);
  const pivot = useMemo(() => {
    const across =
      sweep.keys.find(({ head }) => head === x) ??
      sweep.keys
        .map((key) => ({ key, count: distinct(key, matching).length }))
        .toSorted((a, b) => b.count - a.count)[0]!.key;
    return pivotOf(sweep.keys, matching, across);
  }, [matching, x]);
  const metrics = [...sweep.metrics, sweep.seconds];
  const metric =
    metrics.find(({ head }) => head === y) ??
    metrics.find((column) => column === order.by) ??
    metrics[0]!;
  const selected = rows.find((row) => row.name === item) ?? rows[0];
  const done = sweep.rows.filter(hasSucceeded).length;
  const dropped = sweep.rows.filter(({ valuesDropped }) => valuesDropped).length;
  const total = groupedCount(sweep.rows.length, sweep.module === '' ? 'module' : 'item');
  const metricPicker = (
    <Picker
      label="Value to plot"
      prefix="y"
      value={metric.head}
      options={metrics.map(({ head }) => head)}
      choose={(head) => setQuery({ y: head })}
    />
  );
  return (
    <div class="columns results">
      <section class="card" aria-label="Results">
        <header class="card-head">
          {sweep.modules.length > 1 ? (
            <Picker
              label="Module"
              value={sweep.module}
              options={sweep.modules}
              choose={(of) => setQuery({ of, item: '', filter: '' })}
            />
          ) : (
            <h2 class="clip">{sweep.module || 'Modules'}</h2>
          )}
          <span class="muted small">
            {text === ''
              ? `${grouped(done)} of ${total} done`
              : `${grouped(rows.length)} of ${total} match`}
          </span>
          <div class="row push">
            <label class="field small">
              <Icon name="search" />
              <input
                placeholder="Filter items"
                aria-label="Filter items"
                value={text}
                onInput={({ currentTarget }) => setQuery({ filter: currentTarget.value })}
              />
            </label>
            <button
              type="button"
              class="button small"
              aria-label="Download CSV"
              onClick={() => download(`${name}-results.csv`, csvOf(sweep, rows))}
            >
              <Icon name="download" />
              CSV
            </button>
          </div>
        </header>
        {selected === undefined ? (
          <Empty icon="search" title="No items match">
            Enter part of a value, or a column and its whole value, such as{' '}
            <code>
              {sweep.keys[0]!.head}={sweep.keys[0]!.cell(sweep.rows[0]!)}
            </code>
            .
          </Empty>
        ) : (
          <ResultsTable sweep={sweep} rows={rows} order={order} selected={selected} items={items} />
        )}
        {dropped === 0 ? null : (
          <footer class="card-foot">
            The values of {groupedCount(dropped, 'row')} are missing, because{' '}
            {sweep.rows.some(({ valuesUnavailable }) => valuesUnavailable === true)
              ? 'no reachable node has them.'
              : 'they were not kept.'}
          </footer>
        )}
      </section>
      {selected === undefined ? null : (
        <div class="stack">
          <section class="card" aria-labelledby="plot">
            <header class="card-head">
              <h2 id="plot">Plot</h2>
              <div class="row push">
                {metricPicker}
                <Picker
                  label="Key on the x axis"
                  prefix="x"
                  value={pivot.across.head}
                  options={sweep.keys.map(({ head }) => head)}
                  choose={(head) => setQuery({ x: head })}
                />
              </div>
            </header>
            <Plot
              pivot={pivot}
              metric={metric}
              selected={selected}
              selectedValue={shortValue(metric, sweep.rows, selected)}
            />
          </section>
          {pivot.others.length === 0 ? null : (
            <Matrix
              pivot={pivot}
              metric={metric}
              isHighBest={metric === order.by ? order.isDescending : startsDescending(metric)}
              selected={selected}
              items={items}
            />
          )}
          <SelectedItem row={selected} items={items} />
        </div>
      )}
    </div>
  );
}

function download(name: string, text: string): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([text], { type: 'text/csv' }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
