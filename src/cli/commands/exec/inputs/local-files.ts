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
import {
  FilesProblem,
  findFiles,
  type FoundFile,
} from '../../../../pipeline/files/params/find-files.ts';
import { isWithin } from '../../../../pipeline/files/links.ts';
import type { ExecFlags } from '../flags.ts';
import { itemDirectories } from './mentioned-paths.ts';
import { hasPlaceholder } from './placeholders.ts';
import { MIRROR } from '../invocation.ts';
import { isOnShare } from '../../../../pipeline/files/params/share-files.ts';

export interface Item extends ExecItem {
  /** The item's file, whose `path` is absolute. It is undefined for a value. */
  readonly file?: FoundFile;
  /** Set if the argument is `share:NAME/PATH`. */
  readonly isOnShare?: true;
}

export interface LocalFiles {
  /** The local directory that `MIRROR` mirrors. */
  readonly root: string;
  /** The files and directories of `--in`, with absolute paths. */
  readonly files: readonly FoundFile[];
  readonly folders: readonly BlobFolder[];
  /** The paths of `--in` that are on a share, as typed. */
  readonly shareInputs?: readonly string[];
  /** The absolute paths and patterns of `--out`. */
  readonly outputs: readonly string[];
  /** The existing directories that precede a placeholder, with absolute paths. */
  readonly directories: readonly string[];
  /** It is undefined if the command runs once. */
  readonly items: readonly Item[] | undefined;
}

/** @throws SkeinError OPTION_INVALID */
export async function findLocalFiles(
  cwd: string,
  words: readonly string[],
  flags: ExecFlags,
  lines: readonly string[] | undefined,
  onShares: ReadonlySet<string>,
): Promise<LocalFiles> {
  const { shared, sent = [] } = Object.groupBy(flags.in ?? [], (given) =>
    isOnShare(given, cwd) ? 'shared' : 'sent',
  );
  if ((flags.out || []).some((given) => onShares.has(given)))
    throw usageError(
      '--out takes a local path',
      'To put results on a share, use `publish` in a pipeline.',
    );
  const inputs = sent.map((given) => resolveOption(cwd, '--in', given));
  const outputs = (flags.out || []).map((given) => resolveOption(cwd, '--out', given));
  const files = new Map<string, FoundFile>();
  const folders = new Map<string, BlobFolder>();
  for (const input of inputs) {
    const there = await stat(input).catch((error: Error) => {
      throw usageError(`--in ${path.relative(cwd, input)} cannot be read: ${error.message}`);
    });
    const base = there.isDirectory() ? input : path.dirname(input);
    const found = await find('--in', input);
    const absolute = <T extends { path: string; link?: string }>(entry: T): T => ({
      ...entry,
      path: path.join(base, entry.path),
      ...(entry.link !== undefined && { link: path.join(base, entry.link) }),
    });
    for (const file of found.files.map(absolute)) files.set(file.path, file);
    for (const folder of found.folders.map(absolute)) folders.set(folder.path, folder);
  }
  const items: Item[] = [];
  await inParallel([...(lines ?? []).entries()], async ([at, text]) => {
    const item =
      flags.values === true
        ? { argument: text }
        : onShares.has(text)
          ? { argument: text, isOnShare: true as const }
          : await itemOf(cwd, text, inputs);
    items[at] = { ...item, number: at + 1 };
  });
  const directories = new Set<string>();
  for (const named of lines === undefined ? [] : itemDirectories(words)) {
    const local = path.resolve(cwd, named);
    if ((await stat(local).catch(() => undefined))?.isDirectory() === true) directories.add(local);
  }
  const itemFiles = items.flatMap(({ file }) => file?.path ?? []);
  let root = cwd;
  for (const used of [...inputs, ...outputs, ...directories, ...itemFiles])
    while (!isWithin(root, used)) {
      if (root === path.dirname(root)) throw usageError(`${used} is on another drive than ${cwd}`);
      root = path.dirname(root);
    }
  return {
    root,
    files: [...files.values()],
    folders: [...folders.values()],
    ...(shared && { shareInputs: shared.map((given) => given.replace(/\/$/, '')) }),
    outputs,
    directories: [...directories],
    items: lines && items,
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
  inputs: readonly string[],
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
    const [file] = (await find('An item', local)).files;
    return { argument, file: { ...file!, path: local } };
  }
  if (there.isDirectory() && inputs.some((input) => isWithin(input, local))) return { argument };
  throw usageError(
    `The item ${JSON.stringify(text)} is ${there.isDirectory() ? 'a directory' : 'a special file'}, and only regular files are sent`,
    'List only files (`find . -type f`), send the directory with --in, or pass the items as text with --values.',
  );
}

function unlessDenied(error: NodeJS.ErrnoException): undefined {
  if (error.code === 'EACCES') throw usageError(`An item cannot be read: ${error.message}`);
}

function find(subject: string, local: string): ReturnType<typeof findFiles> {
  return findFiles([local], local, 'files').catch((error: unknown) => {
    throw error instanceof FilesProblem ? usageError(`${subject} ${error.message}`) : error;
  });
}

function withSlashes(relative: string): string {
  return relative.split(path.sep).join('/');
}
