/** Compares the relative paths that a command mentions with what its node will have. */
import { lstatSync } from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { isSystemFile } from '../../../../core/lib/paths/system-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import { fixedPartOf, isCertain, type Certainty, type Mention } from '../command/findings.ts';
import type { PathUse } from '../command/path-uses.ts';
import { pathsOfItem, type LocalFiles } from '../inputs/local-files.ts';
import { PathSearch, statOf } from '../inputs/path-search.ts';
import { hasPlaceholder } from '../inputs/placeholders.ts';
import { isWithinAny, upwardsFrom } from '../inputs/sent-tree.ts';

/** Such a command needs a directory, but not the files that are in it. */
const DESTINATIONS: ReadonlySet<PathUse> = new Set([
  'write',
  'overwrite',
  'append',
  'create',
  'enter',
]);

export interface UnsentPath {
  /** The value of `--in` that sends it. */
  readonly input: string;
  /** One local path that it stands for. */
  readonly example: string;
  readonly certainty: Certainty;
}

/**
 * Returns the local directories that the command seems to write to, and does not create itself.
 * @param own The directories and symlinks that earlier runs of the command have made.
 */
export function resultDirectories(
  mentions: readonly Mention[],
  cwd: string,
  own: ReadonlySet<string>,
): string[] {
  const created = new Set(
    mentions.filter(({ use }) => use === 'create').map((each) => path.resolve(cwd, each.path)),
  );
  return mentions.flatMap((mention) => {
    const isDestination = DESTINATIONS.has(mention.use);
    const local = path.resolve(cwd, fixedPartOf(mention));
    const named = path.resolve(cwd, mention.path);
    const mayBeNew =
      ['last', 'unknown'].includes(mention.use) &&
      !mention.isPattern &&
      (statOf(named) === undefined || own.has(named));
    const isReplaced = (above: string): boolean =>
      own.has(above) || (above === named && mayReplaceLink(mention, named));
    if (!isDestination && !mayBeNew) return [];
    const nearest = upwardsFrom(local).find(
      (above) => !isWithinAny(created, above) && !isReplaced(above) && statOf(above)?.isDirectory(),
    );
    return nearest === undefined ||
      nearest === cwd ||
      (mention.use === 'enter' && isWithin(nearest, cwd))
      ? []
      : [nearest];
  });
}

/** Whether the command may mean a local symlink itself, as `ln -sfn v2 latest` does. */
function mayReplaceLink({ program, path: written }: Mention, local: string): boolean {
  if (!/^(?:ln|mv)$/.test(program) || written.endsWith('/')) return false;
  return tryOr(() => lstatSync(local).isSymbolicLink(), false);
}

/** Returns the mentioned paths that exist here, but that some item would not find. */
export async function unsentPaths(
  mentions: readonly Mention[],
  local: LocalFiles,
  cwd: string,
): Promise<UnsentPath[]> {
  const { items = [] } = local;
  const search = new PathSearch(cwd, items);
  const node = new NodeFiles(local, cwd, search);
  const unsent: UnsentPath[] = [];
  const needs = needsOf(mentions);
  for (const [position, item] of (local.items ?? [undefined]).entries()) {
    if (needs.size === 0) break;
    const own = item === undefined ? new Set<string>() : withParents(pathsOfItem(item));
    for (const need of needs) {
      const { template, isPattern, certainty } = need;
      // A pattern that cannot be read is an ordinary argument.
      const matches = await search.find(template, item, isPattern).catch(() => []);
      const example = node.firstMissing(matches, need, own);
      if (example !== undefined) unsent.push({ input: template, example, certainty });
      const isAbsentForAll = position === 0 && matches.length === 0 && !hasPlaceholder(template);
      if (example !== undefined || isAbsentForAll) needs.delete(need);
    }
  }
  const byInput = Map.groupBy(unsent, ({ input }) => input);
  return Array.from(byInput.values(), (same) => same.find(isCertain) ?? same[0]!);
}

interface Need {
  readonly template: string;
  readonly isPattern: boolean;
  /** Whether the files in it are needed too, if it is a directory. */
  readonly isRead: boolean;
  readonly certainty: Certainty;
}

/** Returns what must exist before the command starts, which excludes what it makes first. */
function needsOf(mentions: readonly Mention[]): Set<Need> {
  const needs = new Map<string, Need>();
  const made = new Set<string>();
  const add = (need: Need): void => {
    const isItem = /^(?:\.\/)?\{\}$/.test(need.template);
    if (!isItem && !made.has(need.template)) needs.set(JSON.stringify(need), need);
  };
  for (const { path: written, use, isPattern, certainty } of mentions) {
    const template = written.replace(/(?<=.)\/\.?$/, '');
    if (use === 'overwrite' || use === 'create') made.add(template);
    add({ template, isPattern, isRead: !DESTINATIONS.has(use), certainty });
    const parent = parentOf(template);
    const mayWrite = use === 'last' || (DESTINATIONS.has(use) && use !== 'create');
    if (parent !== undefined && mayWrite && !isPattern)
      add({ template: parent, isPattern, isRead: false, certainty });
  }
  return new Set(needs.values());
}

/** Returns the directory of a path. `{}` and `{.}` bring the item's own: `out/{//}` for `out/{}`. */
function parentOf(template: string): string | undefined {
  const [, parent, name = ''] = /^(.+)\/(?![./]?\})(.*)$/s.exec(template) ?? [];
  return /^\{\.?\}/.test(name) ? `${parent}/{//}` : parent;
}

function withParents(paths: readonly string[]): Set<string> {
  const all = new Set<string>();
  for (const local of paths)
    for (const above of upwardsFrom(local)) {
      if (all.has(above)) break;
      all.add(above);
    }
  return all;
}

/** Knows what all items get. It remembers what they lack, so that no item repeats a long search. */
class NodeFiles {
  readonly #search: PathSearch;
  readonly #named: ReadonlySet<string>;
  /** The paths in which the user has chosen what to send, or has declared results. */
  readonly #chosen: ReadonlySet<string>;
  readonly #present: ReadonlySet<string>;
  readonly #lacking = new WeakMap<readonly string[], readonly string[]>();
  readonly #entries = new Map<string, readonly string[]>();

  constructor(
    { named = new Set(), outputs, directories }: LocalFiles,
    cwd: string,
    search: PathSearch,
  ) {
    this.#search = search;
    this.#named = named;
    this.#chosen = new Set([...withParents([...named]), ...outputs]);
    this.#present = withParents([cwd, ...directories]);
  }

  /** @param own The paths that only this item gets, with their parents. */
  firstMissing(
    matches: readonly string[],
    { isRead }: Need,
    own: ReadonlySet<string>,
  ): string | undefined {
    const lacking = getOrCreate(this.#lacking, matches, () =>
      matches.filter((local) => !this.#chosen.has(local) && !isWithinAny(this.#named, local)),
    );
    return lacking.find((local) => {
      if (!own.has(local) && !this.#present.has(local)) return true;
      return isRead && this.#entriesOf(local).some((entry) => !own.has(entry));
    });
  }

  #entriesOf(local: string): readonly string[] {
    return getOrCreate(this.#entries, local, () =>
      (statOf(local)?.isDirectory() ? this.#search.list(local) : [])
        .filter(({ name }) => !isSystemFile(name))
        .map(({ name }) => path.join(local, name)),
    );
  }
}
