/**
 * Attaches bundles to a run. Small ones are embedded, and larger ones are uploaded as blobs first.
 */
import type { FilesRef } from '../../../core/cell/spec/types.ts';
import { sizeText } from '../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { BUNDLE_IN_LOG_BYTES_MAX } from '../../limits.ts';
import { isFileName } from '../../params/given-files.ts';
import { quote } from '../../text/problems.ts';
import type { Bundle } from './bundle.ts';
import type { BlobPlace } from '../params/param-files.ts';
import { TASK_EXPORT } from './task-export.ts';

/**
 * A bundle in the form stored in a run specification: inline source code, or a reference to a blob.
 */
export interface AttachedBundle {
  /** The content's SHA-256 in hex, or the CID of its blob. */
  readonly name: string;
  readonly carried: string | FilesRef;
}

/**
 * @param bundles The bundles by path as written. Identical bundles are uploaded once.
 * @throws SkeinError BUNDLE_FAILED if an upload is needed but `place` is absent, or an error from
 * `place` prefixed with the file name.
 */
export async function putBundles(
  bundles: ReadonlyMap<string, Bundle>,
  place: BlobPlace | undefined,
): Promise<Map<string, AttachedBundle>> {
  const put = new Map<string, AttachedBundle>();
  const byHash = new Map<string, AttachedBundle>();
  for (const [file, bundle] of bundles) {
    let one = byHash.get(bundle.hash);
    if (one === undefined) byHash.set(bundle.hash, (one = await putBundle(file, bundle, place)));
    put.set(file, one);
  }
  return put;
}

async function putBundle(
  file: string,
  { hash, source, bytes, exports }: Bundle,
  place: BlobPlace | undefined,
): Promise<AttachedBundle> {
  // A program may submit thousands of runs of one task, and each would add the code to the log.
  const isShared = place !== undefined && exports.includes(TASK_EXPORT);
  if (bytes <= BUNDLE_IN_LOG_BYTES_MAX && !isShared) return { name: hash, carried: source };
  const what = `the bundle of ${quote(file)}`;
  if (place === undefined)
    throw new SkeinError(
      'BUNDLE_FAILED',
      `${what} is ${sizeText(bytes)}; a bundle over ${sizeText(BUNDLE_IN_LOG_BYTES_MAX)} must be uploaded, but there is no node to upload it to`,
      { file, bytes },
    );
  try {
    const { cid, size } = await place.putBytes(Buffer.from(source));
    const name = file.slice(Math.max(file.lastIndexOf('/'), file.lastIndexOf('\\')) + 1);
    return {
      name: cid,
      carried: { kind: 'file', cid, name: isFileName(name) ? name : 'bundle.mjs', size, count: 1 },
    };
  } catch (error) {
    if (!isSkeinError(error) || !error.code.startsWith('BLOB_')) throw error;
    throw new SkeinError(
      error.code,
      `${what}: ${error.message}`,
      { ...error.data, file },
      { cause: error },
    );
  }
}
