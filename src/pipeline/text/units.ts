/** Parses durations such as `500ms` or `2h`, and sizes such as `4MiB`. */

const durationUnitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

const sizeUnitsBytes: Readonly<Record<string, number>> = {
  B: 1,
  KB: 1000,
  MB: 1000 ** 2,
  GB: 1000 ** 3,
  TB: 1000 ** 4,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  TiB: 1024 ** 4,
  // A single letter is binary, as for Docker, Slurm and systemd.
  K: 1024,
  M: 1024 ** 2,
  G: 1024 ** 3,
  T: 1024 ** 4,
  Ki: 1024,
  Mi: 1024 ** 2,
  Gi: 1024 ** 3,
  Ti: 1024 ** 4,
};

export const DURATION_FORM = 'a number with ms, s, m, h or d, such as 500ms, 10s, 5m or 7d';
export const SIZE_FORM = 'a number with B, KiB, MiB, GiB, TiB (or KB, MB, GB, TB), such as 512MiB';

/** Returns whole milliseconds, or undefined if `text` is not a duration. */
export function parseDuration(text: string): number | undefined {
  return parseQuantity(text, durationUnitsMs);
}

/** Returns whole bytes, or undefined if `text` is not a size. */
export function parseSize(text: string): number | undefined {
  return parseQuantity(text, sizeUnitsBytes);
}

function parseQuantity(text: string, units: Readonly<Record<string, number>>): number | undefined {
  const match = /^(\d{1,15}(?:\.\d{1,9})?) ?([A-Za-z]{1,3})$/.exec(text.trim());
  if (match === null) return undefined;
  const [, amount = '', unit = ''] = match;
  if (!Object.hasOwn(units, unit)) return undefined;
  const value = Math.round(Number(amount) * (units[unit] ?? 0));
  return Number.isSafeInteger(value) ? value : undefined;
}
