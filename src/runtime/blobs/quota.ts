/** How long blobs are kept and what room they have. */
import type { SkeinError } from '../../errors.ts';
import { RECENT_MS } from './limits.ts';

/** What blobs may take of a disk: bytes, or a share of it in (0, 1]. */
export type BlobQuota = { readonly bytes: number } | { readonly share: number };

/** The settings of `NodeContext` that decide how long blobs are kept. */
interface RetentionContext {
  readonly init: {
    readonly blobRetentionMs?: number;
    readonly storage?: { readonly blobRecentMs?: number };
  };
}

export const BLOB_QUOTA: BlobQuota = { share: 0.8 };
export const BLOB_RETENTION_MS = 7 * 24 * 60 * 60_000;

/**
 * For how long after its last use a blob is never removed: the cell may not know yet what it is
 * for.
 */
export function recentMsOf({ init }: RetentionContext): number {
  return init.storage?.blobRecentMs ?? RECENT_MS;
}

export function retentionMsOf({ init }: RetentionContext): number {
  return init.blobRetentionMs ?? BLOB_RETENTION_MS;
}

/** @param ageMs the time since the run of a blob ended; 0 for a live run, whose blobs never expire. */
export function isWithinRetention(ageMs: number, retentionMs: number): boolean {
  return ageMs === 0 || ageMs < retentionMs;
}

/** Makes room on the disk for blobs that are about to come. */
export interface BlobRoom {
  /**
   * Makes room for so many bytes, of which `written` are on the disk already. @param done gets
   * BLOB_DISK_FULL when that is not possible.
   */
  readonly make: (bytes: number, written: number, done: (error?: SkeinError) => void) => void;
  /**
   * Frees room after the disk refused a write. @param done gets whether the write can be tried
   * again.
   */
  readonly squeeze: (bytes: number, done: (freed: boolean) => void) => void;
  /** Reports how many more bytes a repair may store. */
  readonly spare: (done: (bytes: number) => void) => void;
}
