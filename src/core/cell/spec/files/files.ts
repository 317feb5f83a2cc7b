/**
 * The input and output files of modules as the log records them: names and digests, never contents.
 */
import { isRecord } from '../../../../records/json.ts';
import { Hasher } from '../../../lib/hash.ts';
import { damaged, EncodedReader, type EncodedValue } from '../../../lib/encoded-value.ts';
import type { Cid } from '../../../lib/ids.ts';
import { own } from '../../../lib/own.ts';
import {
  CID_LENGTH_MAX,
  FILES_BYTES_MAX,
  FILES_COUNT_MAX,
  NAME_LENGTH_MAX,
  DIGEST_BYTES,
  FOREACH_ITEMS_MAX,
  LEGACY_FOREACH_ITEMS_MAX,
} from '../limits.ts';
import type {
  FileMarks,
  FilesRef,
  Json,
  LogRef,
  ModuleFiles,
  ModuleSpec,
  Outcome,
  RunSpec,
  ServiceLogRef,
  BlobFile,
  FileTree,
  TreeDetails,
} from '../types.ts';
import { sentence } from '../sentences.ts';
import { isSoundShare, shareFilesText } from '../shares/share-files.ts';

const kinds = ['file', 'program', 'tree'] as const;

const noFiles: ModuleFiles = { inputs: [], outputs: [] };

export function filesOf(spec: ModuleSpec): ModuleFiles {
  return spec.files ?? noFiles;
}

/** A blob that a run refers to. */
export interface BlobRef {
  readonly cid: Cid;
  /** Whether the blob is a directory listing. If so, the run also refers to each listed file. */
  readonly tree: boolean;
}

/**
 * Yields the blobs of a file reference, including the details blob of a tree. Files on a share are
 * not blobs, so their list counts as a plain blob.
 */
export function* blobsOf({ kind, cid, details, share }: FilesRef): Generator<BlobRef> {
  if (share === undefined) yield { cid, tree: kind === 'tree' };
  else if (kind === 'tree') yield { cid, tree: false };
  if (details !== undefined) yield { cid: details.cid, tree: false };
}

/**
 * Returns the entries of a tree that must be written to disk, omitting the paths behind directory
 * symlinks. A tree lists those paths only for nodes that cannot create symlinks.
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

/** Returns the blobs of all outputs of a module. Of a delivered output, only its list is kept. */
export function blobsOfOutcome(outcome: Pick<Outcome, 'files' | 'delivery'> | null): BlobRef[] {
  return Object.entries(outcome?.files ?? {}).flatMap(([output, files]) =>
    outcome?.delivery?.outputs.includes(output) === true ? listBlobsOf(files) : [...blobsOf(files)],
  );
}

/** Returns the blobs that describe the files of a tree, without those files. A single file has none. */
export function listBlobsOf(files: FilesRef): BlobRef[] {
  return files.kind === 'tree'
    ? Array.from(blobsOf(files), ({ cid }) => ({ cid, tree: false }))
    : [];
}

/** Converts a reference to a single file into a tree entry. */
export function fileOf({ kind, cid, name, size, marks }: FilesRef): BlobFile {
  const file = { path: name, cid, size, executable: kind === 'program' };
  return marks === undefined ? file : { ...file, marks };
}

/** Returns the files that a parameter refers to, or undefined if it has any other value. */
export function filesOfParam(
  params: Readonly<Record<string, unknown>>,
  name: string,
): FilesRef | undefined {
  const value = own(params, name);
  if (!isRecord(value)) return undefined;
  const { kind, cid, name: fileName, size, count, marks, details, share } = value;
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
  if (!isSound(ref)) return undefined;
  if (share === undefined) return ref;
  return isSoundShare(share, ref.kind) ? { ...ref, share } : undefined;
}

/**
 * Returns the files submitted with a run, by parameter name, whether or not a module uses them.
 * This also works for finished runs.
 */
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

/** Returns the bundles of a run that are stored as blobs. */
export function bundleBlobs(bundles: RunSpec['bundles']): ReadonlyMap<string, FilesRef> {
  return submittedFiles(bundles);
}

/**
 * Yields everything that was submitted with a run but is not stored in the log: file parameters and
 * large bundles.
 */
export function* submittedBlobs({
  params,
  bundles,
}: Pick<RunSpec, 'params' | 'bundles'>): Generator<FilesRef> {
  yield* submittedFiles(params).values();
  yield* bundleBlobs(bundles).values();
}

/**
 * Checks that each input of a module refers to a declared output of a dependency, or to a file
 * parameter.
 * @returns The error message, or ''.
 */
export function inputsProblem(
  { modules, params }: Pick<RunSpec, 'modules' | 'params'>,
  { name, needs, files }: ModuleSpec,
): string {
  for (const input of files?.inputs ?? []) {
    if ('param' in input) {
      if (filesOfParam(params, input.param) === undefined)
        return `module ${name}: input ${input.variable}: parameter ${input.param} is not a file or directory`;
      continue;
    }
    const { variable, module, output } = input;
    const source = modules[module];
    if (source === undefined || !needs.includes(module))
      return `module ${name}: input ${variable} comes from a module that is not listed in its needs`;
    if (!filesOf(source).outputs.some((declared) => declared.name === output))
      return `module ${name}: input ${variable}: module ${source.name} declares no output ${output}`;
  }
  return '';
}

/**
 * Checks that a worker reported exactly the declared file outputs, each with a valid reference.
 * @returns The error message, or ''.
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

/** Returns the valid, declared outputs of a failed module, if it has `outputs-on-failure`. */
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

/** Whether a log reference is valid. An invalid one is dropped without failing the module. */
export function isSoundLog(log: LogRef | undefined): log is LogRef {
  if (log === undefined) return false;
  const { index = log, summary = log } = log;
  const sizes = [log.size, log.cut, log.cutAt, index.size, summary.size].every(
    (value) => Number.isSafeInteger(value) && value >= 0 && value <= FILES_BYTES_MAX,
  );
  return (
    sizes &&
    (log.services ?? []).every(
      (service) => service.name.isWellFormed() && isSoundLog(service.log),
    ) &&
    [log, index, summary].every(
      ({ cid }) => cid !== '' && cid.length <= CID_LENGTH_MAX && cid.isWellFormed(),
    )
  );
}

/**
 * Returns the outputs for which a worker reports one digest per file. These are the outputs that a
 * `foreach` iterates over, taken in name order for as long as they fit into one result. For an
 * output without digests, each item depends on the whole list instead of on its own file.
 * @param filesMax The number of files that fit. The outputs that fit within
 * `LEGACY_FOREACH_ITEMS_MAX` are taken first.
 */
export function digestedOutputs(
  listed: readonly string[],
  files: Outcome['files'],
  filesMax = FOREACH_ITEMS_MAX,
): string[] {
  const taken = new Set<string>();
  let sum = 0;
  for (const max of [LEGACY_FOREACH_ITEMS_MAX, filesMax])
    for (const output of listed) {
      const count = own(files, output)?.count ?? Infinity;
      if (taken.has(output) || sum + count > max) continue;
      sum += count;
      taken.add(output);
    }
  return listed.filter((output) => taken.has(output));
}

/**
 * Checks that a result has one digest per file.
 * @param due The result of `digestedOutputs`.
 * @returns The error message, or ''.
 */
export function digestsProblem(
  due: readonly string[],
  { files, digests }: Pick<Outcome, 'files' | 'digests'>,
): string {
  const wrong = due.find(
    (output) => own(digests, output)?.length !== own(files, output)!.count * DIGEST_BYTES,
  );
  return wrong === undefined ? '' : sentence('digestsInvalid', { output: wrong });
}

/** The default modes of executable files, ordinary files and directories. */
export const PROGRAM_MODE = 0o755;
export const FILE_MODE = 0o644;
export const FOLDER_MODE = 0o755;

/**
 * Returns a file's mode, or undefined if it is the default. Only non-default modes affect hashes,
 * so that versions which do not record modes compute the same hashes.
 */
export function specialMode(executable: boolean, marks: FileMarks | undefined): number | undefined {
  return marks === undefined || marks.mode === (executable ? PROGRAM_MODE : FILE_MODE)
    ? undefined
    : marks.mode;
}

/**
 * Returns the text by which two file references are compared. It covers everything except
 * timestamps, so a rebuilt file with the same content and mode is equal.
 */
export function contentText({ kind, cid, marks, details, share }: FilesRef): string {
  const special =
    kind === 'tree' ? (details?.digest ?? '') : (specialMode(kind === 'program', marks) ?? '');
  const text = special === '' ? cid : `${cid} ${special}`;
  // A module sees the real path of a file or a whole directory on a share.
  return share === undefined || share.patterns !== undefined
    ? text
    : `${text} ${shareFilesText(share)}`;
}

/**
 * Returns the parameters with each file reduced to its `contentText`, for comparing executions.
 * Returns the same object if no file has metadata.
 */
export function paramsThatCount(params: RunSpec['params']): RunSpec['params'] {
  return withFiles(params, (files) => ({ ...bareFiles(files), cid: contentText(files) }));
}

/**
 * Returns the concatenated digests of the files, in order. Each covers a file's path, content and
 * mode.
 */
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

/** The highest valid mode, which is also the mask of the nine permission bits. */
const MODE_MAX = 0o777;

/** Extracts the mode and modification time from a file's stats. */
export function marksOf({
  mode,
  mtimeNs,
}: {
  readonly mode: bigint;
  readonly mtimeNs: bigint;
}): FileMarks {
  return {
    mode: Number(mode) & MODE_MAX,
    changedUs: clampFileTime(Number(mtimeNs / 1000n)),
  };
}

/** Moves a modification time, in µs, into the range that can be stored: the years 1970 to 2255. */
export function clampFileTime(changedUs: number): number {
  return changedUs > 0 ? Math.min(Math.floor(changedUs), Number.MAX_SAFE_INTEGER) : 0;
}

/** Whether an untrusted value is a valid `FileMarks`. */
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

/** Whether a reference to blobs is valid. Only a parameter may refer to a share instead. */
export function isSound(ref: FilesRef): boolean {
  const { kind, cid, name, size, count, marks, details, share } = ref;
  const within = (value: number, max: number): boolean =>
    Number.isSafeInteger(value) && value >= 0 && value <= max;
  const text = (value: string, max: number): boolean => value.length <= max && value.isWellFormed();
  const named =
    kind === 'tree' ? name === '' : text(name, NAME_LENGTH_MAX) && !/^\.{0,2}$|[/\\\0]/.test(name);
  return (
    share === undefined &&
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

/**
 * Encodes the file outputs of a result, sorted by name so that the order in which a worker reports
 * them does not matter.
 */
export function encodeOutcomeFiles(files: Outcome['files']): EncodedValue {
  if (files === undefined) return null;
  return Object.keys(files)
    .sort()
    .map((output) => [output, ...encodeFilesRef(files[output]!)]);
}

/** Encodes the digests of a result, sorted by output name. */
export function encodeDigests(digests: Outcome['digests']): EncodedValue {
  return digests === undefined
    ? null
    : Object.keys(digests)
        .sort()
        .map((output) => [output, digests[output]!]);
}

/** @throws SkeinError LOG_DAMAGED */
export function readDigests(plain: readonly EncodedValue[] | null): Outcome['digests'] {
  return readByOutput(plain, 'digests of an output', (reader) => reader.bytes());
}

/** @throws SkeinError LOG_DAMAGED */
export function readOutcomeFiles(plain: readonly EncodedValue[] | null): Outcome['files'] {
  return readByOutput(plain, 'files of an output', readRef);
}

function readByOutput<T>(
  plain: readonly EncodedValue[] | null,
  what: string,
  readValue: (reader: EncodedReader) => T,
): Record<string, T> | undefined {
  if (plain === null) return undefined;
  const readEntry = (reader: EncodedReader): [string, T] => [reader.text(), readValue(reader)];
  return Object.fromEntries(plain.map((item) => read(item, what, readEntry)));
}

export function encodeFilesRef(ref: FilesRef): EncodedValue[] {
  return [ref.kind, ref.cid, ref.name, ref.size, ref.count, ...knownFields(ref)];
}

/**
 * Returns the optional trailing fields of an encoded file reference. It is empty if there is no
 * metadata.
 */
export function knownFields({ marks, details }: FilesRef): readonly (string | number)[] {
  if (marks !== undefined) return [marks.mode, clampFileTime(marks.changedUs)];
  return details === undefined ? [] : [details.cid, details.digest];
}

/** Removes the modes and times from a file reference. */
function bareFiles({ kind, cid, name, size, count }: FilesRef): FilesRef {
  return { kind, cid, name, size, count };
}

/** Removes the modes and times from file parameters. Returns the same object if they have none. */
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
export function decodeFilesRef(plain: readonly EncodedValue[]): FilesRef {
  return read(plain, 'files', readRef);
}

function readRef(reader: EncodedReader): FilesRef {
  const word = reader.text();
  const kind = kinds.find((known) => known === word);
  if (kind === undefined) throw damaged(`unknown kind of files: ${word}`);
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

function read<T>(plain: EncodedValue, what: string, fields: (reader: EncodedReader) => T): T {
  const reader = new EncodedReader(plain, what);
  const value = fields(reader);
  reader.end();
  return value;
}

export function encodeLogRef(log: LogRef | null | undefined): EncodedValue {
  if (log === null || log === undefined) return null;
  const { cid, size, cut, cutAt, index, services, summary } = log;
  if ((index ?? services ?? summary) === undefined) return [cid, size, cut, cutAt];
  return [
    cid,
    size,
    cut,
    cutAt,
    index === undefined ? null : [index.cid, index.size],
    (services ?? []).flatMap((service) => [service.name, encodeLogRef(service.log)]),
    ...(summary === undefined ? [] : [[summary.cid, summary.size]]),
  ];
}

/** @throws SkeinError LOG_DAMAGED */
export function readLogRef(plain: readonly EncodedValue[] | null): LogRef | null {
  return plain === null
    ? null
    : read([...plain], 'log', (reader) => ({
        cid: reader.text() as Cid,
        size: reader.count(),
        cut: reader.count(),
        cutAt: reader.count(),
        ...(reader.remaining === 0 ? {} : readLogIndex(reader.listOrNull())),
        ...(reader.remaining === 0 ? {} : readServiceLogs(reader.list())),
        ...(reader.remaining === 0 ? {} : { summary: readLogPart(reader.list(), 'summary') }),
      }));
}

function readLogIndex(plain: readonly EncodedValue[] | null): Pick<LogRef, 'index'> {
  return plain === null ? {} : { index: readLogPart(plain, 'log index') };
}

function readLogPart(plain: readonly EncodedValue[], what: string): Pick<LogRef, 'cid' | 'size'> {
  return read([...plain], what, (reader) => ({ cid: reader.text() as Cid, size: reader.count() }));
}

function readServiceLogs(plain: readonly EncodedValue[]): Pick<LogRef, 'services'> {
  const reader = new EncodedReader(plain, 'logs of services');
  const services: ServiceLogRef[] = [];
  while (reader.remaining > 0)
    services.push({ name: reader.text(), log: readLogRef(reader.list())! });
  return services.length === 0 ? {} : { services };
}
