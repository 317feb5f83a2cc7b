/** Retention and disk quota settings for blobs. */
import type { SkeinError } from '../../errors.ts';
import { RECENT_MS } from './limits.ts';

/** The disk space that blobs may use: a number of bytes, or a share of the disk in (0, 1]. */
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
 * Returns how long a blob is protected from removal after its last use. During that time, the log
 * may not yet record the run or result that needs the blob.
 */
export function recentMsOf({ init }: RetentionContext): number {
  return init.storage?.blobRecentMs ?? RECENT_MS;
}

export function retentionMsOf({ init }: RetentionContext): number {
  return init.blobRetentionMs ?? BLOB_RETENTION_MS;
}

/**
 * Whether a blob has not expired yet.
 * @param ageMs The time since the blob's run finished; 0 for an unfinished run, whose blobs never
 * expire.
 */
export function isWithinRetention(ageMs: number, retentionMs: number): boolean {
  return ageMs === 0 || ageMs < retentionMs;
}

/** Frees disk space for incoming blobs. */
export interface BlobSpace {
  /**
   * Frees space for `bytes` more bytes of a blob that already has `written` bytes on disk.
   * @param done Receives BLOB_DISK_FULL if that is not possible.
   */
  readonly make: (bytes: number, written: number, done: (error?: SkeinError) => void) => void;
  /**
   * Frees space after a write failed with a full disk.
   * @param done Receives whether the write should be retried.
   */
  readonly squeeze: (bytes: number, done: (freed: boolean) => void) => void;
  /** Reports how many more bytes are available for restoring second copies of blobs. */
  readonly spare: (done: (bytes: number) => void) => void;
}
