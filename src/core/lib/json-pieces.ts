/**
 * Serialises large data to JSON incrementally. Concatenated, the pieces equal the output of
 * JSON.stringify.
 */
import type { Slice } from './slice.ts';

/** The number of list items in one piece, at most. */
const BATCH_ITEMS = 50;
/** Number of characters serialised per `Slice` step. */
const LENGTH_PER_STEP = 10;
/** Objects nested deeper than this are serialised in one piece, including their lists. */
const DEPTH_MAX = 2;

/** A list whose items are mapped lazily, while it is serialised or iterated. */
export class MappedList<T, Mapped = unknown> {
  readonly items: readonly T[];
  readonly make: (item: T) => Mapped;

  constructor(items: readonly T[], make: (item: T) => Mapped) {
    this.items = items;
    this.make = make;
  }

  get length(): number {
    return this.items.length;
  }

  *[Symbol.iterator](): Generator<Mapped, void> {
    for (const item of this.items) yield this.make(item);
  }
}

/** Maps a list lazily, whether or not it is lazy already. */
export function mappedLazily<T, Mapped>(
  list: readonly T[] | MappedList<any, T>,
  make: (item: T) => Mapped,
): MappedList<any, Mapped> {
  if (!(list instanceof MappedList)) return new MappedList(list, make);
  return new MappedList(list.items, (item) => make(list.make(item)));
}

export type Piece = string | undefined;

/** Yields pieces of JSON text, and undefined whenever the slice is used up. */
export function* jsonPieces(value: unknown, slice: Slice, depth = 0): Generator<Piece, void> {
  if (value instanceof MappedList) yield* listPieces(value.items, value.make, slice);
  else if (Array.isArray(value)) yield* listPieces(value, (item) => item, slice);
  else if (typeof value === 'object' && value !== null && depth < DEPTH_MAX) {
    let before = '{';
    for (const [key, field] of Object.entries(value)) {
      if (field === undefined) continue;
      yield `${before}${JSON.stringify(key)}:`;
      yield* jsonPieces(field, slice, depth + 1);
      before = ',';
    }
    yield before === '{' ? '{}' : '}';
  } else {
    const text = JSON.stringify(value);
    slice.spent(text.length / LENGTH_PER_STEP);
    yield text;
  }
}

function* listPieces<T>(
  items: readonly T[],
  make: (item: T) => unknown,
  slice: Slice,
): Generator<Piece, void> {
  yield '[';
  let text = '';
  for (let at = 0; at < items.length; at++) {
    // Any item may hold a large value, so the slice is checked after each one.
    const own = JSON.stringify(make(items[at]!) ?? null);
    text += at === 0 ? own : `,${own}`;
    const isOver = slice.spent(own.length / LENGTH_PER_STEP);
    if (!isOver && (at + 1) % BATCH_ITEMS !== 0) continue;
    yield text;
    text = '';
    if (isOver) yield undefined;
  }
  yield `${text}]`;
}
