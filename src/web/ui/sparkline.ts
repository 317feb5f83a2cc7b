/** Samples of some minutes as a line. Pure, so that it is tested without a browser. */

/** @param shares from 0 to 1; null = no sample, and so a gap. @returns the path in a box as wide as there are steps, 1 high. */
export function linePath(shares: readonly (number | null)[]): string {
  return shares
    .flatMap((share, at) => {
      if (share === null) return [];
      const y = 1 - Math.min(1, Math.max(0, share));
      const isBegun = (shares[at - 1] ?? null) !== null;
      // A single sample is seen as a point: a line to itself, with round ends.
      return [`${isBegun ? 'L' : `M${at} ${rounded(y)}L`}${at} ${rounded(y)}`];
    })
    .join('');
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}

/** `12 to 48 %` */
export function rangeOf(shares: readonly (number | null)[]): string {
  const known = shares.filter((share) => share !== null);
  if (known.length === 0) return '';
  const [least, most] = [Math.min(...known), Math.max(...known)].map((share) =>
    Math.round(share * 100),
  );
  return least === most ? `${most} %` : `${least} to ${most} %`;
}
