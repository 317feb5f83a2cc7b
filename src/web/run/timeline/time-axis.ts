/** Maps between times and x positions on the timeline, with zooming and collapsed idle periods. */

/** Width of a collapsed idle period. */
const FOLD_PX = 16;
/** An idle period is collapsed only if it exceeds this fraction of the visible range. */
const FOLD_SHARE_MIN = 0.03;

export interface Span {
  readonly from: number;
  readonly to: number;
}

export class TimeAxis implements Span {
  readonly from: number;
  readonly to: number;
  readonly left: number;
  readonly width: number;
  /** The idle periods that are collapsed. */
  readonly folds: readonly Span[];
  readonly #msPerPx: number;

  /** @param width The width of the whole chart, including the `left` pixels used for labels. */
  constructor({ from, to }: Span, left: number, width: number, idle: readonly Span[] = []) {
    this.from = from;
    this.to = Math.max(from + 1, to);
    this.left = left;
    this.width = width;
    const least = (this.to - from) * FOLD_SHARE_MIN;
    const folds = idle
      .map((span) => ({ from: Math.max(from, span.from), to: Math.min(this.to, span.to) }))
      .filter((span) => span.to - span.from > least);
    const idleMs = folds.reduce((sum, span) => sum + span.to - span.from, 0);
    // If the whole range is idle, do not collapse it, because nothing would remain.
    const isAll = idleMs >= this.to - from;
    this.folds = isAll ? [] : folds;
    const folded = isAll ? 0 : idleMs;
    const room = Math.max(1, width - left - FOLD_PX * this.folds.length);
    this.#msPerPx = Math.max(1e-9, (this.to - from - folded) / room);
  }

  xOf(time: number): number {
    let [px, at] = [this.left, this.from];
    for (const fold of this.folds) {
      if (time <= fold.from) break;
      px += (fold.from - at) / this.#msPerPx;
      if (time < fold.to) return px + (FOLD_PX * (time - fold.from)) / (fold.to - fold.from);
      px += FOLD_PX;
      at = fold.to;
    }
    return px + (time - at) / this.#msPerPx;
  }

  timeAt(x: number): number {
    let [px, at] = [this.left, this.from];
    for (const fold of this.folds) {
      const start = px + (fold.from - at) / this.#msPerPx;
      if (x <= start) break;
      if (x < start + FOLD_PX) return fold.from + ((x - start) / FOLD_PX) * (fold.to - fold.from);
      px = start + FOLD_PX;
      at = fold.to;
    }
    return Math.min(this.to, Math.max(this.from, at + (x - px) * this.#msPerPx));
  }
}

/**
 * Returns the periods in which nothing ran.
 * @param order The indexes of the spans, sorted by start time.
 */
export function idleTimes(
  { from, to }: Span,
  order: Iterable<number>,
  spanOf: (index: number) => Span,
): Span[] {
  const idle: Span[] = [];
  let reached = from;
  for (const index of order) {
    const span = spanOf(index);
    if (span.from > reached) idle.push({ from: reached, to: span.from });
    reached = Math.max(reached, span.to);
  }
  if (to > reached) idle.push({ from: reached, to });
  return idle;
}

const SPAN_MS_MIN = 10;

/**
 * Zooms in or out by `factor`, keeping the time `around` in place. The result stays within `whole`.
 */
export function zoomed(shown: Span, whole: Span, factor: number, around: number): Span {
  const length = Math.min(
    whole.to - whole.from,
    Math.max(SPAN_MS_MIN, (shown.to - shown.from) / factor),
  );
  const share = Math.min(1, Math.max(0, (around - shown.from) / (shown.to - shown.from)));
  return within(around - share * length, length, whole);
}

/** Pans the visible range by a fraction of its length. Negative values move it earlier. */
export function moved(shown: Span, whole: Span, share: number): Span {
  const length = shown.to - shown.from;
  return within(shown.from + share * length, length, whole);
}

function within(start: number, length: number, whole: Span): Span {
  const from = Math.max(whole.from, Math.min(start, whole.to - length));
  return { from, to: from + length };
}
