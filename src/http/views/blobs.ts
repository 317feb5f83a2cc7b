/** Response schemas for blobs. */
import * as z from 'zod';
import { count, marks, time } from './common.ts';

const standing = z.enum(['pinned', 'live', 'kept', 'expired']).nullable().meta({
  description: 'Why the blob is retained; null if not requested or if the cluster did not respond',
});
export const blobSchema = z.strictObject({
  cid: z.string(),
  size: count,
  usedAt: time,
  pinned: z.boolean(),
  standing,
});
export const blobListSchema = z
  .strictObject({ count, bytes: count, blobs: z.array(blobSchema) })
  .meta({ id: 'BlobList', description: 'Least recently used first' });
export const blobPinnedSchema = z
  .strictObject({ cid: z.string(), pinned: z.boolean() })
  .meta({ id: 'BlobPinned' });
const victim = z.strictObject({ cid: z.string(), size: count, why: z.enum(['expired', 'quota']) });
export const blobSweepSchema = z
  .strictObject({ dryRun: z.boolean(), count, bytes: count, parts: count, blobs: z.array(victim) })
  .meta({ id: 'BlobSweep', description: 'The blobs that were deleted, or would be in a dry run' });
export const blobProgressSchema = z
  .strictObject({ cid: z.string(), size: count, bytesHere: count, whole: z.boolean() })
  .meta({ id: 'BlobProgress' });
export const blobStoredSchema = z
  .strictObject({ cid: z.string(), size: count })
  .meta({ id: 'BlobStored' });
export const uploadStateSchema = z
  .strictObject({
    received: count.meta({ description: 'Offset at which to resume' }),
    finishing: z
      .boolean()
      .meta({ description: 'All bytes have arrived and are being synced to disk; poll again' }),
    stored: z.strictObject({ cid: z.string(), size: count }).nullable(),
  })
  .meta({ id: 'UploadState' });
export const blobMissingSchema = z
  .strictObject({ cids: z.array(z.string()), isVerifying: z.boolean().optional() })
  .meta({ id: 'BlobMissing' });
export const blobPackSchema = z
  .strictObject({ blobs: z.array(blobStoredSchema) })
  .meta({ id: 'BlobPack' });
const link = z
  .string()
  .exactOptional()
  .meta({ description: 'Target of a symbolic link, as a path in the same list' });
const blobFile = z.strictObject({
  path: z.string(),
  cid: z.string(),
  size: count,
  executable: z.boolean(),
  marks: marks.exactOptional(),
  link,
});
const blobFolder = z.strictObject({ path: z.string(), marks, link });
export const blobFilesSchema = z
  .strictObject({ count, files: z.array(blobFile), folders: z.array(blobFolder).exactOptional() })
  .meta({ id: 'BlobFiles' });
export const blobVerifiedSchema = z
  .strictObject({
    cid: z.string(),
    fits: z.boolean().meta({ description: 'Whether the content matches its CID' }),
  })
  .meta({ id: 'BlobVerified' });

export type BlobListJson = z.infer<typeof blobListSchema>;
export type BlobSweepJson = z.infer<typeof blobSweepSchema>;
export type BlobProgressJson = z.infer<typeof blobProgressSchema>;
export type BlobStoredJson = z.infer<typeof blobStoredSchema>;
export type BlobFilesJson = z.infer<typeof blobFilesSchema>;
