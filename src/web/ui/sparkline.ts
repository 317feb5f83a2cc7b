/**
 * Computes sparklines from samples. This file does not use the DOM, so it can be tested without a
 * browser.
 */

/**
 * Returns an SVG path in a box that is 1 unit high and has 1 unit between samples.
 * @param shares Values from 0 to 1. A null is a missing sample and leaves a gap.
 */
export function linePath(shares: readonly (number | null)[]): string {
  return shares
    .flatMap((share, at) => {
      if (share === null) return [];
      const y = 1 - Math.min(1, Math.max(0, share));
      const isBegun = (shares[at - 1] ?? null) !== null;
      // Start each segment with a zero-length line, which round line caps draw as a dot if the
      // sample is isolated.
      return [`${isBegun ? 'L' : `M${at} ${rounded(y)}L`}${at} ${rounded(y)}`];
    })
    .join('');
}

/** Returns the area below each segment of `linePath`. */
export function areaPath(shares: readonly (number | null)[]): string {
  return linePath(shares).replaceAll(/M(\d+)[^M]*/g, '$&V1H$1Z');
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** Formats the range of the samples, such as `12 to 48 %`. */
export function rangeOf(shares: readonly (number | null)[]): string {
  const known = shares.filter((share) => share !== null);
  if (known.length === 0) return '';
  const [least, most] = [Math.min(...known), Math.max(...known)].map((share) =>
    Math.round(share * 100),
  );
  return least === most ? `${most} %` : `${least} to ${most} %`;
}
