/** Validates and formats the `share` field of a file reference. */
import { isRecord } from '../../../../records/json.ts';
import type { FilesRef, ShareFiles } from '../run-types.ts';
import { readSharePath, sharePathText } from './share-path.ts';

/** Whether an untrusted value is a valid `ShareFiles`, with a path that cannot leave the share. */
export function isSoundShare(share: unknown, kind: FilesRef['kind']): share is ShareFiles {
  if (!isRecord(share)) return false;
  const { name, path, patterns, checksum, sidecars = '' } = share;
  if (typeof name !== 'string' || typeof path !== 'string') return false;
  const read = readSharePath(sharePathText({ name, path }));
  if ('problem' in read || read.name !== name || read.path !== path) return false;
  if (checksum !== undefined && checksum !== true) return false;
  if (typeof sidecars !== 'string') return false;
  if (patterns === undefined) return kind === 'tree' || path !== '';
  return (
    kind === 'tree' &&
    Array.isArray(patterns) &&
    patterns.every((pattern) => typeof pattern === 'string')
  );
}

/** Formats files on a share as users write them, such as `share:media/in/*.mov`. */
export function shareFilesText(share: ShareFiles): string {
  const base = sharePathText(share);
  return share.patterns?.map((pattern) => `${base}/${pattern}`).join(' ') ?? base;
}
