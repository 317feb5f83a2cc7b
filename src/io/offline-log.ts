/**
 * Reads the Raft log of a stopped node directly from disk, so that its contents can be checked
 * without relying on the node's API.
 */
import { moduleName } from '../core/cell/state/accessors.ts';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Term } from '../core/lib/ids.ts';
import { runToCompletion } from '../core/lib/slice.ts';
import { encodeEntry } from '../protocol/entry-codec.ts';
import { replayLog, type ReplayOptions } from '../runtime/member/replay-log.ts';
import type { DiskReader } from '../runtime/storage/names.ts';
import { recoverLog, type StoredLog } from '../runtime/storage/recover.ts';
import { DirectoryDisk } from './disk/disk.ts';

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
   * snapshot, or in the old part of an upgraded log, are not included.
   */
  readonly results: (upTo?: number) => RecordedResult[];
  readonly damaged: string;
}

/** @param dataDir The data directory of a stopped node. */
export function readOfflineLog(dataDir: string): OfflineLog {
  const folder = join(dataDir, 'log');
  const disk = existsSync(folder) ? new DirectoryDisk(folder) : undefined;
  const recovered = disk && recoverLog(disk);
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
    results: (upTo = Infinity) => {
      const earlier = entries.filter(({ index }) => index <= upTo);
      return disk ? recordedResults({ snapshot: recovered?.snapshot, entries: earlier }, disk) : [];
    },
  };
}

function recordedResults(log: StoredLog, disk: DiskReader): RecordedResult[] {
  const recorded: RecordedResult[] = [];
  const applied: ReplayOptions['applied'] = (state, command, reply) => {
    if (command.type !== 'results' || reply.type !== 'results') return;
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
  };
  runToCompletion((slice) => replayLog(log, { disk, applied }, slice));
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
