/**
 * Remembers the local directories and symlinks that a command has made as its results. When the
 * command is repeated, it must not find them on its node: `cp -r site copy` would write `copy/site`.
 */
import fs from 'node:fs';
import { tryOr } from '../../../../errors.ts';
import { readOwnPaths, writeOwnPaths } from '../../../download/download-record.ts';
import type { CliIo } from '../../../io.ts';
import type { Command } from '../batches/batch.ts';

/** The outermost paths are kept, because a command rarely names the others. */
const PATHS_MAX = 10_000;

type Site = Pick<CliIo, 'cwd' | 'env'>;

/** Returns the absolute paths that are still what the command made, and not the user's replacement. */
export function ownDirectories({ cwd, env }: Site, command: Command): Set<string> {
  const recorded = readOwnPaths(env, cwd, keyOfWords(command));
  return new Set(
    recorded.filter(([local, id]) => identityOf(local) === id).map(([local]) => local),
  );
}

export function recordOwnDirectories(
  { cwd, env }: Site,
  command: Command,
  paths: ReadonlySet<string>,
): void {
  const entries = [...paths]
    .toSorted((a, b) => a.length - b.length)
    .slice(0, PATHS_MAX)
    .flatMap((local) => {
      const id = identityOf(local);
      return id === undefined ? [] : [[local, id] as const];
    });
  // A command also works with a read-only home directory.
  if (entries.length > 0)
    tryOr(() => writeOwnPaths(env, cwd, keyOfWords(command), entries), undefined);
}

/** Other options, such as another node or more inputs, do not change what the command creates. */
function keyOfWords({ words }: Command): string {
  return JSON.stringify(words);
}

/** File systems reuse inode numbers at once, so the time of creation is needed too. */
function identityOf(local: string): string | undefined {
  const stats = tryOr(() => fs.lstatSync(local, { bigint: true }), undefined);
  return stats && `${stats.ino} ${stats.birthtimeNs}`;
}
