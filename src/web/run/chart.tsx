/** A canvas chart of modules that supports hovering, clicking and arrow keys. */
import { signal, type Signal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Canvas } from '../ui/canvas.ts';
import { timeOf } from './module-status.ts';
import { Badge } from '../ui/components.tsx';
import { setQuery } from '../route.ts';
import { stateOf, type RunModel } from './run-model.ts';
import type { Arrow, Box } from './squares.ts';

/**
 * The layout of a chart at one width. Each drawn shape is identified by a number. For a module,
 * that number is its index in the run.
 */
export interface ChartLayout {
  readonly height: number;
  at(x: number, y: number): number | undefined;
  boxOf(painted: number): Box | undefined;
  next(painted: number | undefined, arrow: Arrow): number | undefined;
}

const arrows: ReadonlySet<string> = new Set<Arrow>([
  'ArrowLeft',
  'ArrowRight',
  'ArrowUp',
  'ArrowDown',
]);

const isDark = matchMedia('(prefers-color-scheme: dark)');

export function Chart<Kind extends ChartLayout>({
  label,
  model,
  chosen,
  make,
  paint,
  moduleOf = (painted) => painted,
  say,
  choosePart,
}: {
  label: string;
  model: RunModel;
  /** The name of the selected module. */
  chosen: string;
  make: (width: number) => Kind;
  paint: (places: Kind, canvas: Canvas) => void;
  /** Maps the number of a drawn shape to the index of its module. By default they are equal. */
  moduleOf?: (painted: number) => number;
  /**
   * Returns the text shown after the module's name for a drawn shape. The default is the module's
   * node and duration.
   */
  say?: (painted: number) => string;
  /** Called when the user drags across a horizontal range. If omitted, dragging is disabled. */
  choosePart?: (places: Kind, from: number, to: number) => void;
}) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const view = useRef(signal({ width: 0, isDark: isDark.matches })).current;
  const pointed = useRef(signal<number | undefined>(undefined)).current;
  useLayoutEffect(() => {
    const look = (): void => {
      view.value = { width: canvas.current!.parentElement!.clientWidth, isDark: isDark.matches };
    };
    const observer = new ResizeObserver(look);
    observer.observe(canvas.current!.parentElement!);
    isDark.addEventListener('change', look);
    return () => {
      observer.disconnect();
      isDark.removeEventListener('change', look);
    };
  }, [view]);
  const { width } = view.value;
  const places = width === 0 ? undefined : make(width);
  useLayoutEffect(() => {
    if (places !== undefined) paint(places, prepared(canvas.current!, width, places.height));
  });
  const choose = (painted: number | undefined): void => {
    if (painted !== undefined) setQuery({ module: model.names[moduleOf(painted)]! }, true);
  };
  const part = useRef(signal<Part | undefined>(undefined)).current;
  const wasDrawn = useRef(false);
  const onPointerDown = (event: PointerEvent): void => {
    wasDrawn.current = false;
    if (choosePart === undefined || event.button !== 0) return;
    part.value = { from: event.offsetX, to: event.offsetX };
    canvas.current!.setPointerCapture(event.pointerId);
  };
  const onPointerMove = (event: PointerEvent): void => {
    pointed.value = under(event);
    const begun = part.peek();
    if (begun !== undefined) part.value = { ...begun, to: event.offsetX };
  };
  const onPointerUp = (): void => {
    const drawn = part.peek();
    part.value = undefined;
    if (drawn === undefined || places === undefined || !isPart(drawn)) return;
    wasDrawn.current = true;
    choosePart?.(places, Math.min(drawn.from, drawn.to), Math.max(drawn.from, drawn.to));
  };
  const under = ({ offsetX, offsetY }: MouseEvent): number | undefined =>
    places?.at(offsetX, offsetY);
  const onKeyDown = (event: KeyboardEvent): void => {
    // Use `peek` to avoid subscribing. The hovered item changes on every pointer move, and the
    // chart must not repaint each time.
    const from = pointed.peek() ?? model.positionOf(chosen);
    if (event.key === 'Enter' || event.key === ' ') choose(from);
    else if (arrows.has(event.key)) pointed.value = places?.next(from, event.key as Arrow);
    else return;
    event.preventDefault();
  };
  return (
    <div class="picture">
      <div
        class="painted"
        role="application"
        aria-label={`${label}. Use the arrow keys to move between modules and Enter to open one.`}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <canvas
          ref={canvas}
          class={choosePart === undefined ? '' : 'parts'}
          onPointerDown={onPointerDown}
          onPointerMove={onPointerMove}
          onPointerUp={onPointerUp}
          onPointerCancel={() => (part.value = undefined)}
          onPointerLeave={() => (pointed.value = undefined)}
          onClick={(event) => wasDrawn.current || choose(under(event))}
        />
        <Drawn part={part} height={places?.height ?? 0} />
        <Frame box={places?.boxOf(model.positionOf(chosen) ?? -1)} class="chosen" />
        <Pointed places={places} pointed={pointed} />
      </div>
      <Named
        model={model}
        pointed={pointed}
        chosen={chosen}
        moduleOf={moduleOf}
        say={say ?? ((module) => placeAndTime(model, module))}
      />
    </div>
  );
}

type Pointer = Signal<number | undefined>;

/** The horizontal range that the user is dragging across, in pixels. */
interface Part {
  readonly from: number;
  readonly to: number;
}

/** A shorter drag is treated as a click. */
const PART_PX_MIN = 6;

function isPart({ from, to }: Part): boolean {
  return Math.abs(to - from) >= PART_PX_MIN;
}

function Drawn({ part, height }: { part: Signal<Part | undefined>; height: number }) {
  if (part.value === undefined || !isPart(part.value)) return null;
  const { from, to } = part.value;
  const box = { x: Math.min(from, to), y: 0, width: Math.abs(to - from), height };
  return <Frame box={box} class="part" />;
}

function Pointed({ places, pointed }: { places: ChartLayout | undefined; pointed: Pointer }) {
  return <Frame box={places?.boxOf(pointed.value ?? -1)} class="pointed" />;
}

function Named({
  model,
  pointed,
  chosen,
  moduleOf,
  say,
}: {
  model: RunModel;
  pointed: Pointer;
  chosen: string;
  moduleOf: (painted: number) => number;
  say: (painted: number) => string;
}) {
  const painted = pointed.value ?? model.positionOf(chosen);
  if (painted === undefined)
    return (
      <p class="named muted" role="status">
        Point at a module for its details, or select it to open it.
      </p>
    );
  const module = moduleOf(painted);
  return (
    <p class="named" role="status">
      <bdi>{model.titles[module]}</bdi> <Badge state={stateOf(model.phases[module]!)} />{' '}
      <span class="soft">{say(painted)}</span>
    </p>
  );
}

function placeAndTime(model: RunModel, module: number): string {
  return [model.nodeOf(module), timeOf(model, module)].filter((part) => part !== '').join(' · ');
}

function Frame({ box, class: look }: { box: Box | undefined; class: string }) {
  if (box === undefined) return null;
  const { x, y, width, height } = box;
  return (
    <div
      class={`frame ${look}`}
      style={{
        transform: `translate(${x}px, ${y}px)`,
        width: `${width}px`,
        height: `${height}px`,
      }}
    />
  );
}

/** Resizes and clears the canvas, scaling it for high-density displays. */
function prepared(canvas: HTMLCanvasElement, width: number, height: number): Canvas {
  const ratio = devicePixelRatio;
  const [wide, high] = [Math.round(width * ratio), Math.round(height * ratio)];
  if (canvas.width !== wide || canvas.height !== high) {
    canvas.width = wide;
    canvas.height = high;
    canvas.style.width = `${width}px`;
    canvas.style.height = `${height}px`;
  }
  const draw = canvas.getContext('2d')!;
  draw.setTransform(ratio, 0, 0, ratio, 0, 0);
  draw.clearRect(0, 0, width, height);
  const style = getComputedStyle(canvas);
  const families = { font: style.fontFamily, 'font-mono': style.getPropertyValue('--font-mono') };
  const colours = new Map<string, string>();
  const colour = (name: string): string => {
    if (!colours.has(name)) {
      // A canvas does not understand `light-dark()`, so the browser resolves it as a text colour.
      canvas.style.color = `var(--${name})`;
      colours.set(name, style.color);
    }
    return colours.get(name)!;
  };
  return {
    draw,
    width,
    colour,
    font: (weight, sizePx, family = 'font') => `${weight} ${sizePx}px ${families[family]}`,
  };
}
