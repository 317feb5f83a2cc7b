/** The layout of the module grid, with hit testing and arrow key navigation. */

export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export type Arrow = 'ArrowLeft' | 'ArrowRight' | 'ArrowUp' | 'ArrowDown';

/** Target height of the grid in pixels. It is enough for ten thousand squares. */
const HEIGHT_WANTED = 330;
const SIDE_MIN = 2;
const SIDE_MAX = 24;
/** Squares smaller than this many pixels are drawn without gaps. */
const TIGHT = 6;

/** A grid with one square per module, filled row by row. */
export class Squares {
  readonly modules: readonly number[];
  readonly side: number;
  readonly height: number;
  readonly #columns: number;
  readonly #indexOf: ReadonlyMap<number, number>;

  constructor(modules: readonly number[], width: number) {
    this.modules = modules;
    const count = Math.max(1, modules.length);
    let side = Math.min(
      SIDE_MAX,
      Math.max(SIDE_MIN, Math.ceil(Math.sqrt((width * HEIGHT_WANTED) / count))),
    );
    const heightOf = (): number => Math.ceil(count / Math.max(1, Math.floor(width / side))) * side;
    while (side > SIDE_MIN && heightOf() > HEIGHT_WANTED) side -= 1;
    this.side = side;
    this.height = heightOf();
    this.#columns = Math.max(1, Math.floor(width / side));
    this.#indexOf = new Map(modules.map((module, index) => [module, index]));
  }

  /** Returns the module at a point, or undefined if there is none. */
  at(x: number, y: number): number | undefined {
    const column = Math.floor(x / this.side);
    if (x < 0 || y < 0 || column >= this.#columns) return undefined;
    return this.modules[Math.floor(y / this.side) * this.#columns + column];
  }

  get isTight(): boolean {
    return this.side < TIGHT;
  }

  /**
   * Returns the boxes to paint, grouped by style. In a grid without gaps, adjacent squares in a row
   * with the same style are merged into one box.
   */
  boxesBy(lookOf: (module: number) => number): ReadonlyMap<number, readonly Box[]> {
    const { modules, side, isTight } = this;
    const boxes = new Map<number, Box[]>();
    for (let index = 0; index < modules.length;) {
      const look = lookOf(modules[index]!);
      const column = index % this.#columns;
      const most = isTight ? Math.min(this.#columns - column, modules.length - index) : 1;
      let count = 1;
      while (count < most && lookOf(modules[index + count]!) === look) count += 1;
      let alike = boxes.get(look);
      if (alike === undefined) boxes.set(look, (alike = []));
      const y = Math.floor(index / this.#columns) * side;
      alike.push({ x: column * side, y, width: count * side, height: side });
      index += count;
    }
    return boxes;
  }

  boxOf(module: number): Box | undefined {
    const index = this.#indexOf.get(module);
    if (index === undefined) return undefined;
    const { side } = this;
    return {
      x: (index % this.#columns) * side,
      y: Math.floor(index / this.#columns) * side,
      width: side,
      height: side,
    };
  }

  next(module: number | undefined, arrow: Arrow): number | undefined {
    const index = module === undefined ? undefined : this.#indexOf.get(module);
    if (index === undefined) return this.modules[0];
    const steps = {
      ArrowLeft: -1,
      ArrowRight: 1,
      ArrowUp: -this.#columns,
      ArrowDown: this.#columns,
    };
    return this.modules[index + steps[arrow]] ?? module;
  }
}
