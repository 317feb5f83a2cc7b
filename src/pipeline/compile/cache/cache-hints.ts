/**
 * Tells the cluster what it cannot see in the files of a cached module: the digest of each file that
 * it iterates over, which of its source files is the pipeline file, and which facts about the run
 * its code mentions. See `core/cell/cache/scope.ts`.
 */
import path from 'node:path';
import { digestsOfFiles, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import type { BlobFile, FilesRef, RunSpec } from '../../../core/cell/spec/types.ts';
import { Hasher } from '../../../core/lib/hash.ts';
import { own } from '../../../core/lib/own.ts';
import { FOREACH_ITEMS_MAX, PATTERN_LENGTH_MAX } from '../../../records/limits.ts';
import type { CacheHints } from '../../../records/module.ts';
import { fileActionOf, isPythonPath } from '../../fields/module/action/action.ts';
import { fileParam } from '../../fields/module/items/foreach.ts';
import type { Bundle } from '../../files/bundles/bundler-output.ts';
import type { FoundSource, LocalFile } from '../../files/source/find-source.ts';
import type { BlobPlace } from '../../files/params/param-files.ts';
import type { ParamFiles } from '../../files/params/submit-files.ts';
import type { Pipeline, PipelineModule } from '../../model.ts';
import { pythonReads } from '../../python/context-reads.ts';
import { listParamsOf } from '../params/list-params.ts';
import { selectionOf, selectionsOf, type SourceSelection } from '../../fields/module/source.ts';
import { filesIn } from '../../files/source/selected-files.ts';
import { MentionSearch, type SearchedVariable } from '../../files/source/variable-mentions.ts';
import { CPUS_VARIABLE } from '../../../core/cell/cache/cpu-count.ts';
import { filesWithSidecars } from './item-sidecars.ts';

/** Larger source files are searched only for modules with items, whose position they may read. */
const SEARCHED_BYTES_MAX = 1024 * 1024;

type Reads = CacheHints['reads'];
type Mention = Reads[number] | 'cpus';
type CodeHints = Omit<CacheHints, 'itemDigests' | 'listParams'>;

/** What a source file may read if it contains the name of a variable. */
const variableReads: Readonly<Record<SearchedVariable, readonly Mention[]>> = {
  SKEIN_PARAMS_FILE: ['params', 'list'],
  SKEIN_ITEM_INDEX: ['index'],
  SKEIN_MODULE: ['index', 'name'],
  [CPUS_VARIABLE]: ['cpus'],
};

const noCode: CodeHints = { reads: [], pipelineFile: '', sourceDigest: '' };

export interface HintSources {
  /** The uploaded parameters, including the source directories. */
  readonly params: RunSpec['params'];
  readonly wanted: readonly ParamFiles[];
  readonly source: FoundSource | undefined;
  /** The bundles, by their path as written in `uses`. */
  readonly bundles: ReadonlyMap<string, Bundle> | undefined;
  /** The hints of an earlier run whose bundles and source files are reused, by module name. */
  readonly earlier: Readonly<Record<string, CacheHints>> | undefined;
  readonly place: BlobPlace | undefined;
  /** The CIDs of the trees on shares that have an index or header beside a file. */
  readonly sidecars: ReadonlySet<string>;
  /** See `CompileOptions.isResumed`. */
  readonly isResumed: boolean;
}

/** Returns the hints by module name. A module that has nothing to report has no entry. */
export async function cacheHintsOf(
  pipeline: Pipeline,
  sources: HintSources,
): Promise<ReadonlyMap<string, CacheHints>> {
  const { modules, origin } = pipeline;
  const listParams = modules.some(({ cache }) => cache) ? listParamsOf(pipeline) : [];
  const file = path.resolve(origin.directory ?? '', path.basename(origin.file));
  const selections = new Map(selectionsOf(modules).map((each) => [each.param, each]));
  const { source, place } = sources;
  const search = new MentionSearch(() => source && place?.knownMentions?.(source.root));
  const ofSource = once((param) => sourceHints(selections.get(param)!, file, sources, search));
  const inLargeFiles = once((param) =>
    mentionedIn(
      filesIn(selections.get(param)!, sources).filter(({ size }) => size > SEARCHED_BYTES_MAX),
      search,
    ),
  );
  const byContent = once((param) => pipelineFileByContent(param, origin.text, sources));
  const ofList = once((param) => itemDigestsOf(param, sources));
  const all = new Map<string, CacheHints>();
  for (const module of modules) {
    const { foreach } = module;
    const tree = selectionOf(module)?.param;
    if (!module.cache && !(sources.isResumed && tree !== undefined)) continue;
    const list = listParam(module, sources);
    const action = fileActionOf(module.action);
    if (
      module.source === null &&
      action === undefined &&
      list === undefined &&
      listParams.length === 0
    )
      continue;
    const files = tree === undefined ? noCode : await ofSource(tree);
    const bundle = action && sources.bundles?.get(action.file);
    let reads = files.reads;
    if (action !== undefined && isPythonPath(action.file))
      reads = pythonReads(bundle?.source, list, tree !== undefined);
    else if (action !== undefined) reads = functionReads(bundle?.source, list);
    else if (foreach !== null && tree !== undefined) {
      // Any other mention would change which parameters the module is given.
      const more = (await inLargeFiles(tree)).filter((what) => what === 'index' || what === 'name');
      reads = [...new Set([...reads, ...more])].sort();
    }
    const code = own(sources.earlier, module.name) ?? { ...files, reads };
    const lacksFile = module.strictCache === true && tree !== undefined && code.pipelineFile === '';
    all.set(module.name, {
      ...code,
      ...(lacksFile && (await byContent(tree))),
      itemDigests: list === undefined || !module.cache ? '' : await ofList(list),
      listParams,
    });
  }
  await search.save();
  return all;
}

function once<T>(compute: (key: string) => T): (key: string) => T {
  const known = new Map<string, T>();
  return (key) => known.get(key) ?? known.set(key, compute(key)).get(key)!;
}

/** Returns the file parameter that a module iterates over, if any. */
function listParam({ foreach }: PipelineModule, { params }: HintSources): string | undefined {
  const name = foreach?.source.type === 'expression' ? fileParam(foreach.source.text) : undefined;
  return name !== undefined && filesOfParam(params, name) !== undefined ? name : undefined;
}

/**
 * Returns which members of its context a function's code mentions, or all if it is not at hand or
 * imports more code when it runs.
 */
function functionReads(code: string | undefined, list: string | undefined): Reads {
  if (code === undefined || /\bimport\s*\((?!\s*['"]node:)/.test(code))
    return ['params', 'index', 'name', 'list'];
  const mentioned: Readonly<Record<Reads[number], boolean>> = {
    params: /\bparams\b/.test(code),
    index: /\bitemIndex\b/.test(code),
    name: /\brunName\b|\.module\b|[{,'"]\s*module\s*[,}:='"]/.test(code),
    list: list !== undefined && code.includes(list),
  };
  return (Object.keys(mentioned) as Reads).filter((what) => mentioned[what]);
}

async function sourceHints(
  selection: SourceSelection,
  pipelineFile: string,
  { params, source, place }: HintSources,
  search: MentionSearch,
): Promise<CodeHints> {
  const { param, folder } = selection;
  const tree = filesOfParam(params, param);
  if (source === undefined || tree === undefined || place === undefined) return noCode;
  const files = filesIn(selection, { source });
  const searched = files.filter(
    ({ file, size }) =>
      file !== pipelineFile && size <= SEARCHED_BYTES_MAX && !file.endsWith('.md'),
  );
  const mentions = await mentionedIn(searched, search);
  const read = {
    reads: mentions.filter((what) => what !== 'cpus'),
    ...(mentions.includes('cpus') && { readsCpus: true }),
  };
  const found = files.find(({ file }) => file === pipelineFile);
  const where = found?.path.slice(folder === '' ? 0 : folder.length + 1) ?? '';
  if (where === '' || where.length > PATTERN_LENGTH_MAX) return { ...noCode, ...read };
  return {
    ...read,
    pipelineFile: where,
    sourceDigest: digestWithout(where, tree, await place.files(tree.cid)),
  };
}

/** Returns the digest of a tree without the content of one of its files. */
export function digestWithout(where: string, tree: FilesRef, files: readonly BlobFile[]): string {
  const hasher = new Hasher().text(tree.details?.digest ?? '');
  for (const { path: name, cid, executable } of files)
    hasher
      .text(name)
      .text(name === where ? '' : cid)
      .word(executable ? 1 : 0);
  return hasher.hex();
}

/** Finds the pipeline file among source files that were sent or fetched, so that its path is unknown. */
async function pipelineFileByContent(
  param: string,
  text: string,
  { params, place }: HintSources,
): Promise<Omit<CodeHints, 'reads'> | undefined> {
  const tree = filesOfParam(params, param);
  if (text === '' || tree === undefined || place === undefined) return undefined;
  // Without the list, the module is given the pipeline file, which is then part of its key.
  const files = await place.files(tree.cid).catch((): readonly BlobFile[] => []);
  const bytes = Buffer.from(text);
  if (!files.some(({ size }) => size === bytes.length)) return undefined;
  const { cid } = await place.putBytes(bytes);
  const found = files.find((file) => file.cid === cid && file.path.length <= PATTERN_LENGTH_MAX);
  return (
    found && { pipelineFile: found.path, sourceDigest: digestWithout(found.path, tree, files) }
  );
}

async function mentionedIn(files: readonly LocalFile[], search: MentionSearch): Promise<Mention[]> {
  const variables = await search.variablesIn(files);
  return [...new Set(variables.flatMap((variable) => variableReads[variable]))].sort();
}

/** Returns the digests of a parameter's files in list order, or '' if they cannot be known. */
async function itemDigestsOf(
  param: string,
  { params, wanted, place, sidecars }: HintSources,
): Promise<string> {
  const tree: FilesRef = filesOfParam(params, param)!;
  if (tree.kind !== 'tree' || tree.count > FOREACH_ITEMS_MAX) return '';
  if (sidecars.has(tree.cid))
    return Buffer.from(digestsOfFiles(await filesWithSidecars(tree, place!))).toString('hex');
  const given = wanted.find((files) => files.param === param)?.given;
  // The file list has no modes. Only local files say which of them has a special one.
  if (given?.from !== 'found' && (tree.details?.digest ?? '') !== '') return '';
  const local = given?.from === 'found' ? given.found.files : [];
  const marks = new Map(local.map((file) => [file.path, { marks: file.marks }]));
  // Without the list, each item depends on the whole parameter, which is merely slower.
  const files = (await place?.files(tree.cid).catch(() => undefined)) ?? [];
  const digests = digestsOfFiles(files.map((file) => ({ ...file, ...marks.get(file.path) })));
  return Buffer.from(digests).toString('hex');
}
