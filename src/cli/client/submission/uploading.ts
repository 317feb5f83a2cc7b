import path from 'node:path';
import type { Client } from '../../../client/client.ts';
import { remoteBlobStore } from '../../../client/submission/remote-blobs.ts';
import { Uploads } from '../../../io/blobs/uploads.ts';
import { cacheRoot } from '../../../io/paths.ts';
import type { CliIo } from '../../io.ts';
import { UploadMeter } from '../../output/upload-meter.ts';
import { notingSent } from './sent-files.ts';

/** Calls `use` with a place to upload files to, and shows the progress. */
export async function uploading<T>(
  io: CliIo,
  client: Client,
  use: (place: Uploads, meter: UploadMeter) => Promise<T>,
): Promise<T> {
  const meter = new UploadMeter(io);
  const store = notingSent(client, remoteBlobStore(client, meter));
  const place = new Uploads(store, path.join(cacheRoot(io.env), 'files'));
  return use(place, meter).finally(() => meter.end());
}
