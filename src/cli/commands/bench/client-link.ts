/** Measures the path from this command to its node, including hashing and the node's disk. */
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { median } from '../../../core/lib/median.ts';
import { cleanUp, rounded, type BenchSession } from './session.ts';

const REQUESTS = 15;
const WARM_UP_BYTES = 4096;
const FIRST_BYTES = 64 * 1024;
const CHUNK_BYTES = 256 * 1024;

export interface ClientFigures {
  readonly roundTripMs: number;
  readonly uploadBytesPerSecond: number;
  readonly downloadBytesPerSecond: number;
  /** The size of the file behind the two rates. */
  readonly bytes: number;
}

export async function measureClient(session: BenchSession): Promise<ClientFigures> {
  const { client, signal, durationMs, bytesMax } = session;
  const trips: number[] = [];
  while (trips.length < REQUESTS) trips.push(await timed(() => client.call('GET /api/v1/health')));
  // The first upload to a node is slow, because it loads code and creates directories.
  await transfer(session, WARM_UP_BYTES);
  // The file grows until it takes a good part of the time limit, so a slow link gets a small one.
  for (let bytes = FIRST_BYTES, spent = WARM_UP_BYTES; ; bytes *= 4) {
    const { uploadMs, downloadMs } = await transfer(session, bytes);
    spent += bytes;
    const isLast = 4 * Math.max(uploadMs, downloadMs) > durationMs || spent + 4 * bytes > bytesMax;
    if (isLast || signal.aborted)
      return {
        roundTripMs: rounded(median(trips)),
        uploadBytesPerSecond: rounded((bytes * 1000) / uploadMs),
        downloadBytesPerSecond: rounded((bytes * 1000) / downloadMs),
        bytes,
      };
  }
}

/** Uploads, downloads and deletes a random file, which no node can already have. */
async function transfer(
  session: BenchSession,
  bytes: number,
): Promise<{ readonly uploadMs: number; readonly downloadMs: number }> {
  const { client } = session;
  const chunks = Array.from({ length: Math.ceil(bytes / CHUNK_BYTES) }, () =>
    randomBytes(Math.min(bytes, CHUNK_BYTES)),
  );
  const startedAt = performance.now();
  const { cid } = await client.upload('/api/v1/blobs', Readable.from(chunks));
  const uploadMs = performance.now() - startedAt;
  try {
    const downloadMs = await timed(async () =>
      (await client.download(`/api/v1/blobs/${cid}/content`)).forEach(() => undefined),
    );
    return { uploadMs, downloadMs };
  } finally {
    await cleanUp(session, `skein blob rm ${cid}`, () => client.remove(`/api/v1/blobs/${cid}`));
  }
}

async function timed(perform: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now();
  await perform();
  return performance.now() - startedAt;
}
