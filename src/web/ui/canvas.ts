/** Types and colours shared by the canvas charts. */
import type { State } from '../run/run-model.ts';

/**
 * The subset of the 2D canvas API that the charts use. It is small so that tests can paint without
 * a browser.
 */
export interface Pen {
  fillStyle: unknown;
  strokeStyle: unknown;
  globalAlpha: number;
  lineWidth: number;
  font: string;
  fillRect(x: number, y: number, width: number, height: number): void;
  roundRect(x: number, y: number, width: number, height: number, radius: number): void;
  fillText(text: string, x: number, y: number): void;
  measureText(text: string): { readonly width: number };
  setLineDash(lengths: number[]): void;
  beginPath(): void;
  moveTo(x: number, y: number): void;
  lineTo(x: number, y: number): void;
  stroke(): void;
  fill(): void;
  clip(): void;
  save(): void;
  restore(): void;
}

export interface Canvas {
  readonly draw: Pen;
  readonly width: number;
  /** Returns the value of a colour variable from the style sheet. */
  readonly colour: (name: string) => string;
  /** Returns a CSS font in one of the style sheet's families. */
  readonly font: (weight: number, sizePx: number, family?: 'font' | 'font-mono') => string;
}

/**
 * The colour and opacity of each state. Only failures are fully opaque, so that one stands out
 * among ten thousand modules.
 */
export const paints: Readonly<Record<State, readonly [colour: string, strength: number]>> = {
  failed: ['bad', 1],
  running: ['run', 0.9],
  ready: ['idle', 0.55],
  waiting: ['idle', 0.2],
  done: ['ok', 0.45],
  skipped: ['idle', 0.3],
  cancelled: ['idle', 0.3],
};
