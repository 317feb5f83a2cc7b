/** Finds the absolute paths by which a command seems to mean this host, and makes them relative. */
import path from 'node:path';
import { isWithin } from '../../../../pipeline/files/links.ts';
import { fixedPartOf, type Mention } from '../command/findings.ts';
import { expandsWildcards } from '../command/path-finder.ts';
import { withSlashes, type Item } from '../inputs/local-files.ts';
import { statOf } from '../inputs/path-search.ts';
import { expandPlaceholders, hasPlaceholder } from '../inputs/placeholders.ts';
import { isWithinAny, upwardsFrom } from '../inputs/sent-tree.ts';

const DEVICES = /^\/(?:dev|proc|sys)(?:\/|$)/;
const WILDCARD = /([*?]+|\[[^\]]+\]|\{[^{},]*,[^{}]*\})/;

interface Site {
  readonly cwd: string;
  readonly home: string | undefined;
  readonly items: readonly Item[];
}

interface AbsolutePaths {
  readonly written: readonly Mention[];
  /** The user's own files, which other nodes are unlikely to have. */
  readonly read: readonly Mention[];
  /** These and all other mentions of the same places. */
  readonly all: readonly Mention[];
}

export function absolutePaths(mentions: readonly Mention[], site: Site): AbsolutePaths {
  const absolute = mentions.filter(
    (each) => path.isAbsolute(each.path) && !DEVICES.test(each.path),
  );
  const scratch = scratchPlaces(absolute);
  const { written = [], others = [] } = Object.groupBy(
    absolute.filter((mention) => !isWithinAny(scratch, placeOf(mention))),
    (mention) => (seemsWritten(mention, site) ? 'written' : 'others'),
  );
  const read = others.filter((mention) => isPersonal(mention, site));
  const places = new Set([...written, ...read].map(placeOf));
  const parents = new Set([...places].flatMap(upwardsFrom));
  const all = absolute.filter(
    (mention) =>
      isWithinAny(places, placeOf(mention)) ||
      (mention.use === 'enter' && parents.has(placeOf(mention))),
  );
  return { written, read, all };
}

function placeOf(mention: Mention): string {
  return path.resolve(mention.path);
}

/** Returns the paths that the command first creates, and then removes. */
function scratchPlaces(mentions: readonly Mention[]): Set<string> {
  const firstUses = new Map<string, Mention['use']>();
  for (const mention of mentions.toReversed())
    for (const above of upwardsFrom(placeOf(mention))) firstUses.set(above, mention.use);
  const removed = mentions.filter(({ use }) => use === 'remove').map(placeOf);
  return new Set(removed.filter((place) => !['read', 'remove'].includes(firstUses.get(place)!)));
}

function seemsWritten(mention: Mention, { items }: Site): boolean {
  const { path: template, use, isPattern } = mention;
  const fixed = fixedPartOf(mention);
  if (['write', 'overwrite', 'append', 'create'].includes(use)) return true;
  if (isPattern || (use !== 'last' && use !== 'unknown')) return false;
  // Without a directory here, it may be a regular expression, or exist only on the nodes.
  const parent = fixed === template ? path.dirname(template) : fixed;
  const there = statOf(template);
  if (there !== undefined) return use === 'last' && there.isDirectory() && items.length > 0;
  if (parent === path.dirname(parent) || statOf(parent) === undefined) return false;
  if (use === 'last' || !hasPlaceholder(template)) return true;
  return items.some((item) => statOf(expandPlaceholders(template, item)) === undefined);
}

function isPersonal(mention: Mention, { cwd, home = cwd }: Site): boolean {
  const fixed = fixedPartOf(mention);
  // People install the same programs in their home directory on each node.
  const roots = mention.use === 'program' ? [cwd] : [cwd, home];
  const isBelow = (root: string): boolean => root !== path.dirname(root) && isWithin(root, fixed);
  return roots.some(isBelow) && statOf(fixed) !== undefined;
}

/** Returns the path of a mention as it would be typed in the current directory. */
export function relativeForm(mention: Mention, cwd: string): string {
  const fixed = fixedPartOf(mention);
  const relative = withSlashes(path.relative(cwd, fixed)) || '.';
  const needsDot = mention.use === 'program' || relative.startsWith('-');
  return `${needsDot ? './' : ''}${relative}${fixed.endsWith('/') ? '/' : ''}${mention.path.slice(fixed.length)}`;
}

/** Quotes a text so that the shell expands its wildcards and variables only if it did in `original`. */
function quotedLike(original: string, text: string): string {
  const expanded = original.replaceAll(/\\.|'[^']*'|("(?:\\.|[^"\\])*")/gs, '$1');
  const special = /(?<!\\)[$`]/.test(expanded) ? /["\\]/g : /["\\$`]/g;
  return (expandsWildcards(original) ? text.split(WILDCARD) : [text])
    .map((piece, at) =>
      at % 2 === 1 || piece === '' ? piece : `"${piece.replaceAll(special, '\\$&')}"`,
    )
    .join('');
}

/**
 * @param words The arguments, with a shell script as one of them.
 * @param mentions They must be certain, because a program may take any other path as data.
 */
export function withRelativePaths(
  words: readonly string[],
  mentions: readonly Mention[],
  cwd: string,
): string[] {
  const changed = [...words];
  // A path that is typed as a relative one follows its `cd`.
  const typedWhole = mentions.filter(({ typed }) => path.isAbsolute(typed) || /^[~$]/.test(typed));
  const lastFirst = [...Map.groupBy(typedWhole, ({ word }) => word)].toSorted(
    ([a], [b]) => (b.inScript?.start ?? 0) - (a.inScript?.start ?? 0),
  );
  for (const [{ text, position, inScript }, own] of lastFirst) {
    const forms = new Map(own.map((mention) => [mention.typed, relativeForm(mention, cwd)]));
    const longestFirst = [...forms.keys()].toSorted((a, b) => b.length - a.length);
    const pattern = new RegExp(
      longestFirst.map((typed) => typed.replaceAll(/\W/g, '\\$&')).join('|'),
      'g',
    );
    const replace = (word: string): string =>
      word.replaceAll(pattern, (typed) => forms.get(typed)!);
    if (inScript === undefined) {
      changed[position] = replace(text);
      continue;
    }
    const keepsQuotes = [...forms].every(
      ([typed, form]) =>
        inScript.text.includes(typed) &&
        (form.match(/[^\w./-]/g) ?? []).every((special) => typed.includes(special)),
    );
    const word = keepsQuotes ? replace(inScript.text) : quotedLike(inScript.text, replace(text));
    const script = changed[position]!;
    changed[position] =
      script.slice(0, inScript.start) + word + script.slice(inScript.start + inScript.text.length);
  }
  return changed;
}
