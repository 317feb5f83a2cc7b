/** Shows one output of a sweep as a grid, in which better values are darker. */
import { useMemo } from 'preact/hooks';
import { grouped } from '../../../core/text/count.ts';
import { setQuery } from '../../route.ts';
import { ItemIcon, statusOf, type Items } from './item-status.tsx';
import {
  digitsFor,
  hasSucceeded,
  labelOf,
  numberIn,
  type Column,
  type Pivot,
  type Row,
} from './sweep.ts';

/** A larger matrix shows the part that contains the selected item. */
const COLUMNS_MAX = 5;
const ROWS_MAX = 8;

export function Matrix({
  pivot,
  metric,
  isHighBest,
  selected,
  items,
}: {
  pivot: Pivot;
  metric: Column;
  isHighBest: boolean;
  selected: Row;
  items: Items;
}) {
  const { across, values, others, series } = pivot;
  const ranked = useMemo(
    () =>
      series
        .flatMap(({ rows }) =>
          rows.filter(hasSucceeded).flatMap((row) => numberIn(metric, row) ?? []),
        )
        .toSorted((a, b) => (isHighBest ? b - a : a - b)),
    [pivot, metric, isHighBest],
  );
  const digits = useMemo(() => digitsFor(ranked, 2), [ranked]);
  const heatOf = (value: number): number => {
    const rank = ranked.indexOf(value);
    if (rank === -1) return 1;
    return rank === 0 ? 4 : 3 - Math.floor((3 * rank) / ranked.length);
  };
  const columns = pageOf(values, values.indexOf(across.cell(selected)), COLUMNS_MAX);
  const lines = pageOf(
    series,
    series.findIndex(({ rows }) => rows.includes(selected)),
    ROWS_MAX,
  );
  const corner = others.map(({ head }) => head).join(', ');
  return (
    <section class="card" aria-labelledby="matrix">
      <header class="card-head">
        <h2 id="matrix">Matrix</h2>
        <span class="muted small push clip">
          <code>{metric.head}</code> by <code>{across.head}</code>
        </span>
      </header>
      <table class={others.length > 1 ? 'matrix values many-keys' : 'matrix values'}>
        <thead>
          <tr>
            <th class="muted" title={corner}>
              {corner}
            </th>
            {columns.map((value) => (
              <th key={value} scope="col" title={value}>
                {value || '–'}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {lines.map((line) => (
            <tr key={line.rows[0]!.name}>
              <th scope="row" title={line.values.join(', ')}>
                {line.values.join(', ') || '–'}
              </th>
              {columns.map((value) => {
                const matches = line.rows.filter((one) => across.cell(one) === value);
                const row = matches.includes(selected) ? selected : matches[0];
                if (row === undefined) return <td key={value} />;
                const number = numberIn(metric, row);
                const { status, word, percent } = statusOf(items, row);
                const tone = status === 'running' ? 'run' : status === 'failed' ? 'bad' : 'none';
                const progress = percent === undefined ? '' : `${percent}%`;
                // A value such as `nan` is shown as it is, because a tick would suggest a good result.
                const text =
                  number === undefined
                    ? progress || metric.cell(row).trim()
                    : cellText(metric.cell(row), number, digits);
                const label = `${labelOf([across, ...others], row)}: ${text || word}`;
                return (
                  <td key={value}>
                    <button
                      type="button"
                      class={`cell ${number === undefined ? tone : `heat-${heatOf(number)}`}`}
                      aria-current={row === selected || undefined}
                      aria-label={label}
                      title={label}
                      onClick={() => setQuery({ item: row.name })}
                    >
                      {text ? (
                        <span class="clip">{text}</span>
                      ) : (
                        <ItemIcon row={row} items={items} />
                      )}
                    </button>
                  </td>
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
      {columns.length < values.length || lines.length < series.length ? (
        <footer class="card-foot">
          The {lines.length} × {columns.length} cells around the selected item, of{' '}
          {grouped(series.length)} × {grouped(values.length)}.
        </footer>
      ) : null}
    </section>
  );
}

/** Returns up to `size` elements, with the one at `index` as close to the middle as possible. */
function pageOf<T>(list: readonly T[], index: number, size: number): readonly T[] {
  const first = Math.max(0, Math.min(index - Math.floor(size / 2), list.length - size));
  return list.slice(first, first + size);
}

/** Rounds a number that is too long for a cell, but to no fewer than `digits` digits. */
function cellText(text: string, value: number, digits: number): string {
  if (text.length <= 6) return text;
  const size = Math.abs(value);
  if (size !== 0 && (size < 0.001 || size >= 1e6)) return value.toExponential(digits - 1);
  const usual = size >= 1000 ? Math.round(size).toString().length : size < 0.1 ? 2 : 4;
  return String(Number(value.toPrecision(Math.max(usual, digits))));
}
