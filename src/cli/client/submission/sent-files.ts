/**
 * Takes a command's files along when its write moves from a node that is cut off to the majority.
 * They are copied from that node, because some of them, such as standard input, cannot be read again.
 */
import type { Client } from '../../../client/client.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { isSkeinError } from '../../../errors.ts';
import type { BlobClient } from '../../../io/blobs/upload/blob-client.ts';

const ASKED_AT_ONCE_MAX = 1000;

/** The blobs that each client has uploaded, or has found on a node. */
const sentBy = new WeakMap<Client, Set<Cid>>();

export function noteSent<T extends { readonly cid: Cid }>(client: Client, blob: T): T {
  getOrCreate(sentBy, client, () => new Set<Cid>()).add(blob.cid);
  return blob;
}

/** Returns a store that notes each blob that `store` has taken or already had. */
export function notingSent(client: Client, store: BlobClient): BlobClient {
  const note = <T extends { readonly cid: Cid }>(blob: T): T => noteSent(client, blob);
  const { putByPath } = store;
  return {
    ...store,
    upload: (bytes) => store.upload(bytes).then(note),
    uploadFile: (file) => store.uploadFile(file).then(note),
    uploadPack: async (pack) => (await store.uploadPack(pack)).map(note),
    missing: async (cids) => {
      const missing = await store.missing(cids);
      const absent = new Set(missing);
      for (const cid of cids) if (!absent.has(cid)) note({ cid });
      return missing;
    },
    ...(putByPath && {
      putByPath: async (files) => {
        const copied = await putByPath(files);
        for (const blob of copied.values()) note(blob);
        return copied;
      },
    }),
  };
}

/** Calls `write`, and calls it again with its files if a node that is cut off had kept them. */
export async function withSentFiles<T>(client: Client, write: () => Promise<T>): Promise<T> {
  try {
    return await write();
  } catch (error) {
    const cids = [...(sentBy.get(client) ?? [])];
    const mayHelp = cids.length > 0 && client.hasLeftMinority;
    if (!mayHelp || !isSkeinError(error, 'BLOB_NOT_FOUND')) throw error;
    await copyToMajority(client, cids).catch(() => {
      throw error;
    });
    return write();
  }
}

async function copyToMajority(client: Client, all: readonly Cid[]): Promise<void> {
  for (let first = 0; first < all.length; first += ASKED_AT_ONCE_MAX) {
    const input = { body: { cids: all.slice(first, first + ASKED_AT_ONCE_MAX) } };
    const { cids } = await client.call('POST /api/v1/blobs:missing', input);
    for (const cid of cids) {
      const content = await client.download(`/api/v1/blobs/${cid}/content`, { fromMinority: true });
      await client.upload('/api/v1/blobs', content).finally(() => content.destroy());
    }
  }
}
