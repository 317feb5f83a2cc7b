/** Formats the ages of the retention settings. */

const UNITS = Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 });

/** Formats an age exactly, as `skein retention set` accepts it. */
export function ageText(ageMs: number): string {
  const [unit, ms] = UNITS.find(([, size]) => ageMs % size === 0)!;
  return `${ageMs / ms}${unit}`;
}
