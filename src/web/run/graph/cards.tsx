/**
 * The cards of the graph. A card shows one module, a matrix as a grid, or a group of similar
 * modules: as a list, as tiles or, if there are many, as totals.
 */
import { useMemo } from 'preact/hooks';
import { grouped } from '../../../core/text/count.ts';
import { shortDuration } from '../../../core/text/duration.ts';
import { setQuery } from '../../route.ts';
import { Bar } from '../../ui/components.tsx';
import { termsText } from '../../ui/format.ts';
import { statuses, StatusIcon } from '../../ui/icon.tsx';
import { captionOf, statusOf } from '../module-status.ts';
import { states, type RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import type { Box } from '../squares.ts';
import { sumOf, type Step } from '../steps.ts';
import type { Size } from './geometry.ts';
import { MATRIX_ITEMS_MAX, matrixOf, type Matrix } from './matrix.ts';
import { titleWidth } from './title-width.ts';

/** Groups of up to this many modules list them. */
const LISTED_MAX = 12;
/** Longer lists have two columns. */
const COLUMN_ROWS_MAX = 6;
const TILES_PER_ROW = 10;
/** These sizes in pixels mirror the style sheet. The width of a character of code is an estimate. */
const PX = { head: 39, row: 36, column: 104, tile: 28, code: 6.8 };

export type Shape =
  | { readonly kind: 'module' | 'tiles' | 'totals' }
  | { readonly kind: 'list'; readonly labels: readonly string[] }
  | { readonly kind: 'matrix'; readonly matrix: Matrix };

export function shapeOf({ members }: Step, model: RunModel): Shape {
  if (members.length === 1) return { kind: 'module' };
  if (members.length > MATRIX_ITEMS_MAX) return { kind: 'totals' };
  const labels = members.map((module) => {
    const [title, parent] = [model.titles[module]!, model.names[model.itemOf[module]!]];
    const isNamedItem = parent !== undefined && title.startsWith(`${parent} (`);
    return isNamedItem ? title.slice(parent.length + 2, -1) : title;
  });
  const matrix = matrixOf(labels);
  if (matrix !== undefined) return { kind: 'matrix', matrix };
  return members.length <= LISTED_MAX ? { kind: 'list', labels } : { kind: 'tiles' };
}

function clamped(min: number, value: number, max: number): number {
  return Math.round(Math.max(min, Math.min(value, max)));
}

function longest(texts: readonly string[]): number {
  return Math.max(...texts.map(({ length }) => length));
}

function labelWidth({ rows }: Matrix): number {
  return clamped(56, longest(rows.map(({ label }) => label)) * PX.code + 12, 150);
}

/**
 * Returns the size of a card. It does not depend on the modules' states, so the graph does not
 * shift as the run progresses.
 * @param widthMax The width of the page if the graph runs downwards, or else undefined.
 */
export function sizeOf(step: Step, shape: Shape, model: RunModel, widthMax?: number): Size {
  const fitted = (width: number): number => Math.min(width, widthMax ?? width);
  switch (shape.kind) {
    case 'module': {
      const text = titleWidth(model.titles[step.members[0]!]!);
      const terms = termsText(model.termsOf(step.members[0]!));
      // The second line has the duration, the node and the terms.
      const widthMin = terms === '' ? 176 : 220;
      return widthMax === undefined
        ? { width: clamped(widthMin, text + 58, 280), height: 52 }
        : { width: clamped(widthMin - 32, text + 46, Math.min(300, widthMax)), height: 44 };
    }
    case 'totals':
      return { width: fitted(clamped(250, titleWidth(step.name) + 170, 340)), height: 92 };
    case 'tiles':
      return {
        width: TILES_PER_ROW * PX.tile + 14,
        height: PX.head + Math.ceil(step.members.length / TILES_PER_ROW) * PX.tile + 14,
      };
    case 'list': {
      const columns = shape.labels.length > COLUMN_ROWS_MAX ? 2 : 1;
      const width = columns * clamped(150, longest(shape.labels) * PX.code + 178, 320) + 18;
      const rows = Math.ceil(shape.labels.length / columns);
      return { width: fitted(Math.max(250, width)), height: PX.head + rows * PX.row + 14 };
    }
    case 'matrix': {
      const { columns, rows } = shape.matrix;
      const cell = clamped(PX.column, longest(columns) * PX.code + 22, 150);
      const width = Math.max(320, labelWidth(shape.matrix) + columns.length * cell + 28);
      return {
        width: Math.max(fitted(width), labelWidth(shape.matrix) + columns.length * 80),
        height: PX.head + rows.length * PX.row + 42,
      };
    }
  }
}

function captionWithNode(model: RunModel, module: number): string {
  return [captionOf(model, module), model.nodeOf(module)].filter(Boolean).join(' · ');
}

interface CardProps {
  readonly model: RunModel;
  readonly step: Step;
  readonly shape: Shape;
  readonly box: Box;
  /** The name of the selected module. */
  readonly chosen: string;
  /** The matrix keys of the step's items, or none if they are unknown. */
  readonly keys: readonly string[];
  /** Names the step's wave and dependencies, for users who cannot see the drawing. */
  readonly description: string;
}

export function GraphCard({ model, step, shape, box, chosen, keys, description }: CardProps) {
  const { counts, typicalMs, slowestMs } = useMemo(
    () => sumOf(step, model),
    [step, model, changes.value],
  );
  const { members } = step;
  const first = members[0]!;
  const style = {
    transform: `translate(${box.x}px, ${box.y}px)`,
    width: `${box.width}px`,
    height: `${box.height}px`,
  };
  // For items, show the condition of their `foreach` module, which applies to all of them.
  const terms = termsText(model.termsOf(model.itemOf[first] === -1 ? first : model.itemOf[first]!));
  const tip = [step.name, description, terms].filter(Boolean).join('\n');
  const opener = (module: number) =>
    ({
      type: 'button',
      'aria-current': model.names[module] === chosen ? true : undefined,
      onClick: () => setQuery({ module: model.names[module]! }, true),
    }) as const;
  if (shape.kind === 'module') {
    const status = statusOf(model, first);
    return (
      <button {...opener(first)} class={`module is-${status}`} style={style} title={tip}>
        <StatusIcon state={status} />
        <span>
          <b class="clip">{model.titles[first]}</b>{' '}
          <span class="sub clip">
            {status === 'approval' ? 'Approval' : captionWithNode(model, first)}
            {terms === '' ? '' : ` · ${terms}`}
          </span>
        </span>
      </button>
    );
  }
  const cell = (module: number, label?: string) => {
    const status = statusOf(model, module);
    return (
      <button
        {...opener(module)}
        key={module}
        class={`cell ${statuses[status][1]}`}
        title={[model.titles[module], model.nodeOf(module)].filter(Boolean).join(' on ')}
      >
        <span class="hidden-label">{model.titles[module]}</span> <StatusIcon state={status} />{' '}
        {label === undefined ? null : (
          <code class="clip grow" aria-hidden="true">
            {label}
          </code>
        )}
        {shape.kind === 'tiles' ? null : (
          <span class="clip">
            {(shape.kind === 'list' ? captionWithNode : captionOf)(model, module)}
          </span>
        )}
      </button>
    );
  };
  const state = states.find((one) => counts[one] > 0) ?? 'waiting';
  const [, tone, word] = statuses[state];
  const matrix = shape.kind === 'matrix' ? shape.matrix : undefined;
  const keysOf = (axes: readonly number[]): string[] => axes.flatMap((axis) => keys[axis] ?? []);
  return (
    <div class={`group ${tone}`} style={style}>
      <button
        type="button"
        class="card-head"
        title={tip}
        onClick={() => setQuery({ tab: 'modules', step: step.key }, true)}
      >
        <StatusIcon state={state} label="" />
        <b class="clip">{step.name}</b>{' '}
        <span class="muted small clip grow">
          {(matrix && keysOf([...matrix.rowAxes, matrix.columnAxis]).join(' × ')) || terms}
        </span>{' '}
        <span class="small num">
          <span class="toned">
            {grouped(counts[state])} {word.toLowerCase()}
          </span>
          {counts[state] < members.length ? (
            <span class="muted"> of {grouped(members.length)}</span>
          ) : null}
        </span>
      </button>
      {matrix ? (
        <table class="matrix">
          <thead>
            <tr>
              <th class="muted clip" style={{ width: `${labelWidth(matrix)}px` }}>
                {keysOf(matrix.rowAxes).join(', ') || <span class="hidden-label">Row</span>}
              </th>
              {matrix.columns.map((column) => (
                <th key={column} scope="col" class="clip" title={column}>
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {matrix.rows.map(({ label, cells }) => (
              <tr key={label}>
                <th scope="row" class="clip" title={label}>
                  {label}
                </th>
                {cells.map((item, column) => (
                  <td key={column}>
                    {item === undefined ? (
                      <span class="cell none">Excluded</span>
                    ) : (
                      cell(members[item]!)
                    )}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      ) : shape.kind === 'list' ? (
        <div class={members.length > COLUMN_ROWS_MAX ? 'group-cells paired' : 'group-cells'}>
          {members.map((module, index) => cell(module, shape.labels[index]))}
        </div>
      ) : shape.kind === 'tiles' ? (
        <div class="group-cells tiles">{members.map((module) => cell(module))}</div>
      ) : (
        <div class="group-totals">
          <Bar counts={counts} />
          <span class="sub clip">
            {counts.done + counts.failed === 0
              ? 'None finished'
              : `Typically ${shortDuration(typicalMs)} · slowest ${shortDuration(slowestMs)}`}
          </span>
        </div>
      )}
    </div>
  );
}
