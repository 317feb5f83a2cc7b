/** Draws the dependency graph of a run, with one card for each group of similar modules. */
import { useSignal } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { grouped } from '../../../core/text/count.ts';
import { query } from '../../route.ts';
import { Button } from '../../ui/button.tsx';
import { statuses, StatusIcon } from '../../ui/icon.tsx';
import { states, type RunModel } from '../run-model.ts';
import { changes } from '../run-store.ts';
import { around, stepsOf, type Step } from '../steps.ts';
import { GraphCard, shapeOf, sizeOf } from './cards.tsx';
import { draw, nearest } from './geometry.ts';
import { layersOf } from './layers.ts';
import { useMatrixKeys } from './matrix-keys.ts';

const CARDS_MAX = 150;
const LINES_AROUND = 2;
/** The maximum number of dependencies that a card's tooltip names. */
const NAMES_MAX = 6;
/** The space around the drawing, in pixels. */
const MARGIN = 24;
/** The graph shrinks to this scale to fit the page. If that is not enough, it scrolls. */
const FIT_MIN = 0.75;
const ZOOM = { min: 0.2, max: 1.6, step: 1.25 };

const directions: Readonly<Record<string, readonly [x: number, y: number] | undefined>> = {
  ArrowLeft: [-1, 0],
  ArrowRight: [1, 0],
  ArrowUp: [0, -1],
  ArrowDown: [0, 1],
};

export function Graph({ model, chosen }: { model: RunModel; chosen: string }) {
  // Subscribe to changes explicitly, because the model is mutated in place.
  void changes.value;
  const frame = useRef<HTMLDivElement>(null);
  const frameWidth = useSignal(0);
  const zoom = useSignal<number | undefined>(undefined);
  useLayoutEffect(() => {
    const look = (): void => void (frameWidth.value = frame.current!.offsetWidth - MARGIN);
    look();
    const observer = new ResizeObserver(() => requestAnimationFrame(() => frame.current && look()));
    observer.observe(frame.current!);
    return () => observer.disconnect();
  }, []);
  const { list, stepOf } = stepsOf(model);
  const own = stepOf[model.positionOf(chosen || query('step')) ?? -1];
  // Choose the step of interest only once, so that the graph does not shift as the run progresses.
  const first = useMemo(() => stepOf[firstOfInterest(model)]!, [list]);
  const centre = list.length <= CARDS_MAX ? -1 : (own ?? first);
  const { shown, steps, needs, shapes } = useMemo(() => {
    const shown = centre === -1 ? [...list.keys()] : around(list, centre, LINES_AROUND, CARDS_MAX);
    const cards = new Map(shown.map((position, card) => [position, card]));
    const steps = shown.map((position) => list[position]!);
    return {
      shown,
      steps,
      needs: steps.map((step) => step.needs.flatMap((need) => cards.get(need) ?? [])),
      shapes: steps.map((step) => shapeOf(step, model)),
    };
  }, [list, centre]);
  const waves = useMemo(() => layersOf(list.map((step) => step.needs)).map((at) => at + 1), [list]);
  const room = frameWidth.value;
  const drawing = useMemo(() => {
    if (room <= 0) return undefined;
    const drawn = (isDown: boolean) => {
      const widthMax = isDown ? room : undefined;
      const sizes = steps.map((step, card) => sizeOf(step, shapes[card]!, model, widthMax));
      return { ...draw(needs, sizes, isDown), isDown };
    };
    const right = drawn(false);
    if (right.width * FIT_MIN <= room) return right;
    const down = drawn(true);
    return down.width < right.width ? down : right;
  }, [steps, room]);
  const fit = Math.min(1, room / (drawing?.width ?? 1));
  const scale = zoom.value ?? Math.max(FIT_MIN, fit);
  const zoomTo = (wanted: number) => () =>
    (zoom.value = Math.max(ZOOM.min, Math.min(wanted, ZOOM.max)));
  useLayoutEffect(() => {
    const box = drawing?.boxes[shown.indexOf(own ?? first)];
    const { clientWidth, clientHeight } = frame.current!;
    if (box === undefined) return;
    frame.current!.scrollTo(
      (box.x + box.width / 2) * scale - clientWidth / 2,
      (box.y + box.height / 2) * scale - clientHeight / 2,
    );
  }, [drawing, scale]);
  const keys = useMatrixKeys(
    model,
    shapes.some(({ kind }) => kind === 'matrix'),
  );
  const onKeyDown = (event: KeyboardEvent): void => {
    const direction = directions[event.key];
    const buttons = [...frame.current!.querySelectorAll('button')];
    const from = buttons.indexOf(document.activeElement as HTMLButtonElement);
    if (direction === undefined || from === -1) return;
    event.preventDefault();
    const boxes = buttons.map((button) => button.getBoundingClientRect());
    buttons[nearest(boxes, from, ...direction)]?.focus();
  };
  return (
    <section class="card canvas run-graph" aria-label="Graph">
      {centre === -1 ? null : (
        <p class="card-head soft">
          This graph is too large to draw. Showing {list[centre]!.name} and the modules around it.
        </p>
      )}
      <div class="graph" ref={frame} onKeyDown={onKeyDown}>
        {drawing === undefined ? null : (
          <div
            style={{ width: `${drawing.width * scale}px`, height: `${drawing.height * scale}px` }}
          >
            <div class={drawing.isDown ? 'drawing down' : 'drawing'} style={{ scale: `${scale}` }}>
              <svg class="edges" width="1" height="1" aria-hidden="true">
                {drawing.edges.map(({ from, to, path, head }) => (
                  <g
                    key={`${from} ${to}`}
                    class={[shown[from], shown[to]].includes(own) ? 'lit' : ''}
                  >
                    <path d={path} class={isSkipped(steps[to]!, model) ? 'unused' : ''} />
                    <path d={head} />
                  </g>
                ))}
              </svg>
              {drawing.layers.map(({ start, depth, cards }) => (
                <span
                  key={start}
                  class="wave"
                  style={
                    drawing.isDown
                      ? { top: `${start}px` }
                      : { left: `${start}px`, width: `${depth}px` }
                  }
                >
                  {waveHeading(cards.map((card) => waves[shown[card]!]!))}
                </span>
              ))}
              {steps.map((step, card) => (
                <GraphCard
                  key={step.key}
                  model={model}
                  step={step}
                  shape={shapes[card]!}
                  box={drawing.boxes[card]!}
                  chosen={chosen}
                  keys={keys?.get(step.key) ?? []}
                  description={[`Wave ${waves[shown[card]!]}`, dependenciesOf(step, list)]
                    .filter(Boolean)
                    .join('\n')}
                />
              ))}
            </div>
          </div>
        )}
      </div>
      <ul class="legend">
        {states
          .filter((state) => model.counts[state] > 0)
          .map((state) => (
            <li key={state}>
              <StatusIcon state={state} label="" />
              {grouped(model.counts[state])} {statuses[state][2].toLowerCase()}
            </li>
          ))}
      </ul>
      <div class="canvas-tools">
        <Button
          class="square small"
          icon="minus"
          label="Zoom out"
          onClick={zoomTo(scale / ZOOM.step)}
        />
        <Button
          class="square small"
          icon="plus"
          label="Zoom in"
          onClick={zoomTo(scale * ZOOM.step)}
        />
        <Button class="square small" icon="fit" label="Fit to view" onClick={zoomTo(fit)} />
      </div>
    </section>
  );
}

/** Returns the first failed module, or else the first running one, or else the first of all. */
function firstOfInterest({ phases }: RunModel): number {
  const failed = phases.indexOf('failed');
  return failed === -1 ? Math.max(0, phases.indexOf('running')) : failed;
}

/** A layer has several waves only if a part of the graph is shown. */
function waveHeading(waves: readonly number[]): string {
  const [first, last] = [Math.min(...waves), Math.max(...waves)];
  return first === last ? `Wave ${first}` : `Waves ${first} to ${last}`;
}

function isSkipped({ members }: Step, { phases }: RunModel): boolean {
  return members.every((module) => phases[module] === 'skipped');
}

function dependenciesOf({ needs }: Step, steps: readonly Step[]): string {
  if (needs.length === 0) return '';
  const names = needs.slice(0, NAMES_MAX).map((need) => steps[need]!.name);
  const more = needs.length > NAMES_MAX ? ` and ${grouped(needs.length - NAMES_MAX)} more` : '';
  return `Depends on ${names.join(', ')}${more}`;
}
