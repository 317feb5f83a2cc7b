/**
 * A timeline for each node over the last ten minutes, showing its executions, idle time and periods
 * as leader.
 */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useSignal } from '@preact/signals';
import type { ActivityJson } from '../../io/http/views/cluster.ts';
import { useQuery } from '../api/use-query.ts';
import { paints } from '../ui/canvas.ts';
import { nodes } from '../api/cluster.ts';
import { isOnline, NodeHeading, type ClusterNode } from './node-heading.tsx';
import { go } from '../route.ts';
import type { State } from '../run/run-model.ts';
import { amount, duration } from '../ui/format.ts';

const LOOK_MS = 3000;
const HEIGHT = 34;
/** Height in pixels of the strip that marks when the node was the leader. */
const LED = 6;

const states = {
  running: 'running',
  succeeded: 'done',
  failed: 'failed',
  lost: 'failed',
  returned: 'cancelled',
  stopped: 'cancelled',
} as const satisfies Record<ActivityJson['bars'][number]['state'], State>;

export function NodeTimelines() {
  const activity = useQuery('activity', [], LOOK_MS);
  return (
    <ul class="machines over-time">
      {nodes.value.map((node) => (
        <li key={node.nodeId} class={isOnline(node) ? '' : 'gone'}>
          <span class="who">
            <NodeHeading node={node} />
            {isOnline(node) ? (
              <span class="soft">
                {' '}
                {node.slotsUsed} of {amount(node.capabilities.slots, 'slot')} busy
              </span>
            ) : null}
          </span>
          {activity === undefined ? null : <Lane node={node} activity={activity} />}
        </li>
      ))}
      <li class="soft scale" aria-hidden="true">
        <span>10 min ago</span>
        <span>★ leader</span>
        <span>now</span>
      </li>
    </ul>
  );
}

interface Placed {
  readonly bar: ActivityJson['bars'][number];
  readonly from: number;
  readonly to: number;
  readonly slot: number;
}

/**
 * Assigns each of a node's executions to a row of its timeline, using the first row that is free
 * when the execution starts.
 */
function placed(bars: ActivityJson['bars'], node: string): Placed[] {
  const free: number[] = [];
  return bars
    .filter((bar) => bar.node === node)
    .map((bar) => ({ bar, from: Date.parse(bar.from!), to: Date.parse(bar.to!) }))
    .toSorted((a, b) => a.from - b.from)
    .map(({ bar, from, to }) => {
      const found = free.findIndex((at) => at <= from);
      const slot = found === -1 ? free.length : found;
      free[slot] = to;
      return { bar, from, to, slot };
    });
}

function Lane({ node, activity }: { node: ClusterNode; activity: ActivityJson }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const width = useSignal(0);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(
      () => (width.value = canvas.current!.parentElement!.clientWidth),
    );
    observer.observe(canvas.current!.parentElement!);
    return () => observer.disconnect();
  }, []);
  const [since, until] = [Date.parse(activity.since!), Date.parse(activity.now!)];
  const xOf = (at: number): number => ((at - since) / (until - since)) * width.value;
  const bars = placed(activity.bars, node.name);
  const slots = Math.max(node.capabilities.slots, 1, ...bars.map(({ slot }) => slot + 1));
  const high = (HEIGHT - LED) / slots;
  useLayoutEffect(() => {
    if (width.value > 0) paint();
  });
  const paint = (): void => {
    const ratio = devicePixelRatio;
    const element = canvas.current!;
    element.width = width.value * ratio;
    element.height = HEIGHT * ratio;
    const draw = element.getContext('2d')!;
    const style = getComputedStyle(element);
    const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim();
    draw.scale(ratio, ratio);
    draw.fillStyle = colour('faint');
    draw.fillRect(0, LED, width.value, HEIGHT - LED);
    for (const { at, ms, failed, node: name } of activity.busy) {
      if (name !== node.name) continue;
      const share = Math.min(1, ms / activity.stepMs / slots);
      const part = Math.max(1, share * (HEIGHT - LED));
      draw.globalAlpha = failed > 0 ? 1 : 0.5;
      draw.fillStyle = colour(failed > 0 ? 'bad' : 'ok');
      const x = xOf(Date.parse(at!));
      draw.fillRect(x, HEIGHT - part, Math.max(1, xOf(since + activity.stepMs)), part);
    }
    for (const { bar, from, to, slot } of bars) {
      const [name, strength] = paints[states[bar.state]];
      draw.globalAlpha = strength;
      draw.fillStyle = colour(name);
      const y = LED + slot * high;
      draw.fillRect(xOf(from), y, Math.max(1, xOf(to) - xOf(from) - 1), Math.max(1, high - 1));
    }
    draw.globalAlpha = 1;
    draw.fillStyle = colour('warn');
    for (const { from, to, node: name } of activity.led) {
      if (name !== node.name) continue;
      const [x, end] = [xOf(Date.parse(from!)), xOf(Date.parse(to!))];
      draw.fillRect(x, 1, Math.max(1, end - x), 2);
    }
  };
  const onClick = ({ offsetX, offsetY }: MouseEvent): void => {
    const found = bars.find(
      ({ from, to, slot }) =>
        Math.floor((offsetY - LED) / high) === slot &&
        offsetX >= xOf(from) - 2 &&
        offsetX <= xOf(to) + 2,
    );
    if (found !== undefined) go(`/runs/${found.bar.run}`, { module: found.bar.module });
  };
  return (
    <div class="lane">
      <canvas ref={canvas} role="img" aria-label={said(node.name, activity)} onClick={onClick} />
    </div>
  );
}

/**
 * Returns the screen reader label of a node's timeline, such as `anser in the last ten minutes: 12
 * long-running modules, 2 of them failed, leader for 4 min`.
 */
function said(node: string, { bars, busy, led }: ActivityJson): string {
  const own = bars.filter((bar) => bar.node === node);
  const isBusy = busy.some((one) => one.node === node);
  const failed = own.filter(({ state }) => states[state] === 'failed').length;
  const ledMs = led
    .filter((one) => one.node === node)
    .reduce((sum, { from, to }) => sum + Date.parse(to!) - Date.parse(from!), 0);
  const parts = [
    own.length === 0 && !isBusy ? 'idle' : '',
    own.length === 0 ? '' : amount(own.length, 'long-running module'),
    failed === 0 ? '' : `${failed} of them failed`,
    isBusy ? 'short modules' : '',
    ledMs === 0 ? '' : `leader for ${duration(ledMs)}`,
  ].filter((part) => part !== '');
  return `${node} in the last ten minutes: ${parts.join(', ')}`;
}
