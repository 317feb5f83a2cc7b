/** Gives a stopped node an empty Raft log, and keeps its present one. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CellId } from '../../core/lib/ids.ts';
import { KNOWN_CELL_FILE } from '../../runtime/cluster/known-cell.ts';
import { encodeSmall } from '../../runtime/storage/small-file.ts';
import { useLog } from './directories.ts';
import { giveToOwner } from './recover-log.ts';

/**
 * The identity file stays with the old log, so the node rejoins as a new member and cannot vote
 * twice. It remembers its cell, so that it searches for that cell before it creates another.
 * @param now Wall-clock time in ms.
 * @returns The new path of the old log.
 */
export function setLogAside(dataDir: string, cell: CellId | '', now: number): string {
  const empty = mkdtempSync(join(dataDir, 'log-empty-'));
  writeFileSync(join(empty, KNOWN_CELL_FILE), encodeSmall(cell), { mode: 0o600, flush: true });
  giveToOwner(dataDir, empty);
  return useLog(dataDir, empty, now);
}
