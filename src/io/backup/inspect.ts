/**
 * Reads a backup, checks each file against its CID, and finds the triggers whose files it lacks. Its
 * summary cannot tell, because a stored backup may have neither saved nor counted those files.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeTreeInSlices } from '../../protocol/blobs/tree-codec.ts';
import { rootsOfTrigger } from '../../runtime/blobs/roots.ts';
import { restoreHeader } from '../../runtime/member/snapshot-image.ts';
import { nameChunks } from '../blobs/import-file.ts';
import { chunksOf } from '../blobs/upload/chunks.ts';
import { decodeBackup, type BackupSummary } from './format.ts';

export interface Inspected {
  readonly summary: BackupSummary;
  /** The names of the triggers that lack files; undefined if this version cannot read the state. */
  readonly incompleteTriggers: readonly string[] | undefined;
  /** The number of files in the backup that were already damaged when they were saved. */
  readonly damagedFiles: number;
}

interface Receiver {
  readonly section?: (bytes: Uint8Array) => void;
  /** Consumes a file, and returns the CID of its actual content. By default, it is only hashed. */
  readonly blob?: (content: AsyncIterable<Uint8Array>, size: number) => Promise<{ cid: string }>;
}

interface TriggerRoot extends BlobRef {
  readonly trigger: string;
}

/** @throws SkeinError BACKUP_INVALID, or the error that aborted the backup */
export async function inspectBackup(
  source: AsyncIterable<Uint8Array>,
  { section, blob = (content) => nameChunks(chunksOf(content)) }: Receiver = {},
): Promise<Inspected> {
  let roots: readonly TriggerRoot[] | undefined;
  let wantedLists: ReadonlySet<string> | undefined;
  const lists = new Map<string, Uint8Array>();
  const saved = new Set<string>();
  let damagedFiles = 0;
  const summary = await decodeBackup(source, {
    section(bytes) {
      section?.(bytes);
      if (wantedLists !== undefined) return;
      roots = triggerRoots(bytes);
      wantedLists = new Set(roots?.filter(({ tree }) => tree).map(({ cid }) => cid));
    },
    async blob(cid, size, content) {
      const list = wantedLists?.has(cid) === true ? await buffer(content) : undefined;
      if (list !== undefined) lists.set(cid, list);
      const actual = await blob(list === undefined ? content : Readable.from([list]), size);
      if (actual.cid === cid) saved.add(cid);
      else damagedFiles += 1;
    },
  });
  const lacking = roots?.filter(
    ({ cid, tree }) => !saved.has(cid) || (tree && !hasAllFiles(lists.get(cid), saved)),
  );
  const incompleteTriggers = lacking && [...new Set(lacking.map(({ trigger }) => trigger))].sort();
  return { summary, incompleteTriggers, damagedFiles };
}

function triggerRoots(header: Uint8Array): TriggerRoot[] | undefined {
  try {
    const { rows } = restoreHeader(header).tables.triggers;
    return [...rows].flatMap(([trigger, all]) =>
      all
        .flatMap(({ versions }) => rootsOfTrigger(versions[0]))
        .map(({ cid, tree }) => ({ trigger, cid, tree })),
    );
  } catch {
    // The header is of a newer version, or corrupt, which the digest reports at the end.
    return undefined;
  }
}

function hasAllFiles(list: Uint8Array | undefined, saved: ReadonlySet<string>): boolean {
  if (list === undefined) return false;
  try {
    const files = runToCompletion((slice) => decodeTreeInSlices(list, slice));
    return files.every(({ cid }) => saved.has(cid));
  } catch (error) {
    if (isSkeinError(error, 'BLOB_INVALID')) return false;
    throw error;
  }
}
