/** Shortens and capitalises text. */

/** Shortens text to `width` characters, including the ellipsis. */
export function fitWidth(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, width - 1).toWellFormed()}…`;
}

/** Returns the first `length` characters, followed by an ellipsis if there are more. */
export function excerpt(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length).toWellFormed()}…`;
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Shortens text like `fitWidth`, but at the end of a word unless that would drop half of it. */
export function fitWords(text: string, width: number): string {
  if (text.length <= width) return text.toWellFormed();
  const end = text.lastIndexOf(' ', width - 2);
  return end < width / 2 ? fitWidth(text, width) : `${text.slice(0, end).toWellFormed()} …`;
}
