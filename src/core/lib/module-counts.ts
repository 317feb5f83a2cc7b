/**
 * Counts the modules of a run in the way that every view shows them. A `foreach` or matrix module
 * counts as its items once it has any, and a cached module counts as succeeded.
 */

/** The counts in a run's summary. */
export interface ModuleCounts {
  readonly total: number;
  readonly succeeded: number;
  readonly failed: number;
  readonly claimed: number;
  readonly ready: number;
  readonly waiting: number;
  readonly cancelled: number;
  readonly skipped: number;
}

/** Whether a module with this many items is counted itself. `items` is null for other modules. */
export function isCounted({ items }: { readonly items: number | null }): boolean {
  return items === null || items === 0;
}

/** Returns the number of modules that have finished, whatever their result. */
export function finishedCount({ succeeded, failed, cancelled, skipped }: ModuleCounts): number {
  return succeeded + failed + cancelled + skipped;
}

/**
 * Formats the counts, such as `9 (6 succeeded, 2 of them cached, 1 failed, 2 skipped)`. It is only
 * the total if every module ran and succeeded.
 */
export function countsText(counts: ModuleCounts, cached = 0): string {
  const { total, succeeded, failed, cancelled, skipped, claimed, ready, waiting } = counts;
  if (succeeded === total && cached === 0) return String(total);
  const running = claimed;
  const named = { succeeded, 'of them cached': cached, failed, cancelled, skipped };
  const parts = Object.entries({ ...named, running, ready, waiting })
    .filter(([, count]) => count > 0)
    .map(([name, count]) => `${count} ${name}`);
  return `${total} (${parts.join(', ')})`;
}
