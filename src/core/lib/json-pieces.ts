/**
 * Serialises large data to JSON incrementally. Concatenated, the pieces equal the output of
 * JSON.stringify.
 */
import type { Slice } from './slice.ts';

/** The number of list items serialised in one batch. */
const BATCH_ITEMS = 50;
/** Number of characters serialised per `Slice` step. */
const LENGTH_PER_STEP = 10;
/** Objects nested deeper than this are serialised in one piece, including their lists. */
const DEPTH_MAX = 2;

/** A list whose items are mapped lazily, during serialisation. */
export class MappedList<T> {
  readonly items: readonly T[];
  readonly make: (item: T) => unknown;

  constructor(items: readonly T[], make: (item: T) => unknown) {
    this.items = items;
    this.make = make;
  }
}

export type Piece = string | undefined;

/** Yields pieces of JSON text, and undefined whenever the slice is used up. */
export function* jsonPieces(value: unknown, slice: Slice, depth = 0): Generator<Piece, void> {
  if (value instanceof MappedList) yield* listPieces(value.items, value.make, slice);
  else if (Array.isArray(value) && value.length > BATCH_ITEMS)
    yield* listPieces(value, (item) => item, slice);
  else if (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    depth < DEPTH_MAX
  ) {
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
  for (let from = 0; from < items.length; from += BATCH_ITEMS) {
    const text = JSON.stringify(items.slice(from, from + BATCH_ITEMS).map(make));
    yield `${from === 0 ? '' : ','}${text.slice(1, -1)}`;
    if (slice.spent(text.length / LENGTH_PER_STEP)) yield undefined;
  }
  yield ']';
}
