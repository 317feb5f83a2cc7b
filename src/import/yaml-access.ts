/**
 * Accessors for the parsed YAML of an imported workflow. They track which keys have been read, so
 * that the rest can be reported as unsupported.
 */
import type { InputEntry, InputNode } from '../pipeline/text/input.ts';
import type { Span } from '../pipeline/text/problems.ts';

export type YamlValue = string | number | boolean | null | readonly YamlValue[] | YamlMap;
export interface YamlMap {
  readonly [key: string]: YamlValue;
}

/**
 * The YAML keys that the importer has read. `unread` reports all others. A key is identified by its
 * `Span` object, which stays the same when maps are merged.
 */
const asked = new WeakSet<Span>();

/**
 * Returns a map's entries, including those merged in with `<<: [*a, *b]`. Unlike `at` and
 * `readEntries`, it does not mark them as read.
 */
export function entriesOf(node: InputNode | undefined): readonly InputEntry[] {
  if (node?.kind !== 'map') return [];
  const merged = node.entries.find(({ key }) => key === '<<')?.value;
  if (merged?.kind !== 'list') return node.entries;
  const own = node.entries.filter(({ key }) => key !== '<<');
  const all = new Map<string, InputEntry>();
  // Of several merged maps, the first that has a key wins.
  for (const entry of merged.items.flatMap(entriesOf))
    if (!all.has(entry.key)) all.set(entry.key, entry);
  for (const entry of own) all.set(entry.key, entry);
  return [...all.values()];
}

/** Returns the entries of a map whose keys are user-chosen names, and marks the keys as read. */
export function readEntries(node: InputNode | undefined): readonly InputEntry[] {
  const entries = entriesOf(node);
  for (const { keySpan } of entries) asked.add(keySpan);
  return entries;
}

/** Whether the map has a non-null value for `key`. Does not mark the key as read. */
export function has(node: InputNode | undefined, key: string): boolean {
  return peek(node, key) !== undefined;
}

/**
 * Returns the value at a path of keys and marks those keys as read. Returns undefined if the value
 * is missing or null.
 */
export function at(node: InputNode | undefined, ...keys: readonly string[]): InputNode | undefined {
  let found = node;
  for (const key of keys) {
    const entry = entriesOf(found).find((each) => each.key === key);
    if (entry !== undefined) asked.add(entry.keySpan);
    found = entry?.value;
  }
  return found === undefined || isNothing(found) ? undefined : found;
}

/** Returns the value at a path of keys. Unlike `at`, it does not mark the keys as read. */
export function peek(
  node: InputNode | undefined,
  ...keys: readonly string[]
): InputNode | undefined {
  let found = node;
  for (const key of keys) found = entriesOf(found).find((entry) => entry.key === key)?.value;
  return found?.kind === 'scalar' && found.value === null ? undefined : found;
}

/** Returns a map without some of its keys. */
export function without(node: InputNode, ...keys: readonly string[]): InputNode {
  const entries = entriesOf(node).filter(({ key }) => !keys.includes(key));
  return { kind: 'map', span: node.span, entries };
}

function isNothing(node: InputNode): boolean {
  return node.kind === 'scalar' && node.value === null;
}

/**
 * Marks a whole subtree as read, for values that are passed through unchanged or reported in a
 * single note.
 */
export function markRead<Node extends InputNode | undefined>(node: Node): Node {
  if (node?.kind === 'list') for (const item of node.items) markRead(item);
  for (const { value } of readEntries(node)) markRead(value);
  return node;
}

/** Returns the text of all scalars in a subtree without marking any key as read. */
export function subtreeText(node: InputNode | undefined): string {
  if (node?.kind === 'list') return node.items.map(subtreeText).join('\n');
  if (node?.kind === 'map') return node.entries.map(({ value }) => subtreeText(value)).join('\n');
  return node?.kind === 'scalar' ? node.source : '';
}

export interface Unread extends InputEntry {
  /** The path of keys from the node passed to `unread` down to this entry. */
  readonly path: readonly string[];
}

/**
 * Returns the keys with non-null values that have not been read. The children of an unread key are
 * not listed separately.
 */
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
  // Numbers too large for a safe integer, such as 19-digit IDs, keep their source text. Others are
  // normalised as in the source system, so 3.10 becomes 3.1.
  return typeof node.value === 'number' && Number.isSafeInteger(Math.trunc(node.value))
    ? String(node.value)
    : node.source;
}

/** Returns the items of a list. A single value counts as a list of one item. */
export function itemsOf(node: InputNode | undefined): readonly InputNode[] {
  if (node === undefined || (node.kind === 'scalar' && node.value === null)) return [];
  return node.kind === 'list' ? node.items : [node];
}

export function textsOf(node: InputNode | undefined): string[] {
  return itemsOf(node).flatMap((item) => textOf(item) ?? []);
}

export function yamlValueOf(node: InputNode): YamlValue {
  if (node.kind === 'list') return node.items.map(yamlValueOf);
  if (node.kind === 'map')
    return Object.fromEntries(readEntries(node).map(({ key, value }) => [key, yamlValueOf(value)]));
  if (node.kind === 'other') return null;
  const isHuge = typeof node.value === 'number' && !Number.isSafeInteger(Math.trunc(node.value));
  return isHuge ? node.source : node.value;
}
