/** Turns the files that arrived with a pipeline's text into its bundles and source files. */
import type { Json } from '../../core/cell/spec/types.ts';
import { sizeText } from '../../core/text/size.ts';
import { SkeinError } from '../../errors.ts';
import type { SentFiles } from '../../pipeline/compile/compile.ts';
import { fileActionOf, isPythonPath } from '../../pipeline/fields/module/action/action.ts';
import { bundleFiles } from '../../pipeline/compile/function-files.ts';
import type { BlobPlace, NamedBlob } from '../../pipeline/files/params/param-files.ts';
import { unfetchedSources } from '../../pipeline/files/source/remote-source.ts';
import { sourceTree } from '../../pipeline/files/source/source-tree.ts';
import { putTree } from '../../pipeline/files/params/submit-files.ts';
import { SOURCE_BYTES_MAX, SOURCE_DIRECTORIES_MAX } from '../../pipeline/limits.ts';
import type { Pipeline } from '../../pipeline/model.ts';
import { isFileType, readGivenFiles } from '../../pipeline/params/given-files.ts';
import { resolveParams } from '../../pipeline/params/resolve.ts';
import { Problems, quote, type Span } from '../../pipeline/text/problems.ts';
import { inParallel } from '../in-parallel.ts';
import { SentPythonFiles, type LocalFiles } from './local-files.ts';
import { selectionsOf } from '../../pipeline/fields/module/source.ts';
import { selectedTree } from '../../pipeline/files/source/source-selection.ts';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';

/** The node has not read the source files, so their code may read anything about the run. */
const unreadSource = {
  reads: ['params', 'index', 'name', 'list'],
  pipelineFile: '',
  sourceDigest: '',
  itemDigests: '',
  listParams: [],
} as const;

/** @throws SkeinError FILES_NEEDED, PIPELINE_INVALID, PARAM_INVALID, BUNDLE_FAILED, BLOB_… */
export async function sentFilesOf(
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  local: LocalFiles,
  place: BlobPlace,
): Promise<SentFiles> {
  refuseOtherFiles(pipeline);
  const params = paramsWithPaths(pipeline, given, local);
  const withSource = pipeline.modules.filter(({ source }) => source !== null);
  // Large files are requested last, so that they are not uploaded for an invalid pipeline.
  const bundles = await bundlesOf(pipeline, local);
  const lacksSource = withSource.length > 0 && local.source === undefined;
  if (lacksSource || params.length > 0)
    throw needed({ params, ...(lacksSource && { source: pipeline.source }) });
  return {
    bundles,
    sources: local.source === undefined ? {} : await sourcesOf(pipeline, local.source, place),
    cacheHints: Object.fromEntries(withSource.map(({ name }) => [name, unreadSource])),
  };
}

/**
 * Like `sentFilesOf`, for a run that is only previewed. Placeholders stand for its source files.
 * @throws SkeinError FILES_NEEDED, PIPELINE_INVALID, BUNDLE_FAILED
 */
export async function previewFilesOf(
  pipeline: Pipeline,
  local: LocalFiles,
  place: BlobPlace,
): Promise<SentFiles> {
  refuseOtherFiles(pipeline);
  if (pipeline.remote !== undefined)
    refuse(
      pipeline,
      pipeline.origin.sourceSpan,
      'a remote `source` cannot be combined with local files',
      'submit the pipeline with `skein run FILE`',
    );
  const withSource = pipeline.modules.filter(({ source }) => source !== null);
  return {
    bundles: await bundlesOf(pipeline, local),
    sources: await unfetchedSources(pipeline, place),
    cacheHints: Object.fromEntries(withSource.map(({ name }) => [name, unreadSource])),
  };
}

async function bundlesOf(pipeline: Pipeline, local: LocalFiles): Promise<SentFiles['bundles']> {
  const files = new SentPythonFiles(local);
  const bundling = bundleFiles(pipeline, { sent: { files, directory: files.directory } });
  // An error means nothing while files are missing.
  const [bundled] = await Promise.allSettled([bundling]);
  const python = { listings: [...files.neededListings], files: [...files.neededFiles] };
  if (python.listings.length + python.files.length > 0) throw needed(python);
  if (bundled.status === 'rejected') throw bundled.reason;
  return bundled.value;
}

function needed(needs: object): SkeinError {
  return new SkeinError('FILES_NEEDED', 'The pipeline needs files that the request does not have', {
    needs,
    hint: 'Repeat the request with what `needs` lists.',
  });
}

function refuse({ origin }: Pipeline, span: Span, message: string, hint?: string): void {
  const problems = new Problems(origin.file, origin.text);
  problems.add(span, message, { hint });
  problems.throwIfAny();
}

function refuseOtherFiles(pipeline: Pipeline): void {
  const { modules, gitDepth, origin } = pipeline;
  const hint = 'submit the pipeline with `skein run FILE`';
  if (gitDepth !== undefined)
    refuse(pipeline, origin.sourceSpan, '`source` with `git` cannot be sent by this client', hint);
  for (const { name, action } of modules) {
    const file = fileActionOf(action)?.file;
    if (file === undefined || isPythonPath(file)) continue;
    const message = `module ${quote(name)}: ${quote(file)} cannot be sent by this client, because it is not a Python file`;
    refuse(pipeline, origin.actionSpans.get(name) ?? origin.sourceSpan, message, hint);
  }
}

/** Returns the file parameters whose values are still paths on the client. */
function paramsWithPaths(
  pipeline: Pipeline,
  given: Readonly<Record<string, Json>>,
  local: LocalFiles,
): object[] {
  // Under this key, a client lists its files whose names look like paths on a share.
  const names = new Set(local.listings?.['share:']);
  const isOnShare = (path: string): boolean => isSharePath(path) && !names.has(path.split('/')[0]!);
  // The compiler fills in the computed defaults that are not given.
  const declared = Object.entries(pipeline.params).map(
    ([name, spec]) => [name, spec.computed ? { ...spec, required: false } : spec] as const,
  );
  const values = resolveParams({ ...pipeline, params: Object.fromEntries(declared) }, given);
  return Object.entries(pipeline.params).flatMap(([name, { type }]) => {
    const files = isFileType(type) ? readGivenFiles(values[name] ?? null, type) : undefined;
    return files?.from === 'paths' && !files.paths.some(isOnShare)
      ? [{ name, type, paths: files.paths }]
      : [];
  });
}

/** Returns the run parameters for the source directories that modules use. */
async function sourcesOf(
  pipeline: Pipeline,
  sent: NonNullable<LocalFiles['source']>,
  place: BlobPlace,
): Promise<Record<string, Json>> {
  const fail = (message: string): void =>
    refuse(pipeline, pipeline.origin.sourceSpan, `\`source\` ${message}`);
  const selections = selectionsOf(pipeline.modules);
  if (selections.length > SOURCE_DIRECTORIES_MAX)
    fail(`has ${selections.length} working directories; the limit is ${SOURCE_DIRECTORIES_MAX}`);
  const blobs = new Map<string, NamedBlob>();
  await inParallel(sent.files, async ({ path, cid }) => {
    const blob = await place.fetch(cid);
    blobs.set(path, { cid: blob.cid, size: blob.size });
  });
  const bytes = [...blobs.values()].reduce((sum, { size }) => sum + size, 0);
  if (bytes > SOURCE_BYTES_MAX)
    fail(`includes ${sizeText(bytes)}; the limit is ${sizeText(SOURCE_BYTES_MAX)}`);
  const found = {
    files: new Map(
      sent.files.map(({ path, mode, changedUs }) => [
        path,
        { executable: (mode & 0o111) !== 0, marks: { mode, changedUs } },
      ]),
    ),
    folders: new Map(sent.folders.map(({ path, ...marks }) => [path, marks])),
    links: new Map(sent.links.map(({ path, to }) => [path, to])),
  };
  const params: Record<string, Json> = {};
  for (const { param, folder, paths } of selections) {
    const tree = selectedTree(sourceTree(folder, found, blobs), paths, fail);
    if (tree.files.length === 0) fail(`has no files in ${quote(folder || '.')}`);
    const ref = await putTree(tree, place);
    // Reading the list back refuses conflicting paths now, instead of on the worker.
    await place.files(ref.cid);
    params[param] = { ...ref };
  }
  return params;
}
