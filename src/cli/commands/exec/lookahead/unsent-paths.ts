/** Compares the relative paths that a command mentions with what its node will have. */
import { lstatSync } from 'node:fs';
import path from 'node:path';
import { tryOr } from '../../../../errors.ts';
import { getOrCreate } from '../../../../core/lib/collections/get-or-create.ts';
import { isSystemFile } from '../../../../core/lib/paths/system-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import {
  fixedPartOf,
  isCertain,
  type Access,
  type Certainty,
  type Mention,
} from '../command/findings.ts';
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
  /** Whether the command certainly reads, tests or extends it. */
  readonly isNeeded: boolean;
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

/**
 * Returns the mentioned paths that exist here, but that some item would not find.
 * @param ignored The paths that the command has made itself, and must not find when it is repeated.
 */
export async function unsentPaths(
  mentions: readonly Mention[],
  local: LocalFiles,
  cwd: string,
  ignored: ReadonlySet<string>,
): Promise<UnsentPath[]> {
  const { items = [] } = local;
  const search = new PathSearch(cwd, items);
  const node = new NodeFiles(local, cwd, search, ignored);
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
      if (example !== undefined)
        unsent.push({ input: template, example, certainty, isNeeded: isNeeded(need) });
      const isAbsentForAll = position === 0 && matches.length === 0 && !hasPlaceholder(template);
      if (example !== undefined || isAbsentForAll) needs.delete(need);
    }
  }
  const byInput = Map.groupBy(unsent, ({ input }) => input);
  return Array.from(
    byInput.values(),
    (same) => same.find((each) => each.isNeeded) ?? same.find(isCertain) ?? same[0]!,
  );
}

interface Need {
  readonly template: string;
  readonly isPattern: boolean;
  /** Whether the files in it are needed too, if it is a directory. */
  readonly isRead: boolean;
  readonly access?: Access | undefined;
  readonly certainty: Certainty;
}

function isNeeded({ access }: Need): boolean {
  return access !== undefined && access !== 'replace';
}

/** Whether the command could behave differently without what is at a local path. */
function matters(local: string, { access }: Need): boolean {
  if (access === 'replace') return statOf(local)?.isDirectory() === true;
  return access !== 'extend' || statOf(local)?.size !== 0;
}

/** Returns what must exist before the command starts, which excludes what it makes first. */
function needsOf(mentions: readonly Mention[]): Set<Need> {
  const needs = new Map<string, Need>();
  const made = new Set<string>();
  /** The paths that an earlier part of the command may have written or removed. */
  const changed = new Set<string>();
  const add = (need: Need): void => {
    const isItem = /^(?:\.\/)?\{\}$/.test(need.template);
    if (!isItem && !made.has(need.template)) needs.set(JSON.stringify(need), need);
  };
  for (const mention of mentions) {
    if (mention.isPreparatory === true) continue;
    const { use, isPattern, certainty } = mention;
    const template = templateOf(mention);
    const mayBeChanged = changed.has(path.posix.normalize(template));
    const access = mayBeChanged && mention.access !== 'replace' ? undefined : mention.access;
    if (use === 'overwrite' || use === 'create') made.add(template);
    add({
      template,
      isPattern,
      isRead: !DESTINATIONS.has(use) && access !== 'test',
      access,
      certainty,
    });
    if (access === 'replace') made.add(template);
    if (!['read', 'program', 'append', 'enter', 'text'].includes(use))
      changed.add(path.posix.normalize(template));
    const parent = parentOf(template);
    const mayWrite = use === 'last' || (DESTINATIONS.has(use) && use !== 'create');
    if (parent !== undefined && mayWrite && !isPattern)
      add({ template: parent, isPattern, isRead: false, certainty });
  }
  return new Set(needs.values());
}

function templateOf(mention: Mention): string {
  return mention.path.replace(/(?<=.)\/\.?$/, '');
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
  /** The paths in which the user has chosen what to send. */
  readonly #chosen: ReadonlySet<string>;
  readonly #ignored: ReadonlySet<string>;
  readonly #outputs: ReadonlySet<string>;
  readonly #present: ReadonlySet<string>;
  readonly #lacking = new WeakMap<readonly string[], readonly string[]>();
  readonly #entries = new Map<string, readonly string[]>();

  constructor(
    { named = new Set(), outputs, directories }: LocalFiles,
    cwd: string,
    search: PathSearch,
    ignored: ReadonlySet<string>,
  ) {
    this.#ignored = ignored;
    this.#search = search;
    this.#named = named;
    this.#chosen = withParents([...named]);
    this.#outputs = new Set(outputs);
    this.#present = withParents([cwd, ...directories]);
  }

  /** @param own The paths that only this item gets, with their parents. */
  firstMissing(
    matches: readonly string[],
    need: Need,
    own: ReadonlySet<string>,
  ): string | undefined {
    const lacking = getOrCreate(this.#lacking, matches, () =>
      matches.filter((local) => !this.#chosen.has(local) && !isWithinAny(this.#named, local)),
    );
    return lacking.find((local) => {
      if (this.#isResult(local, need)) return false;
      if (!own.has(local) && !this.#present.has(local)) return matters(local, need);
      return need.isRead && this.#entriesOf(local).some((entry) => !own.has(entry));
    });
  }

  #isResult(local: string, need: Need): boolean {
    return this.#ignored.has(local) || (this.#outputs.has(local) && !isNeeded(need));
  }

  #entriesOf(local: string): readonly string[] {
    return getOrCreate(this.#entries, local, () =>
      (statOf(local)?.isDirectory() ? this.#search.list(local) : [])
        .filter(({ name }) => !isSystemFile(name))
        .map(({ name }) => path.join(local, name)),
    );
  }
}
