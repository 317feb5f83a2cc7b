/** Exponential backoff, for retries and for polls that slow down. Callers add any jitter. */

/**
 * Returns `firstMs` multiplied by `factor` once for each step, but at most `maxMs`. It avoids
 * exponentiation, whose last bit may differ between platforms.
 */
export function backoffMs(firstMs: number, maxMs: number, steps: number, factor = 2): number {
  let ms = firstMs;
  for (let step = 0; step < steps && ms < maxMs; step++) ms *= factor;
  return Math.min(ms, maxMs);
}
