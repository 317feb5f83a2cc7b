/** Computes the pixel positions of the graph's cards and edges. This file does not use the DOM. */
import { layOut } from './layers.ts';
import type { Box } from '../squares.ts';

export type Size = Pick<Box, 'width' | 'height'>;

export interface Drawing extends Size {
  readonly boxes: readonly Box[];
  /** Where each layer begins along the graph's direction, its depth, and its cards. */
  readonly layers: readonly {
    readonly start: number;
    readonly depth: number;
    readonly cards: readonly number[];
  }[];
  readonly edges: readonly {
    readonly from: number;
    readonly to: number;
    readonly path: string;
    /** The path of the arrowhead. */
    readonly head: string;
  }[];
}

/** The gaps between layers and between the cards of a layer, for each direction of the graph. */
const GAPS = { right: { layers: 52, cards: 28 }, down: { layers: 34, cards: 8 } };
/** The number of pixels in one card width of the layout. */
const UNIT = 80;
const HEAD = 4;

/** @param needs The indexes of each card's dependencies. */
export function draw(
  needs: readonly (readonly number[])[],
  sizes: readonly Size[],
  isDown: boolean,
): Drawing {
  const gap = isDown ? GAPS.down : GAPS.right;
  const along = sizes.map(({ width, height }) => (isDown ? height : width));
  const across = sizes.map(({ width, height }) => (isDown ? width : height));
  const layout = layOut(
    needs,
    across.map((size) => (size + gap.cards) / UNIT),
  );
  const depths = Array.from({ length: layout.layers }, () => 0);
  for (const [card, { layer }] of layout.cards.entries())
    depths[layer] = Math.max(depths[layer]!, along[card]!);
  const starts = [0];
  for (const depth of depths) starts.push(starts.at(-1)! + depth + gap.layers);
  const nearOf = (card: number): number => {
    const { layer } = layout.cards[card]!;
    return starts[layer]! + (depths[layer]! - along[card]!) / 2;
  };
  const sideOf = (at: number): number => at * UNIT - gap.cards / 2;
  const pointOf = (forth: number, side: number): readonly [number, number] =>
    isDown ? [Math.round(side), Math.round(forth)] : [Math.round(forth), Math.round(side)];
  const text = (forth: number, side: number): string => pointOf(forth, side).join(' ');
  const [width, height] = pointOf(starts.at(-1)! - gap.layers, layout.width * UNIT - gap.cards);
  return {
    width,
    height,
    layers: depths.map((depth, layer) => ({
      start: starts[layer]!,
      depth,
      cards: [...layout.cards.keys()].filter((card) => layout.cards[card]!.layer === layer),
    })),
    boxes: layout.cards.map(({ at }, card) => {
      const [x, y] = pointOf(nearOf(card), sideOf(at) - across[card]! / 2);
      return { x, y, ...sizes[card]! };
    }),
    edges: layout.lines.map(({ from, to, through }) => {
      const sides = through.map(sideOf);
      let path = `M${text(nearOf(from) + along[from]!, sides[0]!)}`;
      // An edge curves between layers and runs straight within them.
      for (let index = 1; index < sides.length; index++) {
        const start = starts[layout.cards[from]!.layer + index]!;
        const [left, middle] = [start - gap.layers, start - gap.layers / 2 - HEAD];
        const [before, side] = [sides[index - 1]!, sides[index]!];
        path += `L${text(left, before)}C${text(middle, before)} ${text(middle, side)} ${text(start - 2 * HEAD, side)}`;
      }
      const [tip, side] = [nearOf(to) - 1, sides.at(-1)!];
      const head = `M${text(tip - HEAD, side - HEAD)}L${text(tip, side)} ${text(tip - HEAD, side + HEAD)}`;
      return { from, to, path: `${path}L${text(tip, side)}`, head };
    }),
  };
}

/**
 * Returns the box that an arrow key moves to, or -1 if there is none. It prefers boxes that are
 * close and straight ahead.
 */
export function nearest(boxes: readonly Box[], from: number, x: number, y: number): number {
  const centres = boxes.map((box) => [box.x + box.width / 2, box.y + box.height / 2] as const);
  const start = centres[from]!;
  let [found, least] = [-1, Infinity];
  for (const [index, centre] of centres.entries()) {
    const [right, down] = [centre[0] - start[0], centre[1] - start[1]];
    const ahead = right * x + down * y;
    const aside = Math.abs(right * y) + Math.abs(down * x);
    if (ahead <= 1 || ahead + 2 * aside >= least) continue;
    [found, least] = [index, ahead + 2 * aside];
  }
  return found;
}
