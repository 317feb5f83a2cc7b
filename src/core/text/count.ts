/** Formats numbers and the words that agree with them. */

/** Returns the form of a word that agrees with a count, without the count. */
export function pluralize(count: number, one: string, many = `${one}s`): string {
  return count === 1 ? one : many;
}

/** Formats a count with its noun: `1 module`, `1200 modules`. */
export function formatCount(count: number, one: string, many = `${one}s`): string {
  return `${count} ${pluralize(count, one, many)}`;
}

/** Formats a count with its noun and thousands separators: `1,200 modules`. */
export function groupedCount(count: number, one: string, many = `${one}s`): string {
  return `${grouped(count)} ${pluralize(count, one, many)}`;
}

/**
 * Formats an integer as `1,234,567`. Locale formatting is avoided because its first call takes
 * about 100 ms in a browser.
 */
export function grouped(count: number): string {
  return String(count).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');
}

/** Formats an ordinal number: `2nd`, `3rd`. */
export function ordinal(number: number): string {
  const last = number % 100 >= 11 && number % 100 <= 13 ? 0 : number % 10;
  return `${number}${last === 1 ? 'st' : last === 2 ? 'nd' : last === 3 ? 'rd' : 'th'}`;
}

export function isOrAre(count: number): string {
  return count === 1 ? 'is' : 'are';
}
