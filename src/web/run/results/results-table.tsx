/** The sortable table of a sweep. It renders only the rows near the visible ones. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { shortDuration } from '../../../core/text/duration.ts';
import { nodeNow } from '../../api/api.ts';
import { setQuery } from '../../route.ts';
import { Icon } from '../../ui/icon.tsx';
import { ItemIcon, statusOf, type Items } from './item-status.tsx';
import {
  hasSucceeded,
  numberIn,
  shortValue,
  startsDescending,
  type Column,
  type Order,
  type Row,
  type Sweep,
} from './sweep.ts';
import { hasLiveTimes } from '../run-store.ts';

/** These heights are set in the style sheet. */
const ROW_PX = 39;
const HEAD_PX = 34;
const ROWS_RENDERED = 60;
const ROWS_ABOVE = 10;
/** Further outputs are only in the CSV file. */
const OUTPUTS_MAX = 40;

export function ResultsTable({
  sweep,
  rows,
  order,
  selected,
  items,
}: {
  sweep: Sweep;
  rows: readonly Row[];
  order: Order;
  selected: Row;
  items: Items;
}) {
  const frame = useRef<HTMLDivElement>(null);
  const [topRow, setTopRow] = useState(0);
  const index = rows.indexOf(selected);
  useLayoutEffect(() => {
    const element = frame.current!;
    const lowest = (index + 1) * ROW_PX + HEAD_PX - element.clientHeight;
    element.scrollTop = Math.min(index * ROW_PX, Math.max(lowest, element.scrollTop));
  }, [selected.name]);
  useLayoutEffect(() => frame.current!.scrollTo({ top: 0 }), [order.by?.head, order.isDescending]);
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.target !== frame.current) return;
    const moves: Record<string, number> = {
      ArrowUp: index - 1,
      ArrowDown: index + 1,
      Home: 0,
      End: rows.length - 1,
    };
    if (event.key === 'Enter') setQuery({ module: selected.name }, true);
    else if (event.key in moves) setQuery({ item: (rows[moves[event.key]!] ?? selected).name });
    else return;
    event.preventDefault();
  };
  const first = Math.max(0, Math.min(topRow - ROWS_ABOVE, rows.length - ROWS_RENDERED));
  const shown = rows.slice(first, first + ROWS_RENDERED);
  const outputs = sweep.outputs.slice(0, OUTPUTS_MAX);
  const { by } = order;
  const winner = rows.find(hasSucceeded);
  const best = by && winner && sweep.metrics.includes(by) ? numberIn(by, winner) : undefined;
  const isBest = (row: Row): boolean =>
    best !== undefined && hasSucceeded(row) && numberIn(by!, row) === best;
  return (
    <>
      <div
        class="results-scroll"
        ref={frame}
        role="region"
        aria-label="Items. Use the arrow keys to select one and Enter to open it."
        tabIndex={0}
        onKeyDown={onKeyDown}
        onScroll={({ currentTarget }) => setTopRow(Math.floor(currentTarget.scrollTop / ROW_PX))}
      >
        <table class="table dense" aria-rowcount={rows.length + 1}>
          <thead>
            <tr aria-rowindex={1}>
              <th class="narrow">
                <span class="hidden-label">Status</span>
              </th>
              {[...sweep.keys, ...outputs].map((column) => (
                <Heading
                  key={column.head}
                  column={column}
                  order={order}
                  isNumber={sweep.metrics.includes(column)}
                />
              ))}
              <th>Progress</th>
              <th class="wide-only">Node</th>
              <Heading column={sweep.seconds} label="Duration" order={order} isNumber />
            </tr>
          </thead>
          <tbody>
            <Spacer rows={first} />
            {shown.map((row, offset) => (
              <tr
                key={row.name}
                class={row === selected ? 'selected' : ''}
                aria-current={row === selected}
                aria-rowindex={first + offset + 2}
                onClick={() => setQuery({ item: row.name })}
                onDblClick={() => setQuery({ module: row.name }, true)}
              >
                <td class="narrow">
                  <ItemIcon row={row} items={items} />
                </td>
                {sweep.keys.map(({ head, cell }) => (
                  <td key={head} title={cell(row)}>
                    <code>{cell(row)}</code>
                  </td>
                ))}
                {outputs.map((column) => (
                  <td
                    key={column.head}
                    class={sweep.metrics.includes(column) ? 'num' : ''}
                    title={column.cell(row)}
                  >
                    <Value
                      text={shortValue(column, sweep.rows, row)}
                      isBest={column === by && isBest(row)}
                    />
                  </td>
                ))}
                <LiveCells
                  row={row}
                  items={items}
                  tag={isBest(row) ? (order.isDescending ? 'Highest' : 'Lowest') : ''}
                />
              </tr>
            ))}
            <Spacer rows={rows.length - first - shown.length} />
          </tbody>
        </table>
      </div>
      {sweep.outputs.length > OUTPUTS_MAX ? (
        <p class="card-foot">
          Showing the first {OUTPUTS_MAX} outputs. The CSV file has all of them.
        </p>
      ) : null}
    </>
  );
}

function Spacer({ rows }: { rows: number }) {
  return rows === 0 ? null : <tr aria-hidden="true" style={{ height: `${rows * ROW_PX}px` }} />;
}

function Heading({
  column,
  label,
  order,
  isNumber,
}: {
  column: Column;
  label?: string;
  order: Order;
  isNumber: boolean;
}) {
  const isSorted = order.by === column;
  const willDescend = isSorted ? !order.isDescending : startsDescending(column);
  return (
    <th
      class={isNumber ? 'num' : ''}
      aria-sort={isSorted ? (order.isDescending ? 'descending' : 'ascending') : undefined}
    >
      <button
        type="button"
        onClick={() => setQuery({ sort: column.head, dir: willDescend ? 'desc' : 'asc' })}
      >
        {label ?? <code>{column.head}</code>}
        <Icon name={isSorted ? (order.isDescending ? 'desc' : 'asc') : 'sort'} />
      </button>
    </th>
  );
}

function Value({ text, isBest = false }: { text: string; isBest?: boolean }) {
  if (text === '') return <span class="muted">–</span>;
  return isBest ? <b>{text}</b> : <bdi>{text}</bdi>;
}

/** Renders an item's progress, node and duration. */
function LiveCells({ row, items, tag }: { row: Row; items: Items; tag: string }) {
  const { model } = items;
  const position = model.positionOf(row.name) ?? -1;
  const { status, word, percent, message } = statusOf(items, row);
  const startedAt = model.startedAt[position] ?? 0;
  const ms =
    status === 'running' && startedAt > 0 && hasLiveTimes.value
      ? Math.floor((nodeNow() - startedAt) / 1000) * 1000
      : row.durationMs;
  const hasRun = status !== 'queued' && status !== 'pending' && row.phase !== 'cached';
  return (
    <>
      <td>
        <span class="row">
          {percent === undefined ? (
            <span class={status === 'failed' ? 'bad toned' : 'muted'}>{word}</span>
          ) : (
            <>
              <svg class="bar short" aria-hidden="true">
                <rect class="run" y="-2" width={`${percent}%`} height="10" />
              </svg>
              {percent}%
            </>
          )}
          {message === '' ? null : <bdi class="muted small clip">{message}</bdi>}
          {tag === '' ? null : <span class="tag">{tag}</span>}
        </span>
      </td>
      <td class="wide-only">
        <Value text={hasRun ? model.nodeOf(position) : ''} />
      </td>
      <td class="num">
        <Value text={hasRun && ms > 0 ? shortDuration(ms) : ''} />
      </td>
    </>
  );
}
