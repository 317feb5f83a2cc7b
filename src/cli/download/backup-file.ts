/** Protects existing files during a download by renaming them to numbered backups. */
import { createReadStream, lstatSync } from 'node:fs';
import { lstat, readlink, rename, stat } from 'node:fs/promises';
import path from 'node:path';
import { tryOr } from '../../errors.ts';
import { numberedBackup } from '../../io/results/backups.ts';
import { line, type CliIo } from '../io.ts';
import type { OwnFiles } from './own-files.ts';

/** What was at the path of a downloaded file: an identical file, another one, or nothing. */
export type Replaced = 'same' | { readonly backup: string } | undefined;

/**
 * Renames an existing `to` to a numbered backup, so that `from` can take its name.
 * @param own Takes the files of earlier downloads out of sight instead.
 * @returns 'same' if `to` is identical to `from` and was left in place, or the backup if one was made.
 */
export async function backUpExisting(
  io: Pick<CliIo, 'stderr'>,
  from: string,
  to: string,
  own?: OwnFiles,
): Promise<Replaced> {
  if (!pathExists(to)) return undefined;
  if (await isSame(from, to)) return 'same';
  const hidden = await own?.hide(to);
  if (hidden !== undefined) return { backup: hidden };
  const kept = numberedBackup(to);
  await rename(to, kept);
  line(io.stderr, `${to} already existed and was renamed to ${path.basename(kept)}`);
  return { backup: kept };
}

export function isBackupName(file: string): boolean {
  return /\.~\d+~$/.test(file);
}

/** Whether the path exists. A dangling symlink counts as existing. */
export function pathExists(file: string): boolean {
  return tryOr(() => lstatSync(file, { throwIfNoEntry: false }) !== undefined, false);
}

/** Whether two files have the same content, or two symlinks the same target. */
export async function isSame(from: string, to: string): Promise<boolean> {
  // Compare symlinks by their target path, because the target may not have been downloaded yet.
  if ((await lstat(from)).isSymbolicLink())
    return (await readlink(to).catch(() => undefined)) === (await readlink(from));
  const there = await stat(to).catch(() => undefined);
  if (there?.isFile() !== true || there.size !== (await stat(from)).size) return false;
  const others = createReadStream(to)[Symbol.asyncIterator]() as AsyncIterator<Buffer>;
  for await (const bytes of createReadStream(from) as AsyncIterable<Buffer>) {
    const { value } = await others.next();
    if (!bytes.equals(value as Buffer)) {
      await others.return?.();
      return false;
    }
  }
  await others.return?.();
  return true;
}
