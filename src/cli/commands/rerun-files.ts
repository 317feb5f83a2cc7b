/** Uploads the local files that are given as parameters of a rerun. */
import { join } from 'node:path';
import type { Json } from '../../core/cell/spec/types.ts';
import { Uploads } from '../../io/blobs/uploads.ts';
import { cacheRoot } from '../../io/paths.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import { isFileType } from '../../pipeline/params/given-files.ts';
import { putFiles, findParamFiles, paramNotices } from '../../pipeline/files/submit-files.ts';
import { remoteBlobStore } from './blob.ts';
import type { Client } from '../client/client.ts';
import { line, type CliIo } from '../io.ts';
import { UploadMeter } from '../output/upload-meter.ts';

/**
 * Returns the parameters with each local file replaced by its uploaded blob.
 * @param text The source text of the pipeline.
 * @throws SkeinError PARAM_INVALID, BLOB_…
 */
export async function uploadParamFiles(
  io: CliIo,
  client: Client,
  text: string,
  given: Readonly<Record<string, Json>>,
): Promise<Readonly<Record<string, Json>>> {
  const pipeline = await loadPipeline({ text, directory: null, hasFiles: true });
  const files = Object.entries(given).filter(([name]) => {
    const { type } = Object.hasOwn(pipeline.params, name) ? pipeline.params[name]! : {};
    return type !== undefined && isFileType(type);
  });
  if (files.length === 0) return given;
  const meter = new UploadMeter(io);
  const place = new Uploads(remoteBlobStore(client, meter), join(cacheRoot(io.env), 'files'));
  const named = Object.fromEntries(files);
  const wanted = await findParamFiles(pipeline, named, named, { place, directory: io.cwd });
  for (const notice of paramNotices(wanted)) line(io.stderr, `warning: ${notice}`);
  const put = await putFiles(wanted, place).finally(() => meter.end());
  return { ...given, ...put };
}
