/** Looks at shares through the node that a client is connected to. */
import { randomUUID } from 'node:crypto';
import { shareAccess, type ShareResults } from '../../features/shares/io/share-access.ts';
import type { ShareAccess } from '../../pipeline/files/params/param-files.ts';
import type { Client } from '../client.ts';

export function remoteShares(client: Client): ShareAccess {
  const ask: Parameters<typeof shareAccess>[0] = async (question) => {
    const input = { body: { ...question, id: randomUUID() }, isRepeatable: true };
    for (;;) {
      const { results } = await client.call('POST /api/v1/shares:list', input);
      if (results !== undefined) return results as ShareResults;
    }
  };
  const bytesOf = async (cid: string): Promise<Uint8Array> => {
    const content = await client.download(`/api/v1/blobs/${encodeURIComponent(cid)}/content`);
    return Buffer.concat((await content.toArray()) as Uint8Array[]);
  };
  return shareAccess(ask, bytesOf, async () => (await client.call('GET /api/v1/nodes', {})).nodes);
}
