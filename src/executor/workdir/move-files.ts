/** Moves files into a working directory, except over those that its module has changed. */
import { createHash } from 'node:crypto';
import { createReadStream, lstatSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

export interface FileMove {
  /** If nothing is here, `to` is deleted. */
  readonly from: string;
  readonly to: string;
  readonly keepsSource: boolean;
  /** What was placed at `to`. The move is skipped if that is no longer there. */
  readonly placed: 'nothing' | 'symlink' | { readonly digest: string };
}

/** Throws file-system errors. */
export async function moveFiles(moves: readonly FileMove[]): Promise<void> {
  for (const { from, to, keepsSource, placed } of moves) {
    const stats = lstatSync(from, { throwIfNoEntry: false });
    if (!(await isUntouched(to, placed))) continue;
    await rm(to, { force: true });
    if (stats === undefined) continue;
    await mkdir(stats.isDirectory() ? to : dirname(to), { recursive: true });
    if (stats.isDirectory()) continue;
    if (keepsSource) await cp(from, to, { verbatimSymlinks: true });
    else await rename(from, to);
  }
}

async function isUntouched(path: string, placed: FileMove['placed']): Promise<boolean> {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined || placed === 'nothing')
    return stats === undefined && placed === 'nothing';
  if (placed === 'symlink') return stats.isSymbolicLink();
  return stats.isFile() && (await digestOf(path)) === placed.digest;
}

export async function digestOf(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}
