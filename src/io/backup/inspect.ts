/**
 * Reads a backup, and finds the triggers whose files it lacks. Its summary cannot tell, because
 * versions before 0.3.0 neither saved nor counted those files.
 */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { headerOf } from '../../core/cell/snapshot/restore.ts';
import type { BlobRef } from '../../core/cell/spec/files/files.ts';
import { runToCompletion } from '../../core/lib/slice.ts';
import { isSkeinError } from '../../errors.ts';
import { decodeSnapshotValue } from '../../protocol/snapshot-value-codec.ts';
import { decodeTreeInSlices } from '../../protocol/blobs/tree-codec.ts';
import { rootsOfTrigger } from '../../runtime/blobs/roots.ts';
import { cellHooks } from '../../runtime/member/snapshot-image.ts';
import { decodeBackup, type BackupSummary, type BackupVisitor } from './format.ts';

export interface Inspected {
  readonly summary: BackupSummary;
  /** The names of the triggers that lack files; undefined if this version cannot read the state. */
  readonly incompleteTriggers: readonly string[] | undefined;
}

interface TriggerRoot extends BlobRef {
  readonly trigger: string;
}

/** @throws SkeinError BACKUP_INVALID, or the error that aborted the backup */
export async function inspectBackup(
  source: AsyncIterable<Uint8Array>,
  visitor: BackupVisitor = {},
): Promise<Inspected> {
  let roots: readonly TriggerRoot[] | undefined;
  let wantedLists: ReadonlySet<string> | undefined;
  const lists = new Map<string, Uint8Array>();
  const saved = new Set<string>();
  const summary = await decodeBackup(source, {
    section(bytes) {
      visitor.section?.(bytes);
      if (wantedLists !== undefined) return;
      roots = triggerRoots(bytes);
      wantedLists = new Set(roots?.filter(({ tree }) => tree).map(({ cid }) => cid));
    },
    blob(cid, size, content) {
      saved.add(cid);
      if (wantedLists?.has(cid) !== true) return visitor.blob?.(cid, size, content);
      return buffer(content).then((bytes) => {
        lists.set(cid, bytes);
        return visitor.blob?.(cid, size, Readable.from([bytes]));
      });
    },
  });
  const lacking = roots?.filter(
    ({ cid, tree }) => !saved.has(cid) || (tree && !hasAllFiles(lists.get(cid), saved)),
  );
  const incompleteTriggers = lacking && [...new Set(lacking.map(({ trigger }) => trigger))].sort();
  return { summary, incompleteTriggers };
}

function triggerRoots(header: Uint8Array): TriggerRoot[] | undefined {
  try {
    const { rows } = headerOf(decodeSnapshotValue(header), cellHooks).tables.triggers;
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
