/** Reads the fields of a manifest. A value of the wrong type is reported, never taken as absent. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import type { Notes } from '../notes.ts';
import { at, markRead, textOf } from '../yaml-access.ts';

type Parent = InputNode | undefined;

/** Returns a scalar as Argo sees it, or undefined for a list or a map. */
export function scalarOf(node: InputNode): string | undefined {
  return node.kind === 'scalar' && typeof node.value === 'boolean' ? `${node.value}` : textOf(node);
}

export class Fields {
  readonly #notes: Notes;

  constructor(notes: Notes) {
    this.#notes = notes;
  }

  /** Reports a value that is not what `key` allows. */
  invalid(node: InputNode, key: string, expected: string): undefined {
    this.#notes.attention(markRead(node), `${quote(key)} is not ${expected}`, 'correct the value');
    return undefined;
  }

  text(parent: Parent, key: string): string | undefined {
    const node = at(parent, key);
    return node && (scalarOf(node) ?? this.invalid(node, key, 'a string'));
  }

  required(parent: InputNode, key: string): string {
    if (at(parent, key) === undefined)
      this.#notes.attention(parent, `${quote(key)} is missing`, 'add it');
    return this.text(parent, key) ?? '';
  }

  flag(parent: Parent, key: string): boolean | undefined {
    const node = at(parent, key);
    if (node?.kind === 'scalar' && typeof node.value === 'boolean') return node.value;
    return node && this.invalid(node, key, 'true or false');
  }

  choice(parent: Parent, key: string, allowed: readonly string[]): string | undefined {
    const text = this.text(parent, key);
    if (text === undefined || allowed.includes(text)) return text;
    return this.invalid(at(parent, key)!, key, `one of ${allowed.join(', ')}`);
  }

  map(parent: Parent, key: string): Parent {
    const node = at(parent, key);
    return node === undefined || node.kind === 'map' ? node : this.invalid(node, key, 'a map');
  }

  list(parent: Parent, key: string): readonly InputNode[] {
    const node = at(parent, key);
    return (node?.kind === 'list' ? node.items : node && this.invalid(node, key, 'a list')) ?? [];
  }

  texts(parent: Parent, key: string): string[] {
    return this.list(parent, key).flatMap(
      (item) => scalarOf(item) ?? this.invalid(item, key, 'a list of strings') ?? [],
    );
  }

  maps(items: readonly InputNode[], key: string): InputNode[] {
    return items.flatMap((item) =>
      item.kind === 'map' ? item : (this.invalid(item, key, 'a list of maps') ?? []),
    );
  }

  /** Returns the maps in a list by their `name`. */
  named(parent: Parent, key: string, items = this.list(parent, key)): Map<string, InputNode> {
    const found = new Map<string, InputNode>();
    for (const item of this.maps(items, key)) {
      const name = this.required(item, 'name');
      if (found.has(name)) this.invalid(item, key, 'a list with unique names');
      else found.set(name, item);
    }
    return found;
  }
}
