/** Short ways into what was read of another system's file. */
import type { InputEntry, InputNode } from '../text/input.ts';
import type { Span } from '../text/problems.ts';

export type Plain = string | number | boolean | null | readonly Plain[] | PlainMap;
export interface PlainMap {
  readonly [key: string]: Plain;
}

/** Keys that were asked for, by their place, which maps that are put together keep. What nobody asks for is told: `unread`. */
const asked = new WeakSet<Span>();

/** Entries of a map, those of `<<: [*a, *b]` with them. Looks at them only: what is used is read with `at` or `namedIn`. */
export function entriesOf(node: InputNode | undefined): readonly InputEntry[] {
  if (node?.kind !== 'map') return [];
  const merged = node.entries.find(({ key }) => key === '<<')?.value;
  if (merged?.kind !== 'list') return node.entries;
  const own = node.entries.filter(({ key }) => key !== '<<');
  const all = new Map(merged.items.flatMap(entriesOf).map((entry) => [entry.key, entry]));
  for (const entry of own) all.set(entry.key, entry);
  return [...all.values()];
}

/** Entries of a map whose keys are names that its writer chose. */
export function namedIn(node: InputNode | undefined): readonly InputEntry[] {
  const entries = entriesOf(node);
  for (const { keySpan } of entries) asked.add(keySpan);
  return entries;
}

/** Whether there is such a key. It does not count as read. */
export function has(node: InputNode | undefined, key: string): boolean {
  return entriesOf(node).some((entry) => entry.key === key && !isNothing(entry.value));
}

/** The value under these keys, undefined where there is none. */
export function at(node: InputNode | undefined, ...keys: readonly string[]): InputNode | undefined {
  let found = node;
  for (const key of keys) {
    const entry = entriesOf(found).find((each) => each.key === key);
    if (entry !== undefined) asked.add(entry.keySpan);
    found = entry?.value;
  }
  return found === undefined || isNothing(found) ? undefined : found;
}

function isNothing(node: InputNode): boolean {
  return node.kind === 'scalar' && node.value === null;
}

/** All below counts as read: it goes on as it is, or is told as a whole. */
export function taken<Node extends InputNode | undefined>(node: Node): Node {
  if (node?.kind === 'list') for (const item of node.items) taken(item);
  for (const { value } of namedIn(node)) taken(value);
  return node;
}

/** All text below, without reading any of it. */
export function textBelow(node: InputNode): string {
  if (node.kind === 'list') return node.items.map(textBelow).join('\n');
  if (node.kind === 'map') return node.entries.map(({ value }) => textBelow(value)).join('\n');
  return node.kind === 'scalar' ? node.source : '';
}

export interface Unread extends InputEntry {
  /** Keys from the node that was looked at down to this one. */
  readonly path: readonly string[];
}

/** Keys with a value that nobody has asked for. What stands below them is not named again. */
export function unread(node: InputNode | undefined, path: readonly string[] = []): Unread[] {
  if (node?.kind === 'list') return node.items.flatMap((item) => unread(item, path));
  return entriesOf(node).flatMap((entry) => {
    const own = [...path, entry.key];
    if (asked.has(entry.keySpan)) return unread(entry.value, own);
    return isNothing(entry.value) ? [] : [{ ...entry, path: own }];
  });
}

export function textAt(
  node: InputNode | undefined,
  ...keys: readonly string[]
): string | undefined {
  return textOf(at(node, ...keys));
}

export function textOf(node: InputNode | undefined): string | undefined {
  if (node?.kind !== 'scalar' || node.value === null) return undefined;
  // Ids of 19 digits keep them; 3.10 is 3.1, as it is there.
  return typeof node.value === 'number' && Number.isSafeInteger(Math.trunc(node.value))
    ? String(node.value)
    : node.source;
}

/** A list, or what stands alone in place of one. */
export function itemsOf(node: InputNode | undefined): readonly InputNode[] {
  if (node === undefined || (node.kind === 'scalar' && node.value === null)) return [];
  return node.kind === 'list' ? node.items : [node];
}

export function textsOf(node: InputNode | undefined): string[] {
  return itemsOf(node).flatMap((item) => textOf(item) ?? []);
}

export function plainOf(node: InputNode): Plain {
  if (node.kind === 'list') return node.items.map(plainOf);
  if (node.kind === 'map')
    return Object.fromEntries(namedIn(node).map(({ key, value }) => [key, plainOf(value)]));
  if (node.kind === 'other') return null;
  return typeof node.value === 'number' ? numberOf(node.value, node.source) : node.value;
}

function numberOf(value: number, source: string): number | string {
  return Number.isSafeInteger(Math.trunc(value)) ? value : source;
}
