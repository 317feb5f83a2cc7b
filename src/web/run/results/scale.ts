/** Numeric axes for the plot of a sweep. */

const TICKS_WANTED = 5;
/** Positive values get a logarithmic axis if the largest is this many times the smallest. */
const LOG_RATIO_MIN = 1000;

export interface Scale {
  /** Returns the position of a value, from 0 to 1. */
  readonly shareOf: (value: number) => number;
  readonly ticks: readonly number[];
}

export function scaleOf(values: readonly number[], mayBeLogarithmic = false): Scale {
  const low = values.reduce((a, b) => Math.min(a, b));
  const high = values.reduce((a, b) => Math.max(a, b));
  if (
    mayBeLogarithmic &&
    low > 0 &&
    high / low >= LOG_RATIO_MIN &&
    !values.every(Number.isInteger)
  ) {
    const { shareOf, ticks } = linear(Math.log10(low), Math.log10(high), 1);
    return {
      shareOf: (value) => shareOf(Math.log10(value)),
      ticks: ticks.map((power) => 10 ** power),
    };
  }
  const margin = high - low > Math.abs(low) * 1e-9 ? 0 : Math.abs(low) / 10 || 1;
  return linear(low - margin, high + margin, 1e-300);
}

function linear(low: number, high: number, stepMin: number): Scale {
  const wanted = Math.max(stepMin, high / TICKS_WANTED - low / TICKS_WANTED);
  const unit = 10 ** Math.floor(Math.log10(wanted));
  const step = unit * ([1, 2, 5].find((factor) => factor * unit >= wanted) ?? 10);
  const first = Math.floor(low / step);
  const count = Math.max(1, Math.ceil(high / step) - first);
  return {
    shareOf: (value) => (value / step - first) / count,
    ticks: Array.from({ length: count + 1 }, (_, index) => (first + index) * step),
  };
}

export function tickText(tick: number): string {
  const value = Number(tick.toPrecision(12));
  const size = Math.abs(value);
  return size !== 0 && (size < 0.001 || size >= 1e6) ? value.toExponential() : String(value);
}

/** Formats ticks with the same number of decimals, such as 0.8, 1.0 and 1.2. */
export function alignedTickTexts(ticks: readonly number[]): string[] {
  const texts = ticks.map(tickText);
  if (texts.some((text) => text.includes('e'))) return texts;
  const decimals = Math.max(...texts.map((text) => text.split('.')[1]?.length ?? 0));
  return texts.map((text) => Number(text).toFixed(decimals));
}
