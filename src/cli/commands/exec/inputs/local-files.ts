/**
 * Finds the local files of `skein exec`, and maps paths between this host and the node. The
 * command's directory mirrors the current one, with as many of its parents as `..` reaches.
 */
import { realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import type { BlobFolder } from '../../../../core/cell/spec/types.ts';
import type { ExecItem } from '../../../../core/lib/paths/exec-item.ts';
import { usageError } from '../../../../errors.ts';
import { inParallel } from '../../../../io/in-parallel.ts';
import type { FoundFile, FoundTree } from '../../../../pipeline/files/params/find-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import { EXEC_ITEM_FILES_MAX } from '../../../limits.ts';
import type { ExecFlags } from '../flags.ts';
import { itemDirectories } from '../command/fragments.ts';
import { hasWildcard, PathSearch, statOf } from './path-search.ts';
import { isWithinAny, sentTreeOf, upwardsFrom, type SentTree } from './sent-tree.ts';
import { hasPlaceholder } from './placeholders.ts';
import { MIRROR } from '../invocation.ts';
import { isOnShare } from '../../../../pipeline/files/params/share-files.ts';

export interface Item extends ExecItem {
  /** The item's file, whose `path` is absolute. It is undefined for a value. */
  readonly file?: FoundFile;
  /** The absolute path of an item that is a directory, unless `--in` sends it to all items. */
  readonly directory?: string;
  /** What only this item gets besides `file`: its directory, and its own matches of `--in`. */
  readonly inputs?: FoundTree;
  /** Set if the argument is `share:NAME/PATH`. */
  readonly isOnShare?: true;
}

export interface LocalFiles {
  /** The local directory that `MIRROR` mirrors. */
  readonly root: string;
  /** The files and directories of `--in`, with absolute paths. */
  readonly files: readonly FoundFile[];
  readonly folders: readonly BlobFolder[];
  /** The absolute paths that `--in` names for all items. */
  readonly named?: ReadonlySet<string>;
  /** The values of `--in` with a placeholder that match nothing for any item. */
  readonly unmatched?: readonly string[];
  /** The system files, such as `.DS_Store`, that were left out of directory items. */
  readonly skipped?: readonly string[];
  /** The paths of `--in` that are on a share, as typed. */
  readonly shareInputs?: readonly string[];
  /** The absolute paths and patterns of `--out`. */
  readonly outputs: readonly string[];
  /** The local directories that are created empty on the node, with absolute paths. */
  readonly directories: readonly string[];
  /** It is undefined if the command runs once. */
  readonly items: readonly Item[] | undefined;
}

/**
 * @param numbers The numbers of the lines in their batch. By default, they count from 1.
 * @throws SkeinError OPTION_INVALID
 */
export async function findLocalFiles(
  cwd: string,
  words: readonly string[],
  flags: ExecFlags,
  lines: readonly string[] | undefined,
  onShares: ReadonlySet<string>,
  numbers?: readonly number[],
): Promise<LocalFiles> {
  const { shared, sent = [] } = Object.groupBy(flags.in ?? [], (given) =>
    isOnShare(given, cwd) ? 'shared' : 'sent',
  );
  if ((flags.out || []).some((given) => onShares.has(given)))
    throw usageError(
      '--out takes a local path',
      'To put results on a share, use `publish` in a pipeline.',
    );
  const { ofItems = [], ofAll = [] } = Object.groupBy(sent, (given) =>
    statOf(resolveOption(cwd, '--in', given)) === undefined && hasPlaceholder(given)
      ? 'ofItems'
      : 'ofAll',
  );
  if (lines === undefined && ofItems.length > 0)
    throw usageError(
      `--in ${ofItems[0]} has a placeholder, but the command has none, so it takes no items`,
      'Write {} in the command where the item belongs.',
    );
  const outputs = (flags.out || []).map((given) => resolveOption(cwd, '--out', given));
  const inputs = (await Promise.all(ofAll.map((given) => pathsOfInput(cwd, given)))).flat();
  const named = new Set(inputs);
  const { files, folders, tops } = await sentTreeOf('--in', inputs);
  const listed: Item[] = [];
  await inParallel([...(lines ?? []).entries()], async ([at, text]) => {
    const item =
      flags.values === true
        ? { argument: text }
        : onShares.has(text)
          ? { argument: text, isOnShare: true as const }
          : await itemOf(cwd, text, named);
    listed[at] = { ...item, number: numbers?.[at] ?? at + 1 };
  });
  const { items, ...notSent } = await withOwnInputs(cwd, listed, ofItems, named);
  const beforePlaceholders = (lines === undefined ? [] : itemDirectories(words))
    .map((text) => path.resolve(cwd, text))
    .filter((local) => statOf(local)?.isDirectory());
  const directories = new Set([
    ...beforePlaceholders,
    ...unlistedDirectories({ files, folders, tops }),
  ]);
  return {
    root: commonRoot(cwd, [...inputs, ...outputs, ...directories, ...items.flatMap(pathsOfItem)]),
    files,
    folders,
    named,
    ...notSent,
    ...(shared && { shareInputs: shared.map((given) => given.replace(/\/$/, '')) }),
    outputs,
    directories: [...directories],
    items: lines && items,
  };
}

/** Adds directories to those that are created on the node. */
export function withDirectories(local: LocalFiles, added: readonly string[]): LocalFiles {
  const directories = [...new Set([...local.directories, ...added])];
  return { ...local, root: commonRoot(local.root, added), directories };
}

/** Keeps directories from being created on the node, unless `--in` sends them. */
export function withoutDirectories(local: LocalFiles, removed: ReadonlySet<string>): LocalFiles {
  const isKept = (directory: string): boolean =>
    !removed.has(directory) || isWithinAny(local.named ?? new Set(), directory);
  return { ...local, directories: local.directories.filter(isKept) };
}

/** Returns all files that are sent to this item alone. */
export function filesOfItem({ file, inputs }: Item): FoundFile[] {
  return [...(file === undefined ? [] : [file]), ...(inputs?.files ?? [])];
}

/** Returns the paths of the files and directories that are sent to this item alone. */
export function pathsOfItem(item: Item): string[] {
  return [...filesOfItem(item), ...(item.inputs?.folders ?? [])].map((entry) => entry.path);
}

function commonRoot(start: string, paths: readonly string[]): string {
  let root = start;
  for (const used of paths)
    while (!isWithin(root, used)) {
      if (root === path.dirname(root))
        throw usageError(`${used} is on another drive than ${start}`);
      root = path.dirname(root);
    }
  return root;
}

/** Returns the directories of `--in` that the list of its files does not create on the node. */
function unlistedDirectories({ files, folders, tops }: SentTree): string[] {
  if (files.length === 0) return [...tops, ...folders].map((folder) => folder.path);
  const parents = new Set([...files, ...folders].map((entry) => path.dirname(entry.path)));
  return tops.map((top) => top.path).filter((top) => !parents.has(top));
}

/** A path that exists is never taken for a pattern. */
async function pathsOfInput(cwd: string, given: string): Promise<readonly string[]> {
  const local = path.resolve(cwd, given);
  if (statOf(local) === undefined && hasWildcard(given)) {
    const matches = await new PathSearch(cwd, []).find(given, undefined, true);
    if (matches.length === 0) throw usageError(`--in ${given} matches nothing in ${cwd}`);
    return matches;
  }
  await stat(local).catch(({ code, message }: NodeJS.ErrnoException) => {
    const reason = code === 'ENOENT' ? `it does not exist in ${cwd}` : message;
    throw usageError(`--in ${path.relative(cwd, local)} cannot be read: ${reason}`);
  });
  return [local];
}

/**
 * Gives each item its directory and its matches of `--in`.
 * @param named The paths that all items get anyway.
 */
async function withOwnInputs(
  cwd: string,
  listed: readonly Item[],
  templates: readonly string[],
  named: ReadonlySet<string>,
): Promise<{ items: Item[]; unmatched: string[]; skipped: string[] }> {
  const search = new PathSearch(cwd, listed);
  const unmatched = new Set(templates);
  const items: Item[] = [];
  let count = 0;
  for (const item of listed) {
    const paths = new Set(item.directory === undefined ? [] : [item.directory]);
    for (const template of templates)
      for (const match of await matchesOfItem(search, template, item)) {
        unmatched.delete(template);
        if (match !== item.file?.path && !isWithinAny(named, match)) paths.add(match);
      }
    const inputs = paths.size === 0 ? undefined : await ownInputs(item, paths, named);
    items.push(inputs === undefined ? item : { ...item, inputs });
    count += inputs === undefined ? 0 : inputs.files.length + inputs.folders.length;
    if (count > EXEC_ITEM_FILES_MAX)
      throw usageError(
        `The items have more than ${EXEC_ITEM_FILES_MAX} files in total`,
        'Divide the list, or send the files that many items need with an --in that has no placeholder.',
      );
  }
  const skipped = items.flatMap(({ inputs }) => inputs?.skipped ?? []);
  return { items, unmatched: [...unmatched], skipped };
}

/** A path that exists, as in `Films [HD]/{.}.srt`, is never taken for a pattern. */
async function matchesOfItem(
  search: PathSearch,
  template: string,
  item: Item,
): Promise<readonly string[]> {
  const exact = await search.find(template, item, false);
  return exact.length > 0 || !hasWildcard(template) ? exact : search.find(template, item, true);
}

async function ownInputs(
  { argument, file }: Item,
  paths: ReadonlySet<string>,
  named: ReadonlySet<string>,
): Promise<FoundTree> {
  const isOutermost = (local: string): boolean =>
    !upwardsFrom(local)
      .slice(1)
      .some((above) => paths.has(above));
  const subject = `The item ${JSON.stringify(argument)}`;
  const { tops, ...tree } = await sentTreeOf(subject, [...paths].filter(isOutermost));
  const isOwn = (entry: { readonly path: string }): boolean => !isWithinAny(named, entry.path);
  // A symlink can only point into its own list, so one to a file of all items becomes a copy.
  const ownOf = <T extends { path: string; link?: string }>(entries: readonly T[]): T[] =>
    entries.filter(isOwn).map((entry) => {
      const { link, ...copy } = entry;
      return link === undefined || isOwn({ path: link }) ? entry : (copy as T);
    });
  return {
    ...tree,
    files: ownOf(tree.files).filter((other) => other.path !== file?.path),
    folders: ownOf([...tops, ...tree.folders]),
  };
}

/** Returns the path in the module's working directory that mirrors a local path. */
export function remotePath(root: string, local: string): string {
  return path.posix.join(MIRROR, withSlashes(path.relative(root, local)));
}

function resolveOption(cwd: string, option: string, given: string): string {
  const resolved = path.resolve(cwd, given);
  // The command would look for such a path on its node, where the file is somewhere else.
  if (path.isAbsolute(given))
    throw usageError(
      `${option} ${given} is an absolute path, which would not be the same on the node`,
      `Write ${path.relative(cwd, resolved) || '.'}, here and in the command.`,
    );
  if (given === '' || given.includes('${{') || (option === '--out' && hasPlaceholder(given)))
    throw usageError(
      `${option} ${JSON.stringify(given)} must be a path without placeholders`,
      "Use a pattern such as --out '*.flac', or omit --out to download every new file.",
    );
  return resolved;
}

/** @param inputs The absolute paths of `--in`. */
async function itemOf(
  cwd: string,
  text: string,
  inputs: ReadonlySet<string>,
): Promise<Omit<Item, 'number'>> {
  // `path.resolve` would drop `link/..` without following the symlink.
  const typed = path.isAbsolute(text) ? text : `${cwd}${path.sep}${text}`;
  const there = text === '' ? undefined : await stat(typed).catch(unlessDenied);
  if (there === undefined) return { argument: text };
  const local = /(?:^|\/)(?!\.\.\/)[^/]+\/\.\.\//.test(text)
    ? path.join(await realpath(path.dirname(typed)), path.basename(typed))
    : path.resolve(typed);
  const relative = withSlashes(path.relative(cwd, local)) || '.';
  const keepsDot = text.startsWith('./') && !relative.startsWith('../');
  const argument = keepsDot || relative.startsWith('-') ? `./${relative}` : relative;
  if (there.isFile()) {
    const [file] = (await sentTreeOf('An item', [local])).files;
    return { argument, file: file! };
  }
  if (!there.isDirectory())
    throw usageError(
      `The item ${JSON.stringify(text)} is a special file, and only regular files and directories are sent`,
      'List only files (`find . -type f`), or pass the items as text with --values.',
    );
  const typedForm = text.endsWith('/') ? `${argument}/` : argument;
  return { argument: typedForm, ...(!isWithinAny(inputs, local) && { directory: local }) };
}

function unlessDenied(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'EACCES') throw usageError(`An item cannot be read: ${error.message}`);
}

export function withSlashes(relative: string): string {
  return relative.split(path.sep).join('/');
}
