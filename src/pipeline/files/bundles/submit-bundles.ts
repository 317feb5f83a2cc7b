/**
 * Attaches bundles to a run. Small ones are embedded, and larger ones are uploaded as blobs first.
 */
import type { FilesRef, RunSpec } from '../../../core/cell/spec/types.ts';
import { sizeText } from '../../../core/text/size.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { BUNDLE_IN_LOG_BYTES_MAX, BUNDLES_MAX } from '../../limits.ts';
import { isFileName } from '../../params/given-files.ts';
import { quote } from '../../text/problems.ts';
import type { Bundle, BundlePackages } from './bundler-output.ts';
import type { BlobPlace } from '../params/param-files.ts';
import { getOrCreate } from '../../../core/lib/collections/get-or-create.ts';
import type { NpmPackages } from '../../../records/npm-packages.ts';
import { partsOf } from './npm/archive.ts';
import { TASK_EXPORT } from '../../../core/cell/spec/task-modules.ts';

/**
 * A bundle in the form stored in a run specification: inline source code, or a reference to a blob.
 */
export interface AttachedBundle {
  /** The content's SHA-256 in hex, or the CID of its blob. */
  readonly name: string;
  readonly carried: string | FilesRef;
  readonly packages?: AttachedPackages;
}

interface AttachedPackages {
  readonly spec: NpmPackages;
  /** The functions that cannot run without the packages' files. */
  readonly requiredBy: readonly string[];
  /** The bundle and the parts that `spec` names. */
  readonly carried: RunSpec['bundles'];
}

/** The pipeline file takes up to this many of a run's bundles. */
const ORIGIN_BUNDLES = 2;

/** Returns the `bundles` of a run. */
export function carriedBy(bundles: ReadonlyMap<string, AttachedBundle>): RunSpec['bundles'] {
  return Object.fromEntries(
    [...bundles.values()].flatMap(({ name, carried, packages }) => [
      [name, carried] as const,
      ...Object.entries(packages?.carried ?? {}),
    ]),
  );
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
  const byHash = new Map<string, Promise<AttachedBundle>>();
  // Each file of tasks brings its own runtime. They share one budget, so that they fit in a trigger.
  const taskFiles = [...bundles.values()].filter(({ exports }) => exports.includes(TASK_EXPORT));
  const sharers = place === undefined ? 1 : Math.max(1, taskFiles.length);
  const putOnce = (file: string, bundle: Bundle): Promise<AttachedBundle> =>
    getOrCreate(byHash, bundle.hash, () =>
      putBundle(file, bundle, place, BUNDLE_IN_LOG_BYTES_MAX / sharers),
    );
  for (const [file, bundle] of bundles) put.set(file, await putOnce(file, bundle));

  const archives = new Map<string, Promise<FilesRef[]>>();
  for (const [file, { packages }] of bundles) {
    if (packages === undefined) continue;
    const { layout, names, native, requiredBy } = packages;
    // A function that may work without the files is not refused for their sake.
    const isOptional = requiredBy.length === 0;
    if (isOptional && place === undefined) continue;
    const parts = await getOrCreate(archives, layout.digest, () =>
      putArchive(file, packages, place),
    );
    const linked = await putOnce(file, packages.linked);
    const carried = {
      [linked.name]: linked.carried,
      ...Object.fromEntries(parts.map((part) => [part.cid, part])),
    };
    const count = Object.keys({ ...carriedBy(put), ...carried }).length;
    if (isOptional && count + ORIGIN_BUNDLES > BUNDLES_MAX) continue;
    const spec = {
      bundle: linked.name,
      parts: parts.map(({ cid }) => cid),
      names,
      ...(native && { native }),
    };
    put.set(file, { ...put.get(file)!, packages: { spec, requiredBy, carried } });
  }
  return put;
}

async function putArchive(
  file: string,
  { layout, names }: BundlePackages,
  place: BlobPlace | undefined,
): Promise<FilesRef[]> {
  if (place === undefined)
    throw new SkeinError(
      'BUNDLE_FAILED',
      `${quote(file)} needs the installed files of ${names.join(', ')}, but there is no node to upload them to`,
      { file },
    );
  const parts: FilesRef[] = [];
  for (const part of await partsOf(layout)) {
    const { cid, size } = await place.putBytes(part);
    parts.push({ kind: 'file', cid, name: 'node_modules', size, count: 1 });
  }
  return parts;
}

async function putBundle(
  file: string,
  { hash, source, bytes }: Bundle,
  place: BlobPlace | undefined,
  inLogBytesMax: number,
): Promise<AttachedBundle> {
  if (bytes <= inLogBytesMax) return { name: hash, carried: source };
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
