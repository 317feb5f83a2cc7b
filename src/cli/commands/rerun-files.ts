/** Uploads the local files that are given as parameters of a rerun. */
import type { Json } from '../../core/cell/spec/types.ts';
import { loadPipeline } from '../../pipeline/load.ts';
import { isFileType } from '../../pipeline/params/given-files.ts';
import {
  putFiles,
  findParamFiles,
  paramNotices,
} from '../../pipeline/files/params/submit-files.ts';
import type { Client } from '../../client/client.ts';
import { line, type CliIo } from '../io.ts';
import { uploading } from '../client/submission/uploading.ts';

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

  const named = Object.fromEntries(files);
  return uploading(io, client, async (place) => {
    const warn = (notice: string): void => line(io.stderr, `warning: ${notice}`);
    const wanted = await findParamFiles(pipeline, named, named, { place, directory: io.cwd, warn });
    for (const notice of paramNotices(wanted)) warn(notice);
    return { ...given, ...(await putFiles(wanted, place)) };
  });
}
