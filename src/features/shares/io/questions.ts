/** What clients and other nodes can ask about a share, and the answers, as JSON. */
import * as z from 'zod';
import {
  readSharePath,
  SHARE_NAME,
  sharePathText,
} from '../../../core/cell/spec/shares/share-path.ts';
import { PATH_LENGTH_MAX } from '../../../protocol/limits.ts';
import { SHARE_QUERIES_MAX } from './limits.ts';

function isNormal(path: string): boolean {
  const read = readSharePath(sharePathText({ name: 'any', path }));
  return 'path' in read && read.path === path;
}

const querySchema = z.strictObject({
  path: z
    .string()
    .max(PATH_LENGTH_MAX)
    .refine(isNormal, 'must be a relative path without `.` or `..`'),
  type: z
    .enum(['file', 'files', 'content'])
    .describe('`files` also takes a directory or a pattern. `content` copies a file into a blob.'),
  checksum: z.boolean().optional().describe('Identify files by content instead of size and time.'),
  bytesMax: z.int().min(0).optional().describe('For `content`, the largest size to accept.'),
});

export const questionSchema = z.strictObject({
  share: z.string().regex(SHARE_NAME),
  queries: z.array(querySchema).max(SHARE_QUERIES_MAX),
});

export type Question = z.infer<typeof questionSchema>;

const refSchema = z.object({
  kind: z.enum(['file', 'program', 'tree']),
  cid: z.string(),
  name: z.string(),
  size: z.int(),
  count: z.int(),
  share: z
    .object({
      name: z.string(),
      path: z.string(),
      patterns: z.array(z.string()).optional(),
      checksum: z.literal(true).optional(),
      sidecars: z.string().optional(),
    })
    .optional(),
  leftOut: z
    .object({ hidden: z.string(), system: z.string() })
    .optional()
    .describe('Names the hidden files and system files that were skipped.'),
  sidecar: z.string().optional().describe('The path of an index or header beside a listed file.'),
});

export const resultsSchema = z.array(
  z.union([refSchema, z.object({ problem: z.string(), isMissing: z.literal(true).optional() })]),
);
