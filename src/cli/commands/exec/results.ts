/**
 * Downloads the files that the commands of `skein exec` created or changed. A file that cannot
 * safely take its place is saved in a separate directory instead, so nothing is lost.
 */
import { randomBytes } from 'node:crypto';
import { cp, lstat, realpath, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { formatCount } from '../../../core/text/count.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import type { ModuleJson } from '../../../http/views/runs.ts';
import { inParallel } from '../../../io/in-parallel.ts';
import type { DownloadFile } from '../../../io/results/result-tree.ts';
import { checkUnchanged, type FoundFile } from '../../../pipeline/files/find-files.ts';
import { clashText, findOverwrites } from '../../../pipeline/files/name-clashes.ts';
import type { Client } from '../../client/client.ts';
import { backUpExisting } from '../../download/backup-file.ts';
import { distinctNames } from '../../download/distinct-names.ts';
import { saveAll, targetOf, treeOf } from '../../download/download.ts';
import { checkDestination, ensureDirectory, FileSaver } from '../../download/save-file.ts';
import { line, type CliIo } from '../../io.ts';
import { oneLine } from '../../output/format.ts';
import type { Compiled, Plan, Task } from './compile.ts';
import { localPath } from './local-files.ts';
import { firstLines } from '../../../core/text/list.ts';

const PROBLEMS_SHOWN_MAX = 10;

export interface EndedTask extends Task {
  readonly result: ModuleJson;
}

export interface Delivery {
  readonly io: CliIo;
  readonly client: Client;
  readonly plan: Plan;
  readonly sent: Compiled['sent'];
  readonly ended: readonly EndedTask[];
  /** The name of the directory for files that cannot take their place. */
  readonly aside: string;
  readonly signal: AbortSignal;
}

interface Change {
  readonly task: EndedTask;
  /** The position of the task. */
  readonly position: number;
  /** It is undefined for a symlink to a directory. */
  readonly file: Omit<DownloadFile, 'link'> | undefined;
  /** For a symlink, the absolute local path of its target. */
  readonly link: string | undefined;
  /** The absolute local path that the file mirrors. */
  readonly target: string;
  /** The local file that was sent to this path, if any. */
  readonly original: FoundFile | undefined;
}

/** Returns whether every file of the successful commands is in its place. */
export async function downloadChanges(delivery: Delivery): Promise<boolean> {
  const { io, client, plan, signal, aside } = delivery;
  const problems: string[] = [];
  const changes = await listChanges(delivery, problems);
  const placed = placeable(delivery, changes, problems);
  const staging = path.join(io.cwd, `.skein-${randomBytes(6).toString('hex')}`);
  const saver = new FileSaver(signal);
  const setAside: string[] = [];
  try {
    await ensureDirectory(changes.length === 0 ? io.cwd : staging);
    for (const change of await clashing(io, [...placed], problems)) placed.delete(change);
    const files: DownloadFile[] = [];
    const unplaced: { readonly from: string; readonly path: string }[] = [];
    for (const [at, { file, link, target }] of changes.entries()) {
      const text = link && (path.relative(path.dirname(target), link) || '.');
      const isLinked = text && (await saver.link(text, path.join(staging, String(at)), !file));
      if (!isLinked && file !== undefined) files.push({ ...file, path: String(at) });
    }
    await saveAll({ io, client, saver, folder: staging }, files);
    for (const [at, change] of changes.entries()) {
      signal.throwIfAborted();
      const from = path.join(staging, String(at));
      if (placed.has(change))
        try {
          await putInPlace(io, from, change);
          continue;
        } catch (error) {
          problems.push((error as Error).message);
        }
      const own = change.task.item === undefined ? '' : String(change.position + 1);
      const parts = path.relative(plan.local.root, change.target).split(path.sep);
      unplaced.push({ from, path: path.posix.join(aside, own, ...parts.map(withoutParent)) });
      setAside.push(path.join(aside, own));
    }
    const distinct = await distinctNames(io, io.cwd, unplaced);
    for (const entry of unplaced) await move(entry.from, targetOf(io.cwd, distinct(entry)));
  } catch (error) {
    if (isSkeinError(error) || signal.aborted) throw error;
    throw new SkeinError('OPTION_INVALID', `A result cannot be saved: ${(error as Error).message}`);
  } finally {
    await saver.settled();
    await rm(staging, { recursive: true, force: true });
  }
  for (const problem of firstLines(problems, PROBLEMS_SHOWN_MAX, { noun: 'problems' }))
    line(io.stderr, `skein: ${oneLine(problem)}`);
  if (setAside.length > 0) {
    const count = formatCount(setAside.length, 'file');
    const where = new Set(setAside).size === 1 ? `${setAside[0]}/` : `${aside}/, by item number`;
    line(io.stderr, `skein: ${count} that may be incomplete or misplaced went to ${where}`);
  }
  return problems.length === 0;
}

/** Keeps a file that was written above the mirrored directory inside the directory `aside`. */
function withoutParent(part: string): string {
  return part === '..' ? 'parent' : part;
}

/** Lists the files of all tasks, except those that came back as they were sent. */
async function listChanges(delivery: Delivery, problems: string[]): Promise<Change[]> {
  const { io, client, plan, sent, ended, signal } = delivery;
  const { root, files, folders, outputs } = plan.local;
  const shared = new Map(files.map((file) => [file.path, file]));
  const links = new Map([...files, ...folders].map((entry) => [entry.path, entry.link]));
  const lists: Change[][] = [];
  await inParallel([...ended.entries()], async ([position, task]) => {
    signal.throwIfAborted();
    const own = new Map<string, Change>();
    for (const [output, pattern] of plan.outputs) {
      const ref = task.result.files[output];
      if (ref === undefined || ref.count === 0) {
        const missing = path.relative(io.cwd, localPath(root, pattern));
        if (outputs.length > 0 && task.result.phase === 'succeeded')
          problems.push(`${nameOf(task)} made no file that matches --out ${missing}`);
        continue;
      }
      const tree = await treeOf(client, ref);
      for (const { link: remote, ...entry } of [...tree.files, ...(tree.folders ?? [])]) {
        const file = 'cid' in entry ? entry : undefined;
        const target = localPath(root, ref.kind === 'tree' ? entry.path : pattern);
        const link = remote === undefined ? undefined : localPath(root, remote);
        const original = task.item?.file?.path === target ? task.item.file : shared.get(target);
        const isUnchanged =
          link !== undefined || file === undefined
            ? link === links.get(target)
            : original?.executable === file.executable && sent.get(original.file)?.cid === file.cid;
        if (!isUnchanged) own.set(target, { task, position, file, link, target, original });
      }
    }
    lists[position] = [...own.values()];
  });
  return lists.flat();
}

/** Returns the changes that may go to their paths. The files of a failed command may be partial. */
function placeable(
  { io, plan }: Delivery,
  changes: readonly Change[],
  problems: string[],
): Set<Change> {
  const { root, files, outputs, directories, items = [] } = plan.local;
  const sent = [...files, ...items.flatMap(({ file }) => file ?? [])];
  const allowed = new Set(
    outputs.length > 0
      ? [root]
      : [io.cwd, ...directories, ...sent.map((file) => path.dirname(file.path))],
  );
  const placed = new Set<Change>();
  const whole = changes.filter(({ task }) => task.result.phase === 'succeeded');
  for (const [target, alike] of Map.groupBy(whole, (change) => change.target)) {
    const shown = path.relative(io.cwd, target);
    const first = alike[0]!;
    // Equal new files are harmless, but of two equal changes to a file only one would be kept.
    const other = alike.find(
      ({ file, link, original }, at) =>
        at > 0 && (original !== undefined || file?.cid !== first.file?.cid || link !== first.link),
    );
    if (other !== undefined)
      problems.push(
        `${nameOf(first.task)} and ${nameOf(other.task)} both wrote ${shown}; give each item its own file with {} or {.}`,
      );
    else if (!isBelowAny(allowed, target))
      problems.push(
        `${nameOf(first.task)} wrote ${shown}, which is neither in this directory nor beside a file that was sent; name it with --out`,
      );
    else for (const change of alike) placed.add(change);
  }
  return placed;
}

/** Returns the changes that would overwrite each other on this disk, although their paths differ. */
async function clashing(
  io: CliIo,
  changes: readonly Change[],
  problems: string[],
): Promise<Change[]> {
  const byPath = Map.groupBy(changes, ({ target }) =>
    path.relative(io.cwd, target).replaceAll(path.sep, '/'),
  );
  const clashes = await findOverwrites(io.cwd, [...byPath.keys()]);
  for (const clash of clashes)
    problems.push(`this disk cannot tell ${clashText(clash)} apart; give them different names`);
  return clashes.flat().flatMap((where) => byPath.get(where) ?? []);
}

function isBelowAny(directories: ReadonlySet<string>, file: string): boolean {
  const parent = path.dirname(file);
  return parent !== file && (directories.has(parent) || isBelowAny(directories, parent));
}

/** A local file is replaced without a backup only if it is still the one that the command got. */
async function putInPlace(
  io: CliIo,
  from: string,
  { target, original, link }: Change,
): Promise<void> {
  await ensureDirectory(path.dirname(target));
  if (link === undefined || (await lstat(target).catch(() => undefined))?.isSymbolicLink() !== true)
    await checkDestination(target);
  const isAsSent =
    original !== undefined &&
    (await checkUnchanged({ ...original, file: target }, original.size).then(
      () => true,
      () => false,
    ));
  // A command that changes a file through a symlink changes the link's target.
  const isPlain = link === undefined && original?.link === undefined;
  if (isAsSent) await move(from, isPlain ? await realpath(target) : target);
  else if ((await backUpExisting(io, from, target)) !== 'same') await move(from, target);
}

/** Moves a file so that `to` is never partial, even on another file system. */
async function move(from: string, to: string): Promise<void> {
  await ensureDirectory(path.dirname(to));
  try {
    await rename(from, to);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error;
    const copy = path.join(path.dirname(to), `.skein-${randomBytes(6).toString('hex')}.part`);
    try {
      await cp(from, copy, { preserveTimestamps: true, verbatimSymlinks: true });
      await rename(copy, to);
    } finally {
      await rm(copy, { force: true });
    }
  }
}

export function nameOf({ item }: Task): string {
  return item === undefined ? 'the command' : `item ${JSON.stringify(item.argument)}`;
}
