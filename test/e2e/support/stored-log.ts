/** Reads what a running node would recover from its disk if it were killed now. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Config } from '../../../src/core/raft/types.ts';
import { DirectoryDisk } from '../../../src/io/disk/disk.ts';
import { recoverLog } from '../../../src/runtime/storage/recover.ts';

export interface StoredLog {
  readonly lastIndex: number;
  /** The latest configuration; undefined if the log is empty. */
  readonly config: Config | undefined;
}

export function storedLog(dataDir: string): StoredLog {
  const directory = join(dataDir, 'log');
  if (!existsSync(directory)) return { lastIndex: 0, config: undefined };
  const { entries, snapshot } = recoverLog(new DirectoryDisk(directory));
  return {
    lastIndex: entries.at(-1)?.index ?? snapshot?.meta.index ?? 0,
    config: entries.findLast(({ config }) => config !== undefined)?.config ?? snapshot?.meta.config,
  };
}
