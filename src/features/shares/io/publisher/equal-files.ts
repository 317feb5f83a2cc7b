/** Compares files on a share with blobs by their CIDs, in the process that reads the share. */
import { createHash, hash } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { joinPath, LEDGER_NAME, pathBelow } from '../../../../core/cell/spec/shares/publishing.ts';
import type { BlobFile } from '../../../../core/cell/spec/types.ts';
import type { Cid } from '../../../../core/lib/ids.ts';
import { tryOr } from '../../../../errors.ts';
import type { StampedFile } from '../../../../ports/shares.ts';
import { encodeManifest, needsManifest } from '../../../../protocol/blobs/blob-manifest.ts';
import { cidOf } from '../../../../protocol/blobs/cid.ts';
import { BLOB_CHUNK_BYTES } from '../../../../protocol/limits.ts';
import type { Entry, ShareView } from '../reader/share-view.ts';
import { publishedStamp, readStamps } from './ledgers.ts';

/** @param trusts See `StampRequest`. */
export async function equalFiles(
  view: ShareView,
  wanted: readonly BlobFile[],
  trusts?: string,
): Promise<StampedFile[]> {
  const stamps =
    trusts === undefined
      ? undefined
      : tryOr(() => readStamps(view.placeOf(joinPath(trusts, LEDGER_NAME))), undefined);
  const equal: StampedFile[] = [];
  for (const { path, cid, size, executable } of wanted) {
    await view.pause();
    try {
      const stats = lstatSync(view.placeOf(path), { bigint: true });
      if (!stats.isFile() || stats.size !== BigInt(size)) continue;
      if (executable && (stats.mode & 0o111n) === 0n && process.platform !== 'win32') continue;
      const stamp = publishedStamp(cid, stats);
      const isTrusted = stamps?.get(pathBelow(trusts!, path)) === stamp;
      if (isTrusted || (await blobCid(view, view.file(path))) === cid)
        equal.push({ path, cid, version: trusts === undefined ? cid : (stamp as Cid), size });
    } catch {
      // The publisher replaces a file that cannot be read, or reports why it cannot.
    }
  }
  return equal;
}

async function blobCid(view: ShareView, file: Entry): Promise<Cid> {
  const digests: Uint8Array[] = [];
  let [chunk, room] = [createHash('sha256'), BLOB_CHUNK_BYTES];
  await view.read(file, (bytes) => {
    let rest = bytes;
    while (rest.length > room) {
      digests.push(chunk.update(rest.subarray(0, room)).digest());
      [rest, chunk, room] = [rest.subarray(room), createHash('sha256'), BLOB_CHUNK_BYTES];
    }
    chunk.update(rest);
    room -= rest.length;
  });
  const all = Buffer.concat([...digests, chunk.digest()]);
  if (!needsManifest(file.size)) return cidOf('raw', all);
  return cidOf('manifest', hash('sha256', encodeManifest(file.size, all), 'buffer'));
}
