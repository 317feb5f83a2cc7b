/** What pictures are painted with. */
import type { State } from '../run/run-model.ts';

/** What pictures use of a browser's canvas: so much that they can be painted without one, too. */
export interface Pen {
  fillStyle: unknown;
  strokeStyle: unknown;
  globalAlpha: number;
  lineWidth: number;
  fillRect(x: number, y: number, width: number, height: number): void;
  strokeRect(x: number, y: number, width: number, height: number): void;
  fillText(text: string, x: number, y: number): void;
  measureText(text: string): { readonly width: number };
  setLineDash(lengths: number[]): void;
  beginPath(): void;
  moveTo(x: number, y: number): void;
  lineTo(x: number, y: number): void;
  stroke(): void;
}

export interface Canvas {
  readonly draw: Pen;
  readonly width: number;
  /** Colour of the style sheet, by its name. */
  readonly colour: (name: string) => string;
}

/** Only what needs somebody is painted with all of its colour: one failure among ten thousand is seen at once. */
export const paints: Readonly<Record<State, readonly [colour: string, strength: number]>> = {
  failed: ['bad', 1],
  running: ['accent', 0.9],
  ready: ['soft', 0.55],
  waiting: ['soft', 0.2],
  done: ['ok', 0.4],
  skipped: ['soft', 0.3],
  cancelled: ['soft', 0.3],
};
