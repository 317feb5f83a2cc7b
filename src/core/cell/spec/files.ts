/** Files that modules take and leave, as far as the log knows them: names and digests, never bytes. */
import { Hasher } from '../../lib/hash.ts';
import { damaged, PlainReader, type Plain } from '../../lib/plain.ts';
import type { Cid } from '../../lib/ids.ts';
import { own } from '../../lib/own.ts';
import {
  CID_LENGTH_MAX,
  FILES_BYTES_MAX,
  FILES_COUNT_MAX,
  NAME_LENGTH_MAX,
  DIGEST_BYTES,
  FOREACH_ITEMS_MAX,
} from './limits.ts';
import type {
  FileMarks,
  FilesRef,
  Json,
  LogRef,
  ModuleFiles,
  ModuleSpec,
  Outcome,
  RunSpec,
  BlobFile,
  FileTree,
  TreeDetails,
} from './types.ts';
import { sentence } from './sentences.ts';

const kinds = ['file', 'program', 'tree'] as const;

const noFiles: ModuleFiles = { inputs: [], outputs: [] };

export function filesOf(spec: ModuleSpec): ModuleFiles {
  return spec.files ?? noFiles;
}

/** A blob that a run refers to. */
export interface BlobRef {
  readonly cid: Cid;
  /** It lists files, each of which is a blob that the run refers to as well. */
  readonly tree: boolean;
}

/** The blobs that files are named by: of a tree also the one with what is known besides its list. */
export function* blobsOf({ kind, cid, details }: FilesRef): Generator<BlobRef> {
  yield { cid, tree: kind === 'tree' };
  if (details !== undefined) yield { cid: details.cid, tree: false };
}

/**
 * The tree as it is put on a disk. Its list also names what lies behind links to folders, under their paths, for nodes that
 * make no links: that is there already.
 */
export function withoutLinked({ files, folders }: FileTree): FileTree {
  const links = new Set(folders.flatMap(({ path, link }) => (link === undefined ? [] : [path])));
  if (links.size === 0) return { files, folders };
  const isItself = ({ path }: { readonly path: string }): boolean => {
    for (let at = path.indexOf('/'); at !== -1; at = path.indexOf('/', at + 1))
      if (links.has(path.slice(0, at))) return false;
    return true;
  };
  return { files: files.filter(isItself), folders: folders.filter(isItself) };
}

/** The blobs of all outputs of a module. */
export function blobsOfOutcome(outcome: Outcome | null): BlobRef[] {
  return Object.values(outcome?.files ?? {}).flatMap((files) => [...blobsOf(files)]);
}

/** The only file of what is no tree, as a list would have it. */
export function fileOf({ kind, cid, name, size, marks }: FilesRef): BlobFile {
  const file = { path: name, cid, size, executable: kind === 'program' };
  return marks === undefined ? file : { ...file, marks };
}

/** @returns the files that are the value of a parameter; undefined for any other value. */
export function filesOfParam(
  params: Readonly<Record<string, unknown>>,
  name: string,
): FilesRef | undefined {
  const value = own(params, name);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
  const {
    kind,
    cid,
    name: fileName,
    size,
    count,
    marks,
    details,
  } = value as Readonly<Record<string, unknown>>;
  if (
    typeof kind !== 'string' ||
    typeof cid !== 'string' ||
    typeof fileName !== 'string' ||
    typeof size !== 'number' ||
    typeof count !== 'number'
  )
    return undefined;
  const ref: FilesRef = {
    kind: kind as FilesRef['kind'],
    cid: cid as Cid,
    name: fileName,
    size,
    count,
    ...(marks === undefined ? {} : { marks: marks as FileMarks }),
    ...(details === undefined ? {} : { details: details as TreeDetails }),
  };
  return isSound(ref) ? ref : undefined;
}

/** What came with a run, by parameter: also when it has finished, and whether or not a module takes it. */
export function submittedFiles(
  params: Readonly<Record<string, unknown>>,
): ReadonlyMap<string, FilesRef> {
  const found = new Map<string, FilesRef>();
  for (const name in params) {
    const ref = filesOfParam(params, name);
    if (ref !== undefined) found.set(name, ref);
  }
  return found;
}

/** @returns the blob that a bundle is; undefined for one that lies in the log. */
export function bundleBlob(bundles: RunSpec['bundles'], name: string): FilesRef | undefined {
  return filesOfParam(bundles, name);
}

/** Of the bundles of a run those that are blobs. */
export function bundleBlobs(bundles: RunSpec['bundles']): ReadonlyMap<string, FilesRef> {
  return submittedFiles(bundles);
}

/** All that came with a run and does not lie in the log: files of its parameters, and large bundles. */
export function* broughtFiles({
  params,
  bundles,
}: Pick<RunSpec, 'params' | 'bundles'>): Generator<FilesRef> {
  yield* submittedFiles(params).values();
  yield* bundleBlobs(bundles).values();
}

/**
 * @returns what is wrong between a module and the rest of its run: an input of a module that is no need, of an output that
 * is not declared, or of a parameter that is no files; or ''.
 */
export function inputsProblem(
  { modules, params }: Pick<RunSpec, 'modules' | 'params'>,
  { name, needs, files }: ModuleSpec,
): string {
  for (const input of files?.inputs ?? []) {
    if ('param' in input) {
      if (filesOfParam(params, input.param) === undefined)
        return `module ${name}: input ${input.variable}: parameter ${input.param} is no files`;
      continue;
    }
    const { variable, module, output } = input;
    const source = modules[module];
    if (source === undefined || !needs.includes(module))
      return `module ${name}: input ${variable} comes from a module that is not among its needs`;
    if (!filesOf(source).outputs.some((declared) => declared.name === output))
      return `module ${name}: input ${variable}: module ${source.name} declares no output ${output}`;
  }
  return '';
}

/**
 * What a worker reports must fit what was declared: no more, no less, each name one that can be kept.
 * @returns why it cannot be kept, or ''.
 */
export function filesProblem(spec: ModuleSpec, files: Outcome['files']): string {
  const { outputs } = filesOf(spec);
  const given = files === undefined ? 0 : Object.keys(files).length;
  if (given !== outputs.length)
    return sentence('fileOutputsMiscounted', { reported: given, declared: outputs.length });
  for (const { name } of outputs) {
    const ref = own(files, name);
    if (ref === undefined) return sentence('fileOutputMissing', { output: name });
    if (!isSound(ref)) return sentence('fileOutputInvalid', { output: name });
  }
  return '';
}

/** Of what a module left that failed: what fits its declaration, if that is wanted. */
export function filesOfFailure(
  { files, outputsOnFailure }: ModuleSpec,
  reported: Outcome['files'],
): Outcome['files'] {
  if (outputsOnFailure !== true || reported === undefined) return undefined;
  const kept = (files?.outputs ?? []).flatMap(({ name }): [string, FilesRef][] => {
    const ref = own(reported, name);
    return ref !== undefined && isSound(ref) ? [[name, ref]] : [];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** Of a log it matters less: one that cannot be kept is left out. */
export function isSoundLog(log: LogRef | undefined): log is LogRef {
  if (log === undefined) return false;
  const sizes = [log.size, log.cut, log.cutAt].every(
    (value) => Number.isSafeInteger(value) && value >= 0 && value <= FILES_BYTES_MAX,
  );
  return sizes && log.cid !== '' && log.cid.length <= CID_LENGTH_MAX && log.cid.isWellFormed();
}

/**
 * Outputs of which a digest for each file is reported: of those that a `foreach` goes over as many as fit into one result,
 * in the order of their names. Items of the others depend on their whole list.
 */
export function digestedOutputs(listed: readonly string[], files: Outcome['files']): string[] {
  let sum = 0;
  return listed.filter((output) => {
    const count = own(files, output)?.count ?? Infinity;
    const fits = sum + count <= FOREACH_ITEMS_MAX;
    if (fits) sum += count;
    return fits;
  });
}

/** @param due what `digestedOutputs` gives. @returns why what was reported of them cannot be kept, or ''. */
export function digestsProblem(
  due: readonly string[],
  { files, digests }: Pick<Outcome, 'files' | 'digests'>,
): string {
  const wrong = due.find(
    (output) => own(digests, output)?.length !== own(files, output)!.count * DIGEST_BYTES,
  );
  return wrong === undefined ? '' : sentence('digestsInvalid', { output: wrong });
}

/** Modes that say nothing: everybody may read the file. */
const PROGRAM_MODE = 0o755;
const FILE_MODE = 0o644;

/** @returns the mode of a file that has another one than most: only that counts, so that it does not matter which version took it. */
export function specialMode(executable: boolean, marks: FileMarks | undefined): number | undefined {
  return marks === undefined || marks.mode === (executable ? PROGRAM_MODE : FILE_MODE)
    ? undefined
    : marks.mode;
}

/**
 * What counts when two executions are compared: all but times. A file that is made again is another one only when something
 * else about it is.
 */
export function contentText({ kind, cid, marks, details }: FilesRef): string {
  const special =
    kind === 'tree' ? (details?.digest ?? '') : (specialMode(kind === 'program', marks) ?? '');
  return special === '' ? cid : `${cid} ${special}`;
}

/** Parameters as far as they count when two executions are compared. The same object where nothing is known of files. */
export function paramsThatCount(params: RunSpec['params']): RunSpec['params'] {
  return withFiles(params, (files) => ({ ...bareFiles(files), cid: contentText(files) }));
}

/** One digest for each file: its path and what it holds. Beside each other, in order. */
export function digestsOfFiles(files: readonly BlobFile[]): Uint8Array {
  const bytes = new Uint8Array(files.length * DIGEST_BYTES);
  const view = new DataView(bytes.buffer);
  files.forEach((file, at) => {
    const { path, cid, executable } = file;
    const hasher = new Hasher()
      .text(path)
      .text(cid)
      .word(executable ? 1 : 0);
    const mode = specialMode(executable, file.marks);
    const words = (mode === undefined ? hasher : hasher.word(mode)).digest();
    words.forEach((word, position) => view.setUint32(at * DIGEST_BYTES + 4 * position, word));
  });
  return bytes;
}

/** The least and the most that a mode says. */
const MODE_MAX = 0o777;

/** @param windows has no such modes, and says something else. */
export function marksOf(
  { mode, mtimeNs }: { readonly mode: bigint; readonly mtimeNs: bigint },
  windows: boolean,
): FileMarks {
  return {
    mode: windows ? FILE_MODE : Number(mode) & MODE_MAX,
    changedUs: Math.max(0, Number(mtimeNs / 1000n)),
  };
}

/** @param marks of whoever says so. */
export function isSoundMarks(marks: unknown): marks is FileMarks {
  if (typeof marks !== 'object' || marks === null) return false;
  const { mode, changedUs } = marks as Partial<Record<string, unknown>>;
  const within = (value: unknown, max: number): boolean =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= 0 && value <= max;
  return within(mode, MODE_MAX) && within(changedUs, Number.MAX_SAFE_INTEGER);
}

function isSoundDetails(details: unknown): details is TreeDetails {
  if (typeof details !== 'object' || details === null) return false;
  const { cid, digest } = details as Partial<Record<string, unknown>>;
  return (
    typeof cid === 'string' &&
    cid !== '' &&
    cid.length <= CID_LENGTH_MAX &&
    cid.isWellFormed() &&
    typeof digest === 'string' &&
    /^(?:[0-9a-f]{32})?$/.test(digest)
  );
}

export function isSound({ kind, cid, name, size, count, marks, details }: FilesRef): boolean {
  const within = (value: number, max: number): boolean =>
    Number.isSafeInteger(value) && value >= 0 && value <= max;
  const text = (value: string, max: number): boolean => value.length <= max && value.isWellFormed();
  const named =
    kind === 'tree' ? name === '' : text(name, NAME_LENGTH_MAX) && !/^\.{0,2}$|[/\\\0]/.test(name);
  return (
    (kinds as readonly string[]).includes(kind) &&
    (kind === 'tree' || count === 1) &&
    (marks === undefined || (kind !== 'tree' && isSoundMarks(marks))) &&
    (details === undefined || (kind === 'tree' && isSoundDetails(details))) &&
    text(cid, CID_LENGTH_MAX) &&
    cid !== '' &&
    named &&
    within(size, FILES_BYTES_MAX) &&
    within(count, FILES_COUNT_MAX)
  );
}

/** By name, so that the order in which a worker says them does not show. */
export function outcomeFilesPlain(files: Outcome['files']): Plain {
  if (files === undefined) return null;
  return Object.keys(files)
    .sort()
    .map((output) => [output, ...filesRefPlain(files[output]!)]);
}

/** By name, as the files. */
export function digestsPlain(digests: Outcome['digests']): Plain {
  return digests === undefined
    ? null
    : Object.keys(digests)
        .sort()
        .map((output) => [output, digests[output]!]);
}

/** @throws SkeinError LOG_DAMAGED */
export function readDigests(plain: readonly Plain[] | null): Outcome['digests'] {
  if (plain === null) return undefined;
  return Object.fromEntries(
    plain.map((item) =>
      read(item, 'digests of an output', (reader): [string, Uint8Array] => [
        reader.text(),
        reader.bytes(),
      ]),
    ),
  );
}

/** @throws SkeinError LOG_DAMAGED */
export function readOutcomeFiles(plain: readonly Plain[] | null): Outcome['files'] {
  if (plain === null) return undefined;
  return Object.fromEntries(
    plain.map((item) =>
      read(item, 'files of an output', (reader): [string, FilesRef] => [
        reader.text(),
        readRef(reader),
      ]),
    ),
  );
}

export function filesRefPlain(ref: FilesRef): Plain[] {
  return [ref.kind, ref.cid, ref.name, ref.size, ref.count, ...knownFields(ref)];
}

/** What stands at the end of the fields of files: nothing when nothing is known, as in what earlier versions write and read. */
export function knownFields({ marks, details }: FilesRef): readonly (string | number)[] {
  if (marks !== undefined) return [marks.mode, marks.changedUs];
  return details === undefined ? [] : [details.cid, details.digest];
}

/** Files as versions of level 0 know them. */
export function bareFiles({ kind, cid, name, size, count }: FilesRef): FilesRef {
  return { kind, cid, name, size, count };
}

/** The same of an outcome. */
export function bareOutcome({
  beginning: _beginning,
  names: _names,
  remark: _remark,
  ...outcome
}: Outcome): Outcome {
  const { files } = outcome;
  return files === undefined
    ? outcome
    : {
        ...outcome,
        files: Object.fromEntries(
          Object.entries(files).map(([output, ref]) => [output, bareFiles(ref)]),
        ),
      };
}

/** The same of what came with a run. The same object where nothing more is said. */
export function bareParams(params: RunSpec['params']): RunSpec['params'] {
  return withFiles(params, (files) => ({ ...bareFiles(files) }));
}

function withFiles(
  params: RunSpec['params'],
  change: (files: FilesRef) => Json,
): RunSpec['params'] {
  const known = [...submittedFiles(params)].filter(([, files]) => knownFields(files).length > 0);
  if (known.length === 0) return params;
  return { ...params, ...Object.fromEntries(known.map(([name, files]) => [name, change(files)])) };
}

/** @throws SkeinError LOG_DAMAGED */
export function readFilesRefPlain(plain: readonly Plain[]): FilesRef {
  return read(plain, 'files', readRef);
}

function readRef(reader: PlainReader): FilesRef {
  const word = reader.text();
  const kind = kinds.find((known) => known === word);
  if (kind === undefined) throw damaged(`files of kind ${word}`);
  const ref: FilesRef = {
    kind,
    cid: reader.text() as Cid,
    name: reader.text(),
    size: reader.count(),
    count: reader.count(),
  };
  if (reader.remaining === 0) return ref;
  return kind === 'tree'
    ? { ...ref, details: { cid: reader.text() as Cid, digest: reader.text() } }
    : { ...ref, marks: { mode: reader.count(), changedUs: reader.count() } };
}

function read<T>(plain: Plain, what: string, fields: (reader: PlainReader) => T): T {
  const reader = new PlainReader(plain, what);
  const value = fields(reader);
  reader.end();
  return value;
}

export function logPlain(log: LogRef | null | undefined): Plain {
  return log === null || log === undefined ? null : [log.cid, log.size, log.cut, log.cutAt];
}

/** @throws SkeinError LOG_DAMAGED */
export function readLogRef(plain: readonly Plain[] | null): LogRef | null {
  return plain === null
    ? null
    : read([...plain], 'log', (reader) => ({
        cid: reader.text() as Cid,
        size: reader.count(),
        cut: reader.count(),
        cutAt: reader.count(),
      }));
}
