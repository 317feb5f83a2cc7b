/** Recognises the files of a working directory that are still as they were placed, without reading them. */
import { dirname } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { PlacedFile, StagedFile } from '../shared/messages.ts';
import {
  fileTimeAfter,
  hasReliableStamps,
  isSameStamp,
  readStamp,
  STAMPS_PER_TURN,
  TICK_MS_MAX,
  type Stamp,
} from './file-stamps.ts';
import { placeOf } from './place-files.ts';
import { handOverFiles } from './isolation/hand-over.ts';

/**
 * Returns the blob that a file was copied from, if the file is certain to be unchanged.
 * @param where The path in the working directory, with `/` as separator.
 */
export type OriginOf = (where: string) => StagedFile['origin'];

/**
 * Stamps the regular files among `files`, and returns once any change would show in their stamps.
 * Returns undefined if the file system can miss a change. Throws file-system errors.
 */
export async function watchFiles(
  work: string,
  files: readonly PlacedFile[],
): Promise<OriginOf | undefined> {
  if (files.length === 0 || !hasReliableStamps(work)) return undefined;
  await handOverFiles(work);
  const stamps = new Map<string, Stamp & { readonly source: string }>();
  let newestMs = 0;
  for (const [at, { path, source, link }] of files.entries()) {
    if ((at + 1) % STAMPS_PER_TURN === 0) await setImmediate();
    const stamp = source === '' || link !== undefined ? undefined : readStamp(placeOf(work, path));
    if (stamp === undefined) continue;
    stamps.set(path, { ...stamp, source });
    newestMs = Math.max(newestMs, stamp.ctimeMs);
  }
  const nowMs = await fileTimeAfter(dirname(work), newestMs, TICK_MS_MAX);
  return (where) => {
    const stamp = stamps.get(where);
    // On a file system with a coarse clock, the newest stamps cannot be trusted.
    if (stamp === undefined || stamp.ctimeMs >= nowMs) return undefined;
    const { source, size } = stamp;
    return isSameStamp(stamp, readStamp(placeOf(work, where))) ? { source, size } : undefined;
  };
}
