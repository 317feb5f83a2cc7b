/** Stores and fetches blobs through a node. */
import type { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { BlobFile } from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { shortSize } from '../../core/text/size.ts';
import { isSkeinError } from '../../errors.ts';
import type { BlobClient } from '../../io/blobs/upload/blob-client.ts';
import type { NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { putByPath } from './by-path.ts';
import type { Client } from '../client.ts';
import { remoteShares } from './remote-shares.ts';

/** Receives the progress of uploads. */
interface UploadProgress {
  /** Announces an upload, and returns a function that wraps the stream of each attempt. */
  add(bytes: number): (offset: number, content: Readable) => Readable;
  copied(bytes: number, total: number): void;
}

const UNMETERED: UploadProgress = { add: () => (_, content) => content, copied: () => undefined };

/** Waits until the node can send a blob, and reports the progress through `say`. */
export async function waitForBlob(
  say: (text: string) => void,
  client: Client,
  cid: string,
  signal?: AbortSignal,
): Promise<void> {
  try {
    await fetchBlob(say, client, cid, signal);
  } catch (error) {
    // A full node streams the blob from another one.
    if (!isSkeinError(error, 'BLOB_DISK_FULL')) throw error;
  }
}

/** Polls until the node has stored the whole blob. */
async function fetchBlob(
  say: (text: string) => void,
  client: Client,
  cid: string,
  signal?: AbortSignal,
): Promise<void> {
  for (;;) {
    const { whole, bytesHere, size } = await client.reconnecting(
      () => client.call('POST /api/v1/blobs/{cid}:fetch', { cid, signal }),
      signal,
    );
    if (whole) return;
    say(
      size === 0
        ? 'looking for a node that has the file'
        : `fetched ${shortSize(bytesHere)} of ${shortSize(size)}`,
    );
  }
}

/**
 * Returns a `BlobClient` that stores and reads a run's files on the node that `client` is connected
 * to.
 * @param signal Returns the signal that ends the uploads, and the requests that precede them.
 */
export function remoteBlobStore(
  client: Client,
  meter = UNMETERED,
  signal: () => AbortSignal | undefined = () => undefined,
): BlobClient {
  return {
    shares: remoteShares(client),
    putByPath: (files) => putByPath(client, files, (bytes, total) => meter.copied(bytes, total)),
    missing: async (cids) => {
      const input = { body: { cids }, isRepeatable: true, signal: signal() };
      for (;;) {
        const answer = await client.call('POST /api/v1/blobs:missing', input);
        if (answer.isVerifying !== true) return answer.cids as Cid[];
      }
    },
    upload: (bytes) => {
      const metered = meter.add(bytes.byteLength);
      const wrap = (content: Readable): Readable => metered(0, content);
      return client.uploadBytes('/api/v1/blobs', bytes, wrap, signal()).then(namedBlob);
    },
    uploadFile: (file) => {
      const metered = meter.add(file.size);
      const open = (offset: number): Readable => metered(offset, file.from(offset));
      return client
        .uploadFile('/api/v1/blobs', open, undefined, signal(), file.storedBytes)
        .then(namedBlob);
    },
    uploadPack: async (pack) => {
      const metered = meter.add(pack.byteLength);
      const wrap = (content: Readable): Readable => metered(0, content);
      const { blobs } = await client.uploadBytes('/api/v1/blobs:pack', pack, wrap, signal());
      return blobs.map(namedBlob);
    },
    fetch: async (cid) => {
      await fetchBlob(() => undefined, client, cid);
      return namedBlob(await client.call('GET /api/v1/blobs/{cid}', { cid }));
    },
    files: async (cid) =>
      (await client.call('GET /api/v1/blobs/{cid}/files', { cid })).files as BlobFile[],
    bytes: async (cid) => {
      await waitForBlob(() => undefined, client, cid);
      return buffer(await client.download(`/api/v1/blobs/${encodeURIComponent(cid)}/content`));
    },
  };
}

export function namedBlob({ cid, size }: { cid: string; size: number }): NamedBlob {
  return { cid: cid as Cid, size };
}
