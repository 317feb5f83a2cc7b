/** Finds a pipeline's source files before anything is uploaded, then uploads each of them once. */
import type { Json } from '../../../core/cell/spec/types.ts';
import { isSkeinError, SkeinError } from '../../../errors.ts';
import { SOURCE_DIRECTORIES_MAX } from '../../limits.ts';
import type { Pipeline } from '../../model.ts';
import { Problems, quote } from '../../text/problems.ts';
import { currentBoundary } from '../../disk.ts';
import { findSource, type FoundSource, type LocalFile, type SourceOptions } from './find-source.ts';
import type { BlobPlace, NamedBlob } from '../params/param-files.ts';
import { convertedScript } from '../windows-scripts.ts';
import { findInCheckout } from './remote-source.ts';
import { SourceProblem } from './source-problem.ts';
import { withRepository } from './source-repository.ts';
import { isIn, sourceTree } from './source-tree.ts';
import { putTree, type SourceProgress } from '../params/submit-files.ts';
import { selectionsOf } from '../../fields/module/source.ts';
import { selectedTree } from './source-selection.ts';
import type { RepositoryRequest } from '../../git/portable-repository.ts';

/**
 * Finds the local files that the pipeline's `source` selects. Returns undefined if no module uses
 * source files.
 * @param checkout The directory with the pipeline's remote repository, if it has one.
 * @throws SkeinError PIPELINE_INVALID
 */
export async function foundSource(
  pipeline: Pipeline,
  options: SourceOptions,
  checkout?: string,
): Promise<FoundSource | undefined> {
  const { source, origin, modules, generate } = pipeline;
  const isTaken = generate !== undefined || modules.some((module) => module.source !== null);
  if (source.length === 0 || !isTaken) return undefined;
  const root = currentBoundary()?.root;
  try {
    if (root !== undefined) return await findInCheckout(source, root, origin.directory!);
    if (checkout !== undefined) return await findInCheckout(source, checkout);
    return await findSource(source, origin.directory ?? '.', options);
  } catch (error) {
    if (error instanceof SourceProblem) return refuse(pipeline, error.message, error.hint);
    if (root !== undefined && isSkeinError(error, 'PIPELINE_INVALID'))
      return refuse(pipeline, `cannot be read: ${error.message}`);
    throw error;
  }
}

function refuse({ origin }: Pipeline, message: string, hint = ''): never {
  const problems = new Problems(origin.file, origin.text);
  problems.add(origin.sourceSpan, `\`source\` ${message}`, { hint });
  problems.throwIfAny();
  throw new Error(message);
}

/**
 * Uploads the source files. Returns internal run parameters that refer to them, one for each source
 * directory that a module uses.
 * @param pipeline The expanded pipeline.
 * @param compared Its `base` applies only if the pipeline has `base: true`.
 * @throws SkeinError PIPELINE_INVALID, or an error from `place`.
 */
export async function putSource(
  pipeline: Pipeline,
  found: FoundSource | undefined,
  place: BlobPlace | undefined,
  told: (progress: SourceProgress) => void = () => undefined,
  compared: Pick<RepositoryRequest, 'base' | 'lastPassed'> = {},
): Promise<Record<string, Json>> {
  const { gitDepth, gitBase, modules } = pipeline;
  const put = (files: FoundSource | undefined): Promise<Record<string, Json>> =>
    putFound(pipeline, files, place, told);
  if (found === undefined || gitDepth === undefined) return put(found);
  const hasRoot = modules.some(({ source }) => source === '');
  if (!hasRoot && pipeline.remote !== undefined) return put(found);
  if (!hasRoot)
    return refuse(
      pipeline,
      'has `git: true`, but no module would receive `.git`',
      'only modules without `source: false` and `folder` receive it',
    );
  try {
    const history = { ...compared, depth: gitDepth, base: gitBase && compared.base };
    return await withRepository(found, history, put);
  } catch (error) {
    if (error instanceof SourceProblem) return refuse(pipeline, error.message, error.hint);
    throw error;
  }
}

async function putFound(
  pipeline: Pipeline,
  found: FoundSource | undefined,
  place: BlobPlace | undefined,
  told: (progress: SourceProgress) => void,
): Promise<Record<string, Json>> {
  const selections = selectionsOf(pipeline.modules);
  if (found === undefined || selections.length === 0) return {};
  if (place === undefined)
    return refuse(pipeline, 'refers to files, but there is no node to upload them to');
  if (selections.length > SOURCE_DIRECTORIES_MAX)
    return refuse(
      pipeline,
      `has ${selections.length} different directories that modules use as their working directory; the limit is ${SOURCE_DIRECTORIES_MAX}`,
    );
  // Symlinks may point outside a module's directory, so upload everything if there are any.
  const wanted = [...found.files.values()].filter(
    ({ path }) => found.links.size > 0 || selections.some(({ folder }) => isIn(path, folder)),
  );
  const bytes = wanted.reduce((sum, { size }) => sum + size, 0);
  const { leftOut } = found;
  const tell = (done: number): void => told({ files: wanted.length, bytes, done, leftOut });
  try {
    const named = await putAll(found.root, wanted, place, tell);
    const params: Record<string, Json> = {};
    for (const { param, folder, paths } of selections) {
      const tree = selectedTree(sourceTree(folder, found, named), paths, (message) =>
        refuse(pipeline, message),
      );
      if (tree.files.length === 0)
        refuse(
          pipeline,
          `has no files in ${quote(folder)}, which a module selects with \`folder\``,
        );
      params[param] = { ...(await putTree(tree, place)) };
    }
    return params;
  } catch (error) {
    if (!isSkeinError(error) || !error.code.startsWith('BLOB_')) throw error;
    throw new SkeinError(error.code, `\`source\`: ${error.message}`, error.data, { cause: error });
  }
}

async function putAll(
  root: string,
  wanted: readonly LocalFile[],
  place: BlobPlace,
  tell: (done: number) => void,
): Promise<ReadonlyMap<string, NamedBlob>> {
  tell(0);
  const named =
    place.putKnown === undefined
      ? await place.putFiles(wanted.map(({ file }) => file))
      : await place.putKnown(root, wanted, tell);
  const blobs = new Map<string, NamedBlob>();
  for (const [at, file] of wanted.entries()) {
    const script = file.isConverted === true ? convertedScript(file) : undefined;
    const blob = script === undefined ? named[at] : await place.putBytes(script);
    if (blob !== undefined) blobs.set(file.path, { cid: blob.cid, size: blob.size });
  }
  tell(wanted.length);
  return blobs;
}
