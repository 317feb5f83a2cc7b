/**
 * Animates messages as dots that travel between nodes. They have their own canvas because they
 * change on every frame.
 */
import { useEffect, useRef } from 'preact/hooks';
import type { SessionView } from '../../../sim/browser/view.ts';
import type { Point } from './node-positions.ts';

/**
 * Travel time of a dot. Real messages take less than a millisecond, which would be too fast to see.
 */
const FLIGHT_MS = 450;
const DOTS_MAX = 80;
const RADIUS = 2;

interface Dot {
  readonly from: number;
  readonly to: number;
  readonly sinceMs: number;
  /** Whether the message is dropped by a broken link. */
  readonly isLost: boolean;
}

export function MessageTraffic({ view, places }: { view: SessionView; places: readonly Point[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const dots = useRef<Dot[]>([]);
  useEffect(() => {
    const target = canvas.current!;
    const nowMs = performance.now();
    const flying = dots.current.filter(({ sinceMs }) => nowMs - sinceMs < FLIGHT_MS);
    const lost = new Set(view.cuts.map(([from, to]) => pathOf({ from, to })));
    const isOn = new Set(
      flying.filter(({ sinceMs }) => nowMs - sinceMs < FLIGHT_MS / 3).map(pathOf),
    );
    for (const [from, to] of view.traffic)
      if (flying.length < DOTS_MAX && !isOn.has(pathOf({ from, to })))
        flying.push({ from, to, sinceMs: nowMs, isLost: lost.has(pathOf({ from, to })) });
    dots.current = matchMedia('(prefers-reduced-motion: reduce)').matches ? [] : flying;
    paint(target, dots.current, places, nowMs);
  }, [view, places.length]);
  return <canvas ref={canvas} aria-hidden="true" />;
}

function pathOf({ from, to }: Pick<Dot, 'from' | 'to'>): number {
  return from * 1000 + to;
}

function paint(
  canvas: HTMLCanvasElement,
  dots: readonly Dot[],
  places: readonly Point[],
  nowMs: number,
): void {
  const { clientWidth: width, clientHeight: height } = canvas;
  const ratio = devicePixelRatio;
  if (canvas.width !== Math.round(width * ratio) || canvas.height !== Math.round(height * ratio)) {
    canvas.width = Math.round(width * ratio);
    canvas.height = Math.round(height * ratio);
  }
  const draw = canvas.getContext('2d')!;
  draw.setTransform(ratio, 0, 0, ratio, 0, 0);
  draw.clearRect(0, 0, width, height);
  draw.fillStyle = getComputedStyle(canvas).color;
  for (const { from, to, sinceMs, isLost } of dots) {
    const [start, end] = [places[from]!, places[to]!];
    const share = (nowMs - sinceMs) / FLIGHT_MS / (isLost ? 2 : 1);
    draw.globalAlpha = 0.8 * Math.sin(Math.PI * Math.min(1, share * (isLost ? 2 : 1)));
    draw.beginPath();
    draw.arc(
      width * (start.x + (end.x - start.x) * share),
      height * (start.y + (end.y - start.y) * share),
      RADIUS,
      0,
      2 * Math.PI,
    );
    draw.fill();
  }
}
