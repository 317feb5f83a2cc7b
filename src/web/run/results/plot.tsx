/** Plots one output of a sweep against one key, with a series for each combination of the others. */
import { useMemo } from 'preact/hooks';
import { fitWidth } from '../../../core/text/phrase.ts';
import { setQuery } from '../../route.ts';
import { alignedTickTexts, scaleOf, tickText } from './scale.ts';
import { areNumbers, labelOf, numberIn, type Column, type Pivot, type Row } from './sweep.ts';

const WIDTH = 338;
const HEIGHT = 284;
const TOP = 12;
const BOTTOM = 244;
const INSET = 18;
const LETTER_PX = 6.4;
/** A key with at most this many values has them evenly spaced, as in the matrix. */
const CATEGORIES_MAX = 8;
/** Above this many points, the markers are small and are not joined by lines. */
const LARGE_POINTS_MAX = 200;
const REACH_PX = 24;

/** The marker of each series, as a path from its centre. More series are drawn as one. */
const markers: readonly ((r: number) => string)[] = [
  (r) => `m${-r} 0a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`,
  (r) => `m${-r} ${-r}h${2 * r}v${2 * r}h${-2 * r}z`,
  (r) => `m0 ${-r - 1}l${r + 1} ${2 * r + 1}h${-2 * r - 2}z`,
  (r) => `m0 ${-r - 1}l${r + 1} ${r + 1}l${-r - 1} ${r + 1}l${-r - 1} ${-r - 1}z`,
  (r) => `m0 ${r + 1}l${r + 1} ${-2 * r - 1}h${-2 * r - 2}z`,
];

interface Point {
  readonly row: Row;
  readonly x: number;
  readonly y: number;
}

interface Layout {
  readonly left: number;
  readonly xTicks: readonly (readonly [at: number, text: string])[];
  readonly yTicks: Layout['xTicks'];
  readonly points: readonly Point[];
  readonly isDense: boolean;
  readonly series: readonly {
    readonly label: string;
    readonly look: number;
    readonly line: string;
    readonly marks: string;
  }[];
}

export function Plot({
  selectedValue,
  pivot,
  metric,
  selected,
}: {
  selectedValue: string;
  pivot: Pivot;
  metric: Column;
  selected: Row;
}) {
  const layout = useMemo(() => layoutOf(pivot, metric), [pivot, metric]);
  if (layout === undefined)
    return (
      <p class="card-body muted">
        No item has a value for <code>{metric.head}</code> yet.
      </p>
    );
  const { left, xTicks, yTicks, points, series, isDense } = layout;
  const chosen = points.find(({ row }) => row === selected);
  const onClick = ({ currentTarget, clientX, clientY }: MouseEvent): void => {
    const { x, y } = new DOMPoint(clientX, clientY).matrixTransform(
      (currentTarget as SVGSVGElement).getScreenCTM()!.inverse(),
    );
    const distance = (point: Point): number => Math.hypot(point.x - x, point.y - y);
    const nearest = points.reduce((a, b) => (distance(b) < distance(a) ? b : a));
    if (distance(nearest) <= REACH_PX) setQuery({ item: nearest.row.name });
  };
  const isRight = chosen !== undefined && chosen.x > WIDTH - 70;
  return (
    <div class="card-body stack tight">
      {series[0]!.label === '' ? null : (
        <ul class="legend">
          {series.map(({ label, look }) => (
            <li key={look}>
              <svg class="chart" height="12" aria-hidden="true">
                <g class={`series-${look + 1}`}>
                  <path class="curve" d="M0 6h18" />
                  <path class="point" d={`M9 6${markers[look]!(4.5)}`} />
                </g>
              </svg>
              <bdi class="clip">{label}</bdi>
            </li>
          ))}
        </ul>
      )}
      <svg
        class={isDense ? 'chart plot dense' : 'chart plot'}
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        role="img"
        aria-label={`${metric.head} by ${pivot.across.head}`}
        onClick={onClick}
      >
        {yTicks.map(([y, text]) => (
          <g key={y}>
            <path class="grid" d={`M${left} ${y}H${WIDTH}`} />
            <text x={left - 8} y={y + 4} text-anchor="end">
              {text}
            </text>
          </g>
        ))}
        {xTicks.map(([x, text]) => (
          <text key={x} x={x} y={BOTTOM + 18} text-anchor="middle">
            {text}
          </text>
        ))}
        <text class="code" x={(left + WIDTH) / 2} y={HEIGHT - 4} text-anchor="middle">
          {pivot.across.head}
        </text>
        {series.map(({ look, line, marks }) => (
          <g key={look} class={`series-${look + 1}`}>
            <path class="curve" d={line} />
            <path class="point" d={marks} />
          </g>
        ))}
        {chosen === undefined ? null : (
          <g class="run">
            <circle class="ring" cx={chosen.x} cy={chosen.y} r="9" />
            <text
              class="chosen-value"
              x={chosen.x + (isRight ? -14 : 14)}
              y={chosen.y + (chosen.y > BOTTOM - 16 ? -8 : 16)}
              text-anchor={isRight ? 'end' : 'start'}
            >
              {selectedValue}
            </text>
          </g>
        )}
      </svg>
    </div>
  );
}

function layoutOf({ across, values, others, series }: Pivot, metric: Column): Layout | undefined {
  const isMerged = series.length > markers.length;
  const groups = (
    isMerged ? [series.flatMap(({ rows }) => rows)] : series.map(({ rows }) => rows)
  ).map((rows) => rows.filter((row) => numberIn(metric, row) !== undefined));
  const numbers = groups.flat().map((row) => numberIn(metric, row)!);
  if (numbers.length === 0) return undefined;
  const vertical = scaleOf(numbers);
  const yOf = (value: number): number => BOTTOM - vertical.shareOf(value) * (BOTTOM - TOP);
  const texts = alignedTickTexts(vertical.ticks);
  const yTicks = vertical.ticks.map((tick, index) => [yOf(tick), texts[index]!] as const);
  const left = 10 + LETTER_PX * Math.max(...yTicks.map(([, text]) => text.length));
  const { xOf, xTicks } = horizontal(values, left + INSET, WIDTH - INSET);
  const isDense = numbers.length > LARGE_POINTS_MAX;
  const isJoined = !isMerged && !isDense && (areNumbers(values) || others.length > 0);
  const placed = groups.map((rows) =>
    rows
      .map((row) => ({ row, x: xOf(across.cell(row)), y: yOf(numberIn(metric, row)!) }))
      .toSorted((a, b) => a.x - b.x),
  );
  return {
    left,
    xTicks,
    yTicks,
    isDense,
    points: placed.flat(),
    series: placed.flatMap((points, look) => {
      if (points.length === 0) return [];
      const places = points.map(({ x, y }) => `${x.toFixed(1)} ${y.toFixed(1)}`);
      const marker = markers[look]!(isDense ? 1.5 : 4.5);
      return {
        look,
        label: isMerged ? '' : labelOf(others, points[0]!.row),
        line: isJoined ? `M${places.join('L')}` : '',
        marks: [...new Set(places)].map((place) => `M${place}${marker}`).join(''),
      };
    }),
  };
}

function horizontal(
  values: readonly string[],
  from: number,
  to: number,
): { xOf: (value: string) => number; xTicks: Layout['xTicks'] } {
  const at = (share: number): number => from + share * (to - from);
  if (values.length > CATEGORIES_MAX && areNumbers(values)) {
    const { shareOf, ticks } = scaleOf(values.map(Number), true);
    return {
      xOf: (value) => at(shareOf(Number(value))),
      xTicks: ticks.map((tick) => [at(shareOf(tick)), tickText(tick)]),
    };
  }
  const places = new Map(
    values.map((value, index) => [
      value,
      at(values.length === 1 ? 0.5 : index / (values.length - 1)),
    ]),
  );
  const every = values.length > CATEGORIES_MAX ? Math.ceil(values.length / 4) : 1;
  const labelled = values.filter((_, index) => index % every === 0);
  const letters = Math.min(10, Math.floor((to - from + 2 * INSET) / labelled.length / LETTER_PX));
  return {
    xOf: (value) => places.get(value)!,
    xTicks: labelled.map((value) => [places.get(value)!, fitWidth(value, letters)]),
  };
}
