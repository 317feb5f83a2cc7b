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
