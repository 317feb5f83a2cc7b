/** Formats byte counts in binary units. */

const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/**
 * Formats a size for a sentence: `512 bytes`, `1.5 GiB`, `117.7 MiB`. Stored notes contain the
 * result, so it must not change.
 */
export function sizeText(bytes: number): string {
  const { value, power } = scaled(bytes);
  return `${Math.round(value * 10) / 10} ${units[power]}`;
}

/** Formats a size for a table or a label: `512 B`, `1.5 GiB`, `118 MiB`. */
export function shortSize(bytes: number): string {
  const { value, power } = scaled(bytes);
  if (power === 0) return `${Math.round(value)} B`;
  return `${Number(value.toFixed(value >= 100 ? 0 : 1))} ${units[power]}`;
}

function scaled(bytes: number): { value: number; power: number } {
  let value = bytes;
  let power = 0;
  for (; value >= 1024 && power < units.length - 1; power++) value /= 1024;
  return { value, power };
}
