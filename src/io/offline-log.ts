/**
 * Reads the Raft log of a stopped node directly from disk, so that its contents can be checked
 * without relying on the node's API.
 */
import { moduleName } from '../core/cell/state/accessors.ts';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { apply, skip } from '../core/cell/cell.ts';
import type { CellState } from '../core/cell/state/state.ts';
import type { Term } from '../core/lib/ids.ts';
import type { Entry } from '../core/raft/types.ts';
import { encodeEntry } from '../protocol/entry-codec.ts';
import { restoreImage } from '../runtime/member/snapshot-image.ts';
import { recoverLog } from '../runtime/storage/recover.ts';
import { DirectoryDisk } from './disk/disk.ts';
import { completedBy } from '../core/cell/packs/parts.ts';
import { commandOfEntry } from '../protocol/logged-command.ts';

/** A module result that the log records as accepted. */
export interface RecordedResult {
  readonly runId: string;
  readonly module: string;
  readonly fence: number;
  readonly ok: boolean;
}

export interface OfflineLog {
  /** The first and last index of the stored entries; both are 0 if there are none. */
  readonly first: number;
  readonly last: number;
  /** Returns the term and bytes of an entry, for comparison with another node's log. */
  readonly entry: (
    index: number,
  ) => { readonly term: Term; readonly bytes: Uint8Array } | undefined;
  /**
   * Returns the accepted results in log order, up to and including index `upTo`. Results before a
   * snapshot are not included.
   */
  readonly results: (upTo?: number) => RecordedResult[];
  readonly damaged: string;
}

/** @param dataDir The data directory of a stopped node. */
export function readOfflineLog(dataDir: string): OfflineLog {
  const folder = join(dataDir, 'log');
  const recovered = existsSync(folder) ? recoverLog(new DirectoryDisk(folder)) : undefined;
  const entries = recovered?.entries ?? [];
  const first = entries[0]?.index ?? 0;
  return {
    first,
    last: entries.at(-1)?.index ?? 0,
    damaged: recovered?.damage?.reason ?? '',
    entry: (index) => {
      const entry = entries[index - first];
      return entry === undefined ? undefined : { term: entry.term, bytes: encodeEntry(entry) };
    },
    results: (upTo = Infinity) =>
      replay(restoreImage(recovered?.snapshot?.sections), entries, upTo),
  };
}

function replay(state: CellState, entries: readonly Entry[], upTo: number): RecordedResult[] {
  const recorded: RecordedResult[] = [];
  for (const entry of entries) {
    if (entry.index > upTo) break;
    if (entry.kind === 'noop' || entry.kind === 'config') {
      skip(state, entry.index);
      continue;
    }
    const stored = commandOfEntry(entry);
    const command = stored.type === 'commandPart' ? completedBy(state, stored) : stored;
    const { reply } = apply(state, entry.index, stored);
    if (command?.type !== 'results' || reply.type !== 'results') continue;
    for (const [position, item] of command.items.entries()) {
      const run = state.runs.get(item.run);
      if (reply.verdicts[position] !== 'accepted' || run === undefined) continue;
      recorded.push({
        runId: run.runId,
        module: moduleName(run.modules[item.module]!),
        fence: item.fence,
        ok: item.outcome.ok,
      });
    }
  }
  return recorded;
}

/** Returns the last index up to which two logs agree, within the range that both contain. */
export function agreement(a: OfflineLog, b: OfflineLog): number {
  let index = Math.max(a.first, b.first);
  for (; ; index += 1) {
    const left = a.entry(index);
    const right = b.entry(index);
    if (
      left === undefined ||
      right === undefined ||
      left.term !== right.term ||
      Buffer.compare(left.bytes, right.bytes) !== 0
    )
      return index - 1;
  }
}
