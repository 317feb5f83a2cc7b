/**
 * Reads values of a workflow that must have a certain type. A value of another type needs attention,
 * and is never taken for an absent one.
 */
import type { InputMap, InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import type { Notes } from '../notes.ts';
import { at, entriesOf, itemsOf, markRead, textOf, yamlValueOf } from '../yaml-access.ts';

/** Returns a value as text for a note, and marks it as read. */
export function shown(node: InputNode): string {
  return textOf(node) ?? JSON.stringify(yamlValueOf(node));
}

export function namedEntries(node: InputNode | undefined): (readonly [string, InputNode])[] {
  return entriesOf(node).map(({ key, value }) => [key, value]);
}

/** Reports a value that GitHub would not accept either. */
export function refuse(node: InputNode, key: string, wanted: string, notes: Notes): undefined {
  notes.attention(node, `${quote(key)} cannot be ${shown(markRead(node))}`, `it must be ${wanted}`);
  return undefined;
}

export function mapAt(
  owner: InputNode | undefined,
  key: string,
  notes: Notes,
): InputMap | undefined {
  const node = at(owner, key);
  return node === undefined || node.kind === 'map' ? node : refuse(node, key, 'a map', notes);
}

export function scalarAt(
  owner: InputNode | undefined,
  key: string,
  notes: Notes,
): InputNode | undefined {
  const node = at(owner, key);
  return node === undefined || node.kind === 'scalar' ? node : refuse(node, key, 'text', notes);
}

/** Returns the items of a list of scalars. A single scalar counts as a list of one. */
export function scalarsAt(owner: InputNode | undefined, key: string, notes: Notes): InputNode[] {
  const node = at(owner, key);
  const items = itemsOf(node);
  if (items.every((item) => textOf(item) !== undefined)) return [...items];
  return refuse(node!, key, 'text or a list of texts', notes) ?? [];
}

export function flagAt(
  owner: InputNode | undefined,
  key: string,
  notes: Notes,
): boolean | undefined {
  const node = at(owner, key);
  if (node === undefined) return undefined;
  if (node.kind === 'scalar' && typeof node.value === 'boolean') return node.value;
  return refuse(node, key, 'true or false', notes);
}

/** Reports, for information, a key that is left out although it has an effect at GitHub. */
export function leaveOut(
  owner: InputNode | undefined,
  key: string,
  why: string,
  notes: Notes,
): void {
  const node = at(owner, key);
  if (node !== undefined) notes.info(node, `${quote(key)} is left out (${shown(node)})`, why);
}
