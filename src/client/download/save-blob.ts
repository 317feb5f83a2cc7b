/** Saves one blob as a file, straight from the node's store if that belongs to this user. */
import { isSkeinError } from '../../errors.ts';
import { StoredFile } from '../../io/blobs/by-path/stored-file.ts';
import { keepSpareBuffers } from '../../io/blobs/upload/chunks.ts';
import { ownStorePath } from '../submission/by-path.ts';
import type { Client } from '../client.ts';
import { waitForBlob } from '../submission/remote-blobs.ts';
import type { FileSaver, SavedAttributes } from './save-file.ts';

interface BlobDownload {
  readonly client: Client;
  readonly saver: FileSaver;
  readonly cid: string;
  readonly target: string;
  readonly marks?: SavedAttributes;
  /** Receives the progress of a slow transfer between nodes. */
  readonly say: (text: string) => void;
}

export async function saveBlob(download: BlobDownload): Promise<void> {
  const { client, saver, cid, target, marks, say } = download;
  const fetch = (): Promise<void> => waitForBlob(say, client, cid, saver.signal);
  if ((await copyStored(download, 'fresh')) === 'saved') return;
  await fetch();
  const outcome = await copyStored(download, 'any');
  if (outcome === 'saved') return;
  if (outcome === 'damaged') {
    await discardIfDamaged(download);
    await fetch();
  }
  const content = await client.download(`/api/v1/blobs/${encodeURIComponent(cid)}/content`, saver);
  await saver.saveStream(content, target, marks);
}

/** @param wanted Only a fresh file may be read without a request that records its use. */
async function copyStored(
  { client, saver, cid, target, marks }: BlobDownload,
  wanted: 'fresh' | 'any',
): Promise<'saved' | 'absent' | 'damaged'> {
  const storePath = await ownStorePath(client);
  if (storePath === undefined) return 'absent';
  const stored = await StoredFile.open(storePath, cid, client.createdAt);
  if (stored === undefined) return 'absent';
  try {
    if (wanted === 'fresh' && !stored.isFresh) return 'absent';
    keepSpareBuffers();
    await saver.saveWith((handle) => stored.copyTo(handle, saver.signal), target, marks);
    return 'saved';
  } catch (error) {
    if (isSkeinError(error, 'BLOB_INVALID')) return 'damaged';
    throw error;
  } finally {
    await stored.close();
  }
}

async function discardIfDamaged({ client, saver, cid }: BlobDownload): Promise<void> {
  try {
    const input = { cid, signal: saver.signal, oneNode: true } as const;
    await client.call('POST /api/v1/blobs/{cid}:verify', input);
  } catch (error) {
    // The node has already deleted its copy.
    if (!isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
  }
}
