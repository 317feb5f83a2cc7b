/** Measures and protects the directory of an environment. */
import { createHash } from 'node:crypto';
import { chmodSync, lchownSync, lstatSync, readdirSync, type Stats } from 'node:fs';
import { setImmediate } from 'node:timers/promises';
import { tryOr } from '../../../errors.ts';
import type { ModuleUser } from '../../../executor/shared/confinement.ts';
import { STAMPS_PER_TURN } from '../../../executor/workdir/file-stamps.ts';

/** Programs write these caches by themselves, which does not count as a change. */
const OWN_CACHE = /\/__pycache__\/|\.pyc$|^\/env\/var\/cache\/|\/\.uuid$/;
/** The directories to which package managers add entries. */
const INSTALL_TARGET =
  /^\/env(?:\/(?:bin|conda-meta|lib(?:\/(?:python[^/]*\/site-packages|node_modules|R\/library))?))?$/;

export interface Survey {
  readonly size: number;
  /** A digest of the paths, sizes, modes and modification times of all files. */
  readonly digest: string;
  /** The change times of the directories that any installation would touch. */
  readonly sentinels: ReadonlyMap<Buffer, number>;
}

export async function survey(root: string): Promise<Survey> {
  const digest = createHash('sha256');
  const sentinels = new Map<Buffer, number>();
  let size = 0;
  await walk(root, (path, stats) => {
    const name = path.toString().slice(root.length);
    size += stats.size;
    if (INSTALL_TARGET.test(name)) sentinels.set(path, stats.ctimeMs);
    if (!stats.isDirectory() && !OWN_CACHE.test(name))
      digest.update(`${name}\0${stats.size} ${stats.mode} ${stats.mtimeMs}\0`);
  });
  return { size, digest: digest.digest('hex'), sentinels };
}

/** The part of a survey that is quick enough to precede every module. */
export function looksUnchanged({ sentinels }: Survey): boolean {
  return [...sentinels].every(([path, time]) => tryOr(() => lstatSync(path).ctimeMs, 0) === time);
}

/**
 * Takes a tree from the module user, who can then only read it. Each directory is taken before it
 * is read, so no entry can be replaced with a symlink meanwhile.
 */
export async function seal(root: string, user: ModuleUser | undefined): Promise<void> {
  if (user === undefined) return;
  await walk(root, (path, stats) => {
    // Another user's file may be a hard link to anything.
    if (!stats.isDirectory() && stats.uid !== user.uid) return;
    lchownSync(path, process.getuid!(), user.gid);
    if (!stats.isSymbolicLink()) chmodSync(path, (stats.mode & 0o100) === 0 ? 0o644 : 0o755);
  });
}

/** Visits a tree from the root down, without following symlinks. Names need not be UTF-8. */
async function walk(root: string, visit: (path: Buffer, stats: Stats) => void): Promise<void> {
  const waiting = [Buffer.from(root)];
  for (let count = 1; waiting.length > 0; count++) {
    if (count % STAMPS_PER_TURN === 0) await setImmediate();
    const path = waiting.pop()!;
    const stats = lstatSync(path, { throwIfNoEntry: false });
    if (stats === undefined) continue;
    visit(path, stats);
    if (stats.isDirectory())
      for (const name of readdirSync(path, 'latin1').sort())
        waiting.push(Buffer.concat([path, Buffer.from(`/${name}`, 'latin1')]));
  }
}
