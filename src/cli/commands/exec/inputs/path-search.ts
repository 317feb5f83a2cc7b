/** Finds the local paths that a text with placeholders or wildcards names for each item. */
import { readdirSync, statSync, type Dirent, type Stats } from 'node:fs';
import path from 'node:path';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { variablesOfItem, type ExecItem } from '../../../../core/lib/paths/exec-item.ts';
import { escapePattern } from '../../../../core/patterns/pattern.ts';
import { tryOr } from '../../../../errors.ts';
import { hasPattern } from '../../../../pipeline/files/params/find-files.ts';
import { globOf, GlobSearch } from '../../../../pipeline/files/glob.ts';
import { expandPlaceholders, PLACEHOLDER, withoutPlaceholders } from './placeholders.ts';

/** Returns undefined if the path does not exist or cannot be looked up. */
export function statOf(file: string): Stats | undefined {
  return tryOr(() => statSync(file, { throwIfNoEntry: false }), undefined);
}

export function hasWildcard(template: string): boolean {
  return hasPattern(withoutPlaceholders(template));
}

/** Reads each directory once, so the time is linear in the items even for `{.}.*`. */
export class PathSearch {
  readonly #cwd: string;
  readonly #items: readonly ExecItem[];
  readonly #listings = new Map<string, readonly Dirent[]>();
  readonly #indexes = new Map<string, NameIndex>();
  readonly #matches = new Map<string, readonly string[]>();

  constructor(cwd: string, items: readonly ExecItem[]) {
    this.#cwd = cwd;
    this.#items = items;
  }

  /**
   * Returns the absolute paths that exist. Items with the same pattern get the same array. A
   * wildcard in an item is an ordinary character, and an item that is absolute text names nothing.
   */
  async find(
    template: string,
    item: ExecItem | undefined,
    isPattern: boolean,
  ): Promise<readonly string[]> {
    const text = item === undefined ? template : expandPlaceholders(template, item);
    if (text === '' || (path.isAbsolute(text) && !path.isAbsolute(template))) return [];
    if (!isPattern) {
      const local = path.resolve(this.#cwd, text);
      return statOf(local) === undefined ? [] : [local];
    }
    const glob = item === undefined ? globOf(template) : globOfItem(template, item);
    const known = this.#matches.get(glob);
    if (known !== undefined) return known;
    const read = (directory: string): Promise<readonly Dirent[]> =>
      Promise.resolve(this.#candidates(directory, template, item));
    const matches: string[] = [];
    for await (const [where] of new GlobSearch(this.#cwd, read).find(glob))
      matches.push(path.resolve(this.#cwd, where));
    matches.sort();
    this.#matches.set(glob, matches);
    return matches;
  }

  list(directory: string): readonly Dirent[] {
    return getOrCreate(this.#listings, directory, () =>
      tryOr(() => readdirSync(directory, { withFileTypes: true }), []),
    );
  }

  /** If a pattern's last component has a placeholder, only names with its value can match. */
  #candidates(directory: string, template: string, item: ExecItem | undefined): readonly Dirent[] {
    const [, before = '', placeholder] = LAST_PLACEHOLDER.exec(template) ?? [];
    if (item === undefined || placeholder === undefined) return this.list(directory);
    const keyOfItem = placeholder === '{#}' ? numberKey : stemKey;
    if (keyOfItem(item) === '') return this.list(directory);
    const index = getOrCreate(
      this.#indexes,
      placeholder,
      () => new NameIndex(this.#items.map(keyOfItem)),
    );
    const { byKey, parents } = index.of(this.list(directory));
    const named = byKey.get(keyOfItem(item)) ?? [];
    const above = expandPlaceholders(before + placeholder, item).replace(/[^/]*$/, '');
    return hasWildcard(before) && hasPattern(above) ? [...parents, ...named] : named;
  }
}

/** Matches a placeholder for a name in the last component of a path, unless it is in `{a,b}`. */
const LAST_PLACEHOLDER = /^(.*)(\{(?:\/?\.?|#)\})(?:[^/{}]|\{[^/{}]*\})*$/s;

function stemKey(item: ExecItem): string {
  return variablesOfItem(item).SKEIN_ITEM_BASENAME_STEM.toLowerCase();
}

function numberKey({ number }: ExecItem): string {
  return String(number);
}

function globOfItem(template: string, item: ExecItem): string {
  return template
    .split(PLACEHOLDER)
    .map((piece, at) =>
      at % 2 === 0 ? globOf(piece) : escapePattern(expandPlaceholders(piece, item)),
    )
    .join('');
}

interface IndexedListing {
  readonly byKey: ReadonlyMap<string, readonly Dirent[]>;
  /** The entries through which a search may continue. */
  readonly parents: readonly Dirent[];
}

/** Groups the entries of directories by the keys that their names contain. */
class NameIndex {
  readonly #keys: ReadonlySet<string>;
  readonly #lengths: ReadonlySet<number>;
  readonly #indexed = new Map<readonly Dirent[], IndexedListing>();

  constructor(keys: readonly string[]) {
    this.#keys = new Set(keys);
    this.#lengths = new Set(keys.map(({ length }) => length));
  }

  of(listing: readonly Dirent[]): IndexedListing {
    return getOrCreate(this.#indexed, listing, () => {
      const byKey = new Map<string, Dirent[]>();
      for (const entry of listing)
        for (const key of this.#keysIn(entry.name.toLowerCase()))
          getOrCreate(byKey, key, () => []).push(entry);
      return { byKey, parents: listing.filter((entry) => !entry.isFile()) };
    });
  }

  #keysIn(name: string): Set<string> {
    const found = new Set<string>();
    for (const length of this.#lengths)
      for (let at = 0; at + length <= name.length; at++) {
        const part = name.slice(at, at + length);
        if (this.#keys.has(part)) found.add(part);
      }
    return found;
  }
}
