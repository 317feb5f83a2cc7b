/**
 * The Dependencies tab of a run. It draws the dependency graph with one card per step, which is a
 * group of similar modules.
 */
import { signal } from '@preact/signals';
import { useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { layOut, type Layout, type Line } from './layers.ts';
import { Bar } from '../ui/components.tsx';
import { setQuery } from '../route.ts';
import { states, type RunModel } from './run-model.ts';
import { changes } from './run-store.ts';
import { around, stepsOf, sumOf, type Step, type Steps } from './steps.ts';
import { amount, duration, grouped, stateSigns, termsText } from '../ui/format.ts';

const CARDS_MAX = 150;
const LINES_AROUND = 2;
/** Maximum number of dependencies or dependents listed by name. */
const NAMES_MAX = 6;
const CARD = { width: 190, height: 84 };
/** The gap between layers is larger than the gap between cards, to leave space for the edges. */
const GAP = { layers: 46, cards: 14 };
/** Below this width the graph runs from top to bottom instead of from left to right. */
const WIDE_PX = 700;

interface Point {
  readonly x: number;
  readonly y: number;
}

export function StepsView({
  model,
  step,
  chosen,
}: {
  model: RunModel;
  /** The key of the selected step, or '' for none. */
  step: string;
  /** The name of the selected module. */
  chosen: string;
}) {
  const frame = useRef<HTMLDivElement>(null);
  const width = useRef(signal(0)).current;
  useLayoutEffect(() => {
    const look = (): void => void (width.value = frame.current!.clientWidth);
    look();
    const observer = new ResizeObserver(look);
    observer.observe(frame.current!);
    return () => observer.disconnect();
  }, [width]);
  const steps = stepsOf(model);
  const own = stepAt(model, steps, step === '' ? chosen : step);
  const isFolded = steps.list.length <= CARDS_MAX;
  // Choose the step to centre the graph on only once, so that the graph does not shift as the run
  // progresses.
  const first = useMemo(() => firstOfInterest(model, steps), [steps]);
  const centre = isFolded ? -1 : (own ?? first);
  const { shown, layout } = useMemo(() => {
    const shown = isFolded
      ? [...steps.list.keys()]
      : around(steps.list, centre, LINES_AROUND, CARDS_MAX);
    const places = new Map(shown.map((position, card) => [position, card]));
    const needs = shown.map((position) =>
      steps.list[position]!.needs.flatMap((need) => places.get(need) ?? []),
    );
    return { shown, layout: layOut(needs) };
  }, [steps, centre]);
  return (
    <>
      {isFolded ? null : (
        <p class="soft">
          This run has {amount(steps.list.length, 'step')}, too many to draw. Showing{' '}
          {steps.list[centre]!.name} and the steps around it.
        </p>
      )}
      <div class="steps" ref={frame}>
        {width.value === 0 ? null : (
          <Cards
            model={model}
            steps={steps.list}
            shown={shown}
            layout={layout}
            isDown={width.value < WIDE_PX}
            own={own}
          />
        )}
      </div>
      {own === undefined ? null : <Ties steps={steps.list} own={own} />}
    </>
  );
}

function stepAt(model: RunModel, { stepOf }: Steps, name: string): number | undefined {
  const module = model.positionOf(name);
  return module === undefined ? undefined : stepOf[module];
}

/**
 * Returns the step to focus initially: the first with a failed module, or else the first with a
 * running one.
 */
function firstOfInterest(model: RunModel, { stepOf }: Steps): number {
  const found = (['failed', 'running'] as const)
    .map((state) => model.matching({ text: '', state })[0])
    .find((module) => module !== undefined);
  return stepOf[found ?? 0]!;
}

/** Lists the selected step's dependencies and dependents as text. */
function Ties({ steps, own }: { steps: readonly Step[]; own: number }) {
  const { name, needs } = steps[own]!;
  const neededBy = steps.filter((other) => other.needs.includes(own));
  return (
    <p>
      <strong>{name}</strong> depends on: {listed(needs.map((need) => steps[need]!))}. Required by:{' '}
      {listed(neededBy)}.
    </p>
  );
}

function listed(steps: readonly Step[]): string {
  if (steps.length === 0) return 'none';
  const names = steps.slice(0, NAMES_MAX).map(({ name }) => name);
  if (steps.length > NAMES_MAX) names.push(amount(steps.length - NAMES_MAX, 'other step'));
  return names.join(', ');
}

function Cards({
  model,
  steps,
  shown,
  layout,
  isDown,
  own,
}: {
  model: RunModel;
  steps: readonly Step[];
  /** The positions of the steps that are drawn as cards. */
  shown: readonly number[];
  layout: Layout;
  isDown: boolean;
  own: number | undefined;
}) {
  const along = isDown ? CARD.height : CARD.width;
  const across = (isDown ? CARD.width : CARD.height) + GAP.cards;
  const pointOf = (layer: number, at: number): Point => {
    const forth = layer * (along + GAP.layers);
    return isDown ? { x: at * across, y: forth } : { x: forth, y: at * across };
  };
  const size = pointOf(layout.layers, layout.width);
  const box = {
    width: size.x - (isDown ? 0 : GAP.layers) + 2,
    height: size.y - (isDown ? GAP.layers : 0) + 2,
  };
  const isTied = (card: number): boolean => {
    if (own === undefined) return false;
    const position = shown[card]!;
    return steps[own]!.needs.includes(position) || steps[position]!.needs.includes(own);
  };
  const cards = useRef<HTMLDivElement>(null);
  const onKeyDown = (event: KeyboardEvent): void => {
    const direction = directions[event.key];
    const buttons = [...cards.current!.querySelectorAll<HTMLElement>('button')];
    const from = buttons.indexOf(document.activeElement as HTMLElement);
    if (direction === undefined || from === -1) return;
    event.preventDefault();
    const points = layout.cards.map(({ layer, at }) => pointOf(layer, at));
    buttons[nearest(points, from, direction)]?.focus();
  };
  return (
    <div
      class="cards"
      ref={cards}
      onKeyDown={onKeyDown}
      style={{ width: `${box.width}px`, height: `${box.height}px` }}
    >
      <svg {...box} aria-hidden="true">
        {layout.lines.map((line) => (
          <path
            key={`${line.from} ${line.to}`}
            class={shown[line.from] === own || shown[line.to] === own ? 'lit' : ''}
            d={pathOf(line, layout, pointOf, along, isDown)}
          />
        ))}
      </svg>
      {layout.cards.map(({ layer, at }, card) => {
        const position = shown[card]!;
        const { x, y } = pointOf(layer, at);
        return (
          <Card
            key={steps[position]!.key}
            model={model}
            step={steps[position]!}
            at={isDown ? { x: x - CARD.width / 2, y } : { x, y: y - CARD.height / 2 }}
            look={position === own ? 'chosen' : isTied(card) ? 'tied' : ''}
          />
        );
      })}
    </div>
  );
}

const directions: Readonly<Record<string, Point | undefined>> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

/**
 * Returns the card that an arrow key moves to, or -1 if there is none. It prefers cards that are
 * close and straight ahead.
 */
function nearest(points: readonly Point[], from: number, { x, y }: Point): number {
  const start = points[from]!;
  let [found, least] = [-1, Infinity];
  for (const [card, point] of points.entries()) {
    const [right, down] = [point.x - start.x, point.y - start.y];
    const ahead = right * x + down * y;
    const aside = Math.abs(right * y) + Math.abs(down * x);
    if (ahead <= 1 || ahead + 2 * aside >= least) continue;
    [found, least] = [card, ahead + 2 * aside];
  }
  return found;
}

/**
 * Returns the SVG path of an edge. The path curves between layers and runs straight through any
 * layers that it crosses.
 */
function pathOf(
  { from, through }: Line,
  { cards }: Layout,
  pointOf: (layer: number, at: number) => Point,
  along: number,
  isDown: boolean,
): string {
  const first = cards[from]!.layer;
  const ends = through.map((at, index) => {
    const near = pointOf(first + index, at);
    const far = isDown ? { x: near.x, y: near.y + along } : { x: near.x + along, y: near.y };
    return { near, far };
  });
  const text = (...points: readonly Point[]): string =>
    points.map(({ x, y }) => `${Math.round(x)} ${Math.round(y)}`).join(' ');
  let path = `M${text(ends[0]!.far)}`;
  for (const [index, { near, far }] of ends.slice(1).entries()) {
    const start = ends[index]!.far;
    const half = GAP.layers / 2;
    path += isDown
      ? `C${text({ x: start.x, y: start.y + half }, { x: near.x, y: near.y - half }, near)}`
      : `C${text({ x: start.x + half, y: start.y }, { x: near.x - half, y: near.y }, near)}`;
    if (index + 2 < ends.length) path += `L${text(far)}`;
  }
  return path;
}

function Card({
  model,
  step,
  at,
  look,
}: {
  model: RunModel;
  step: Step;
  at: Point;
  look: '' | 'chosen' | 'tied';
}) {
  const { counts, typicalMs, slowestMs } = useMemo(
    () => sumOf(step, model),
    [step, model, changes.value],
  );
  const { length } = step.members;
  const isOne = length === 1;
  const isChosen = look === 'chosen';
  const telling = states.find((state) => counts[state] > 0) ?? 'waiting';
  const [sign, word] = stateSigns[telling];
  const took =
    counts.done + counts.failed === 0
      ? ''
      : isOne
        ? duration(slowestMs)
        : `${duration(typicalMs)}, slowest ${duration(slowestMs)}`;
  const first = step.members[0]!;
  // For items, show the condition of their `foreach` module, which applies to all of them.
  const terms = termsText(model.termsOf(model.itemOf[first] === -1 ? first : model.itemOf[first]!));
  const choose = (): void =>
    setQuery({ step: isChosen ? '' : step.key, module: isOne && !isChosen ? step.key : '' }, true);
  return (
    <button
      type="button"
      class={`card ${look}`}
      aria-pressed={isChosen}
      style={{
        transform: `translate(${at.x}px, ${at.y}px)`,
        width: `${CARD.width}px`,
        height: `${CARD.height}px`,
      }}
      onClick={choose}
    >
      <span class="name" title={step.name}>
        <strong>{step.name}</strong>
      </span>
      <span class="soft">
        {isOne ? '' : `× ${grouped(length)} `}
        <span class={telling}>
          {sign} {counts[telling] === length ? '' : grouped(counts[telling])} {word}
        </span>
      </span>
      <Bar counts={counts} />
      <span class="soft" title={terms}>
        {[terms, took].filter((text) => text !== '').join(' · ')}
      </span>
    </button>
  );
}
