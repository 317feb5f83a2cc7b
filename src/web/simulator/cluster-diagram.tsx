/**
 * An interactive diagram of the simulated cluster. It shows nodes and links, and the user can draw
 * a line to partition the network.
 */
import { useSignal } from '@preact/signals';
import { useRef } from 'preact/hooks';
import type { ExecutionView, MachineView, SessionView } from '../../../sim/browser/view.ts';
import { MessageTraffic } from './message-traffic.tsx';
import { appearanceOf } from './node-appearance.ts';
import { nodePositions, sidesOf, type Point, type Stroke } from './node-positions.ts';

/** A drag shorter than this fraction of the diagram is treated as a click. */
const STROKE_MIN = 0.08;
/** A node with more slots than this shows a count instead of individual slots. */
const SLOTS_DRAWN_MAX = 4;
/**
 * With more nodes than this, nodes are drawn small, and only the leader's links and broken links
 * are drawn.
 */
const LARGE_MAX = 7;
/**
 * The maximum length of a node's label when nodes are drawn small. A shortened label keeps the
 * end of the name, because that is where names usually differ.
 */
const NAME_MAX = 6;

export function ClusterDiagram({
  view,
  chosen,
  choose,
  part,
}: {
  view: SessionView;
  /** The index of the selected node, or -1 for none. */
  chosen: number;
  choose: (machine: number) => void;
  part: (sides: readonly (readonly number[])[]) => void;
}) {
  const ring = useRef<HTMLDivElement>(null);
  const stroke = useSignal<Stroke | undefined>(undefined);
  const places = nodePositions(view.machines.length);
  const sides = stroke.value === undefined ? undefined : sidesOf(places, stroke.value);
  const pointAt = ({ clientX, clientY }: PointerEvent): Point => {
    const { left, top, width, height } = ring.current!.getBoundingClientRect();
    return { x: (clientX - left) / width, y: (clientY - top) / height };
  };
  const begin = (event: PointerEvent): void => {
    if (event.button !== 0 || (event.target as Element).closest('button') !== null) return;
    (event.currentTarget as Element).setPointerCapture(event.pointerId);
    const at = pointAt(event);
    stroke.value = { from: at, to: at };
  };
  const draw = (event: PointerEvent): void => {
    if (stroke.value !== undefined) stroke.value = { from: stroke.value.from, to: pointAt(event) };
  };
  const end = (): void => {
    const drawn = stroke.value;
    stroke.value = undefined;
    if (drawn === undefined) return;
    const { from, to } = drawn;
    if (Math.hypot(to.x - from.x, to.y - from.y) < STROKE_MIN) choose(-1);
    else if (sides !== undefined) part(sides);
  };
  return (
    <div
      class={places.length > LARGE_MAX ? 'canvas arena many' : 'canvas arena'}
      onPointerDown={begin}
      onPointerMove={draw}
      onPointerUp={end}
      onPointerCancel={() => (stroke.value = undefined)}
    >
      <div class="ring" ref={ring}>
        <Paths view={view} places={places} stroke={stroke.value} />
        <MessageTraffic view={view} places={places} />
        {view.machines.map((machine, at) => (
          <Machine
            key={machine.name}
            machine={machine}
            place={places[at]!}
            side={sides?.[0].includes(at) === true ? 'aside' : ''}
            isSmall={places.length > LARGE_MAX}
            isChosen={at === chosen}
            choose={() => choose(at === chosen ? -1 : at)}
          />
        ))}
      </div>
    </div>
  );
}

function Paths({
  view: { machines, leader, cuts },
  places,
  stroke,
}: {
  view: SessionView;
  places: readonly Point[];
  stroke: Stroke | undefined;
}) {
  const isCut = new Set(cuts.map(([from, to]) => `${from} ${to}`));
  const line = (from: Point, to: Point) => ({
    x1: 100 * from.x,
    y1: 100 * from.y,
    x2: 100 * to.x,
    y2: 100 * to.y,
  });
  return (
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {machines.flatMap((machine, from) =>
        machines.slice(from + 1).map((other, index) => {
          const to = from + 1 + index;
          const there = isCut.has(`${from} ${to}`);
          const back = isCut.has(`${to} ${from}`);
          if (machines.length > LARGE_MAX && from !== leader && to !== leader && !there && !back)
            return null;
          const isOff = machine.state === 'down' || other.state === 'down';
          return (
            <line
              key={`${from} ${to}`}
              class={there || back ? (there && back ? 'cut' : 'cut half') : isOff ? 'off' : ''}
              {...line(places[from]!, places[to]!)}
            />
          );
        }),
      )}
      {stroke === undefined ? null : <line class="stroke" {...line(stroke.from, stroke.to)} />}
    </svg>
  );
}

function Machine({
  machine,
  place: { x, y },
  side,
  isSmall,
  isChosen,
  choose,
}: {
  machine: MachineView;
  place: Point;
  side: string;
  isSmall: boolean;
  isChosen: boolean;
  choose: () => void;
}) {
  const { name, slots, executions } = machine;
  const { kind, sign, word } = appearanceOf(machine);
  return (
    <button
      type="button"
      class={`machine ${kind} ${side}`}
      style={{ left: `${100 * x}%`, top: `${100 * y}%` }}
      aria-expanded={isChosen}
      onClick={choose}
    >
      {isSmall && name.length > NAME_MAX ? (
        <strong title={name}>
          <span class="hidden-label">{name}</span>
          <span aria-hidden="true">…{name.slice(1 - NAME_MAX)}</span>
        </strong>
      ) : (
        <strong>{name}</strong>
      )}
      <span class="word">
        <span aria-hidden="true">{sign}</span> {word}
      </span>
      <span class="hidden-label">
        , {executions.length} of {slots} slots busy
      </span>
      {slots > SLOTS_DRAWN_MAX ? (
        <span class="soft" aria-hidden="true">
          {executions.length} of {slots} busy
        </span>
      ) : (
        <span class="rooms" aria-hidden="true">
          {Array.from({ length: slots }, (_, at) => (
            <Slot key={at} execution={executions[at]} />
          ))}
        </span>
      )}
    </button>
  );
}

function Slot({ execution }: { execution: ExecutionView | undefined }) {
  if (execution === undefined) return <i />;
  const { module, progress, effectful } = execution;
  return (
    <i class={effectful ? 'effectful' : ''}>
      <b style={{ width: `${100 * Math.max(0, progress)}%` }} />
      <span>{module}</span>
    </i>
  );
}
