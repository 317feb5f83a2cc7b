/**
 * Sugiyama-style layered graph layout. Each vertex is drawn as a box, called a card, in a layer
 * after those of its dependencies. An edge that spans several layers reserves space in each of
 * them, so that it passes between the cards instead of behind them.
 */

export interface Layout {
  readonly cards: readonly Placed[];
  readonly lines: readonly Line[];
  readonly layers: number;
  /** The width of the widest layer, in card widths. */
  readonly width: number;
}

interface Placed {
  readonly layer: number;
  /** The position of the card's centre within its layer, in card widths. */
  readonly at: number;
}

export interface Line {
  readonly from: number;
  readonly to: number;
  /**
   * Where the edge crosses each layer, in card widths. There is one entry per layer, from the
   * source card's layer to the target card's.
   */
  readonly through: readonly number[];
}

const SWEEPS = 12;
/** Space reserved for an edge between cards, in card widths. */
const LINE_ROOM = 0.2;

/** An item in a layer: either a card or an edge that passes through the layer. */
interface Spot {
  readonly room: number;
  readonly before: Spot[];
  readonly after: Spot[];
  at: number;
}

/**
 * Lays out a graph.
 * @param needs The indexes of each card's dependencies. The graph must be acyclic.
 * @param rooms The space that each card takes within its layer, in card widths. The default is 1.
 */
export function layOut(
  needs: readonly (readonly number[])[],
  rooms: readonly number[] = [],
): Layout {
  const layerOf = layersOf(needs);
  const layers: Spot[][] = Array.from({ length: Math.max(0, ...layerOf) + 1 }, () => []);
  const add = (layer: number, room: number): Spot => {
    const spot: Spot = { room, before: [], after: [], at: layers[layer]!.length };
    layers[layer]!.push(spot);
    return spot;
  };
  const spots = layerOf.map((layer, card) => add(layer, rooms[card] ?? 1));
  const lines = shortest(needs, layerOf).map(([from, to]) => {
    const way = [spots[from]!];
    for (let layer = layerOf[from]! + 1; layer < layerOf[to]!; layer++)
      way.push(add(layer, LINE_ROOM));
    way.push(spots[to]!);
    for (const [index, spot] of way.slice(1).entries()) {
      way[index]!.after.push(spot);
      spot.before.push(way[index]!);
    }
    return { from, to, way };
  });
  arrange(layers);
  const all = layers.flat();
  const least = Math.min(...all.map(({ at, room }) => at - room / 2));
  return {
    cards: spots.map(({ at }, card) => ({ layer: layerOf[card]!, at: at - least })),
    lines: lines.map(({ from, to, way }) => ({
      from,
      to,
      through: way.map(({ at }) => at - least),
    })),
    layers: layers.length,
    width: Math.max(...all.map(({ at, room }) => at + room / 2)) - least,
  };
}

/** Assigns each card to a layer by its longest path from a root, which is also a module's wave. */
export function layersOf(needs: readonly (readonly number[])[]): number[] {
  const layers = needs.map(() => -1);
  const layerOf = (card: number): number => {
    if (layers[card] === -1)
      layers[card] = needs[card]!.reduce((most, need) => Math.max(most, layerOf(need) + 1), 0);
    return layers[card]!;
  };
  for (const card of needs.keys()) layerOf(card);
  return layers;
}

/** Returns the edges of the transitive reduction: a → c is omitted if a → b → c exists. */
function shortest(
  needs: readonly (readonly number[])[],
  layerOf: readonly number[],
): (readonly [from: number, to: number])[] {
  const reached = needs.map(() => new Set<number>());
  const order = [...needs.keys()].toSorted((a, b) => layerOf[a]! - layerOf[b]!);
  return order.flatMap((card) => {
    const list = needs[card]!;
    for (const need of list) for (const far of reached[need]!) reached[card]!.add(far);
    const own = list.filter((need) => !reached[card]!.has(need));
    for (const need of list) reached[card]!.add(need);
    return own.map((need) => [need, card] as const);
  });
}

/**
 * Reduces edge crossings by moving each card or edge to the average position of its neighbours. It
 * sweeps forwards and backwards through the layers.
 */
function arrange(layers: readonly Spot[][]): void {
  for (const layer of layers) spread(layer);
  for (let sweep = 0; sweep < SWEEPS; sweep++) {
    const isForth = sweep % 2 === 0;
    // The last sweeps keep the order fixed and only move connected items closer together.
    const isSorting = sweep < SWEEPS - 4;
    for (const layer of isForth ? layers : layers.toReversed()) {
      const tied = (spot: Spot): readonly Spot[] => {
        const near = isForth ? spot.before : spot.after;
        return isSorting && near.length > 0 ? near : [...spot.before, ...spot.after];
      };
      for (const spot of layer) {
        const near = tied(spot);
        if (near.length > 0) spot.at = near.reduce((sum, { at }) => sum + at, 0) / near.length;
      }
      if (isSorting) layer.sort((a, b) => a.at - b.at);
      spread(layer);
    }
  }
}

/**
 * Separates overlapping items with minimal movement, preserving their order. Items that touch move
 * as one block.
 */
function spread(layer: readonly Spot[]): void {
  const blocks: { spots: Spot[]; room: number; start: number }[] = [];
  for (const spot of layer) {
    let block = { spots: [spot], room: spot.room, start: spot.at - spot.room / 2 };
    for (;;) {
      const last = blocks.at(-1);
      if (last === undefined || last.start + last.room <= block.start) break;
      blocks.pop();
      const count = last.spots.length + block.spots.length;
      const start =
        (last.start * last.spots.length + (block.start - last.room) * block.spots.length) / count;
      block = { spots: [...last.spots, ...block.spots], room: last.room + block.room, start };
    }
    blocks.push(block);
  }
  for (const { spots, start } of blocks) {
    let at = start;
    for (const spot of spots) {
      spot.at = at + spot.room / 2;
      at += spot.room;
    }
  }
}
