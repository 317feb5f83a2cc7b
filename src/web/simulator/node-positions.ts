/**
 * Positions nodes in the cluster diagram and finds the two sides of a drawn line. Coordinates are
 * fractions of the diagram's width and height.
 */

export interface Point {
  readonly x: number;
  readonly y: number;
}

/**
 * With more nodes than this, nodes alternate between two rings. If the count is odd, the last node
 * lies between the rings.
 */
const RING_MAX = 12;
const RINGS = [0.5, 0.29];
const BETWEEN = 0.4;

/** Places nodes on a ring, starting at the top, so that no two links coincide. */
export function nodePositions(count: number): Point[] {
  if (count === 1) return [{ x: 0.5, y: 0.5 }];
  return Array.from({ length: count }, (_, at) => {
    const angle = (2 * Math.PI * at) / count - Math.PI / 2;
    const isOdd = at % 2 === 0 && at === count - 1;
    const radius = count <= RING_MAX ? 0.5 : isOdd ? BETWEEN : RINGS[at % 2]!;
    return { x: 0.5 + radius * Math.cos(angle), y: 0.5 + radius * Math.sin(angle) };
  });
}

export interface Stroke {
  readonly from: Point;
  readonly to: Point;
}

/**
 * Divides the nodes into those on either side of the line that the user drew, extending the line in
 * both directions. Returns undefined if all nodes are on one side.
 */
export function sidesOf(
  places: readonly Point[],
  { from, to }: Stroke,
): readonly [number[], number[]] | undefined {
  const sides: [number[], number[]] = [[], []];
  for (const [at, { x, y }] of places.entries()) {
    const turn = (to.x - from.x) * (y - from.y) - (to.y - from.y) * (x - from.x);
    sides[turn < 0 ? 0 : 1].push(at);
  }
  return sides[0].length === 0 || sides[1].length === 0 ? undefined : sides;
}
