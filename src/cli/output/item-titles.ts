/** Shows the items that a note mentions under their titles. */

const ITEM_NAME = /(?<=^|\s)[^\s[]+\[\d+\]/g;

/** Turns `needs align[4]` into `needs align (liver)`. A name without a known title stays. */
export function withItemTitles(
  note: string,
  findTitle: (name: string) => string | undefined,
): string {
  return note.replaceAll(ITEM_NAME, (name) => findTitle(name) ?? name);
}
