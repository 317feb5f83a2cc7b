/** What answers tell of the files that nodes keep. */
import * as z from 'zod';
import type { SweepReport } from '../../../runtime/blobs/housekeeper.ts';
import type { StoredBlob } from '../../../ports/blobs.ts';
import { count, marks, time, timeText } from './common.ts';

const standing = z.enum(['pinned', 'live', 'kept', 'expired']).nullable().meta({
  description: 'Why it is here still; null when that was not asked, or the cell did not answer',
});
const blob = z.strictObject({
  cid: z.string(),
  size: count,
  usedAt: time,
  pinned: z.boolean(),
  standing,
});
export const blobListSchema = z
  .strictObject({ count, bytes: count, blobs: z.array(blob) })
  .meta({ id: 'BlobList', description: 'Least recently used first' });
export const blobPinnedSchema = z
  .strictObject({ cid: z.string(), pinned: z.boolean() })
  .meta({ id: 'BlobPinned' });
const victim = z.strictObject({ cid: z.string(), size: count, why: z.enum(['expired', 'quota']) });
export const blobSweepSchema = z
  .strictObject({ dryRun: z.boolean(), count, bytes: count, parts: count, blobs: z.array(victim) })
  .meta({ id: 'BlobSweep', description: 'What was removed, or would be' });
export const blobProgressSchema = z
  .strictObject({ cid: z.string(), size: count, bytesHere: count, whole: z.boolean() })
  .meta({ id: 'BlobProgress' });
export const blobStoredSchema = z
  .strictObject({ cid: z.string(), size: count })
  .meta({ id: 'BlobStored' });
export const uploadStateSchema = z
  .strictObject({
    received: count,
    finishing: z.boolean(),
    stored: z.strictObject({ cid: z.string(), size: count }).nullable(),
  })
  .meta({ id: 'UploadState' });
export const blobMissingSchema = z
  .strictObject({ cids: z.array(z.string()) })
  .meta({ id: 'BlobMissing' });
export const blobPackSchema = z
  .strictObject({ blobs: z.array(blobStoredSchema) })
  .meta({ id: 'BlobPack' });
const link = z
  .string()
  .exactOptional()
  .meta({ description: 'It is a symbolic link to this path of the same list' });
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
  .strictObject({ cid: z.string(), fits: z.boolean() })
  .meta({ id: 'BlobVerified' });

export type BlobListJson = z.infer<typeof blobListSchema>;
export type BlobPinnedJson = z.infer<typeof blobPinnedSchema>;
export type BlobSweepJson = z.infer<typeof blobSweepSchema>;
export type BlobProgressJson = z.infer<typeof blobProgressSchema>;
export type BlobStoredJson = z.infer<typeof blobStoredSchema>;
export type BlobMissingJson = Readonly<z.infer<typeof blobMissingSchema>>;
export type BlobPackJson = z.infer<typeof blobPackSchema>;
export type BlobFilesJson = z.infer<typeof blobFilesSchema>;
export type BlobVerifiedJson = z.infer<typeof blobVerifiedSchema>;

export function presentBlob(
  { cid, size, usedAt, pinned }: StoredBlob,
  word: BlobListJson['blobs'][number]['standing'],
): BlobListJson['blobs'][number] {
  return { cid, size, usedAt: timeText(usedAt), pinned, standing: word };
}

export function presentSweep(
  { removed, bytes, parts }: SweepReport,
  dryRun: boolean,
): BlobSweepJson {
  return {
    dryRun,
    count: removed.length,
    bytes,
    parts,
    blobs: removed.map(({ blob: { cid, size }, why }) => ({ cid, size, why })),
  };
}
