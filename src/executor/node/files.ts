/**
 * The node's side of a module's files: it resolves input blobs to paths, and stores outputs, logs,
 * caches and checkpoints as blobs.
 */
import { hash } from 'node:crypto';
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  LogRef,
  Outcome,
} from '../../core/cell/spec/types.ts';
import type { Cid } from '../../core/lib/ids.ts';
import { errorMessage, isSkeinError, type ErrorCode } from '../../errors.ts';
import type { BlobKind, SyncTime } from '../../ports/blobs.ts';
import {
  OUTPUT_BYTES_OUTPUT,
  type ExecutionInput,
  type Execution,
  type InputFile,
} from '../../ports/executor.ts';
import type { Observer } from '../../ports/observer.ts';
import { cidOf } from '../../protocol/blobs/cid.ts';
import { encodeDetailsInSlices } from '../../protocol/blobs/details-codec.ts';
import { encodeTree, encodeTreeInSlices, isSafePath } from '../../protocol/blobs/tree-codec.ts';
import { inSlices } from '../../io/in-slices.ts';
import { ERROR_MESSAGE_BYTES_MAX } from '../shared/limits.ts';
import { codeOfError, messageOfError, tailAtEnd } from '../shared/node-condition.ts';
import type { Line } from '../shared/lines.ts';
import { ITEM_PATH_VARIABLE } from '../shared/messages.ts';
import type { CachedHead, CheckpointTaken, PlacedFile, StagedFile } from '../shared/messages.ts';
import type { KeptLog } from '../process/output-log.ts';
import { clipText } from '../shared/tail.ts';
import { STAMPS_PER_TURN } from '../workdir/file-stamps.ts';
import { namedPath } from '../workdir/find-outputs.ts';
import { isSupervisorDirectoryName } from '../workdir/working-directory.ts';
import type { ResolvedOutput } from '../shared/computed-outputs.ts';

const TAKEN = 'taken-';
const EMPTY_LIST_BYTES = encodeTree([]);
const EMPTY_LIST: Named = {
  cid: cidOf('raw', hash('sha256', EMPTY_LIST_BYTES, 'buffer')),
  size: EMPTY_LIST_BYTES.byteLength,
};
const NO_FILES: FilesRef = { kind: 'tree', cid: EMPTY_LIST.cid, name: '', size: 0, count: 0 };

/** The executor's view of the local blob store. */
export interface BlobFileStore {
  /** Returns the absolute path of a local blob. */
  pathOf(cid: Cid): string;
  /**
   * Marks a blob as just stored, and returns true, if it is already on this node's disk.
   * @param syncTime With `later`, it need not be synced yet.
   */
  reuse?(blob: Named, syncTime?: SyncTime): boolean;
  /**
   * Moves files into the store, and returns their blobs in the same order.
   * @throws SkeinError BLOB_…
   */
  takeFiles(
    files: readonly string[],
    syncTime?: SyncTime,
    kind?: BlobKind,
  ): Promise<readonly Named[]>;
  takeBytes(bytes: Uint8Array, syncTime?: SyncTime, kind?: BlobKind): Promise<Named>;
}

interface Named {
  readonly cid: Cid;
  readonly size: number;
}

/**
 * Describes an input file or directory for the supervisor, resolving a file's blob to its local
 * path.
 * @param shelf Returns the blob store, or throws if the node has none. It is not called for a
 * directory.
 */
export function placedFile(
  entry: InputFile | BlobFolder,
  shelf: () => Pick<BlobFileStore, 'pathOf'>,
): PlacedFile {
  const { path: where, marks, link } = entry;
  if ('realPath' in entry)
    return { path: where, source: entry.realPath, executable: false, isOnShare: true };
  return {
    path: where,
    source: 'cid' in entry ? shelf().pathOf(entry.cid) : '',
    executable: 'cid' in entry && entry.executable,
    ...(marks === undefined ? {} : { marks }),
    ...(link === undefined ? {} : { link }),
  };
}

/** Returns the execution's inputs, plus its `foreach` item if that is a file. */
export function inputsWithItem({ inputs, item }: Execution): readonly ExecutionInput[] {
  if (item === undefined || item.file === null) return inputs;
  const { realPath } = item.file;
  const content = realPath === undefined ? { files: [item.file] } : { files: [], realPath };
  return [...inputs, { variable: ITEM_PATH_VARIABLE, single: true, ...content }];
}

/**
 * Whether an output's pattern is the literal path of one file. Any other output is stored as a
 * directory tree, even if it has only one file.
 */
function namesOne(
  { pattern, pieces, isTree }: ResolvedOutput,
  [first]: readonly StagedFile[],
): boolean {
  if (first === undefined || isFolder(first) || isTree === true) return false;
  return first.path === namedPath(pattern, pieces);
}

function isFolder({ taken }: StagedFile): boolean {
  return taken === '';
}

/**
 * Stores the files of a `checkpoint` message as one tree.
 * @param shelf If it is undefined, the files are discarded.
 * @throws SkeinError BLOB_…
 */
export async function recordCheckpoint(
  line: Line,
  shelf: BlobFileStore | undefined,
): Promise<FilesRef | undefined> {
  const { files, problem } = JSON.parse(line.head) as CheckpointTaken;
  if (problem !== undefined) throw new Error(problem);
  const refs = await moved(
    files,
    async (here) => shelf && namedFiles(here, [{ name: '', pattern: '' }], shelf),
  );
  return refs?.[''];
}

async function moved<T>(
  files: readonly StagedFile[],
  use: (files: readonly StagedFile[]) => Promise<T>,
): Promise<T> {
  const staged = [...new Set(files.flatMap((file) => (isFolder(file) ? [] : [file.taken])))];
  if (staged.length === 0) return await use(files);
  const parent = path.dirname(staged[0]!);
  // A few files are staged in the supervisor's directory itself.
  const folder = isSupervisorDirectoryName(path.basename(parent)) ? undefined : keptFolder(parent);
  const kept = new Map(
    staged.map((file) => [
      file,
      folder === undefined ? keptFolder(file) : path.join(folder, path.basename(file)),
    ]),
  );
  try {
    return await use(files.map((file) => ({ ...file, taken: kept.get(file.taken) ?? '' })));
  } finally {
    // Delete the files even if storing them failed, or they would keep a full disk full.
    for (const left of folder === undefined ? kept.values() : [folder])
      if (existsSync(left)) await rm(left, { recursive: true, force: true });
  }
}

/**
 * Moves a file or directory out of the supervisor's directory and returns its new path. If the
 * supervisor dies, its successor deletes that directory. The move is synchronous, so that it
 * finishes before a successor can start.
 */
function keptFolder(taken: string): string {
  const supervisor = path.dirname(taken);
  const folder = path.join(
    path.dirname(supervisor),
    `${TAKEN}${path.basename(supervisor)}-${path.basename(taken)}`,
  );
  renameSync(taken, folder);
  return folder;
}

/**
 * Deletes the files that an earlier start of this node staged but did not store. Call it before the
 * first execution.
 */
export function clearTaken(workDir: string): void {
  for (const name of readdirSync(workDir))
    if (name.startsWith(TAKEN)) rmSync(path.join(workDir, name), { recursive: true, force: true });
}

/**
 * Stores an execution's outputs and log, and returns the outcome with their references. Never
 * rejects. Failing to store outputs fails the module; failing to store the log does not.
 */
export async function recordAll(
  outcome: Outcome,
  taken: readonly StagedFile[],
  outputs: readonly ResolvedOutput[],
  kept: KeptLog | undefined,
  shelf: BlobFileStore,
  observer: Observer,
  isItem = false,
): Promise<Outcome> {
  const outputStore = outcome.ok ? syncingLater(shelf, isItem ? 'result' : 'ordinary') : shelf;
  // `recordLog` and `moved` both move their files out of the supervisor's directory synchronously,
  // so the files survive if the supervisor dies.
  const [log, files] = await Promise.allSettled([
    kept === undefined ? undefined : recordLog(kept, shelf),
    outputs.length === 0
      ? undefined
      : moved(taken, (here) => namedFiles(here, leftOf(outputs, outcome, here), outputStore)),
  ]);
  const whole =
    log.status === 'fulfilled' && log.value !== undefined
      ? { ...outcome, log: log.value }
      : outcome;
  if (log.status === 'rejected')
    observer.notify({
      level: 'warn',
      event: 'log-not-kept',
      message: `could not store a module's log, so only its last lines are kept: ${errorMessage(log.reason)}`,
    });
  if (files.status === 'fulfilled')
    return files.value === undefined ? whole : { ...whole, files: files.value };
  // If the module had already failed, report its own error instead of the failure to store its
  // files.
  if (!outcome.ok) return whole;
  const code = codeOfFailure(files.reason);
  const message = clipText(messageOfError(files.reason), ERROR_MESSAGE_BYTES_MAX);
  const bytes = isSkeinError(files.reason) ? files.reason.data['totalBytes'] : undefined;
  return {
    ...whole,
    ok: false,
    ...(typeof bytes === 'number' && { values: { ...whole.values, [OUTPUT_BYTES_OUTPUT]: bytes } }),
    error: { code, message },
    tail: tailAtEnd(whole.tail, code, message, true),
  };
}

/**
 * Returns the references of outputs that match no file, such as optional ones. It returns undefined
 * until `recordAll` has stored the empty file list on this node.
 */
export function emptyOutputs(
  outputs: readonly ResolvedOutput[],
  shelf: BlobFileStore,
): Record<string, FilesRef> | undefined {
  if (!hasEmptyList(shelf)) return undefined;
  return Object.fromEntries(outputs.map(({ name }) => [name, NO_FILES]));
}

/** Only a success has outputs without files, so the worker syncs the list if that is needed. */
function hasEmptyList(shelf: BlobFileStore): boolean {
  return shelf.reuse?.(EMPTY_LIST, 'later') === true;
}

/** The worker syncs the artifacts of a success, while it copies them to another node. */
function syncingLater(shelf: BlobFileStore, kind: BlobKind): BlobFileStore {
  return {
    pathOf: (cid) => shelf.pathOf(cid),
    reuse: (blob, syncTime) => shelf.reuse?.(blob, syncTime) === true,
    takeFiles: (files) => shelf.takeFiles(files, 'later', kind),
    takeBytes: (bytes) => shelf.takeBytes(bytes, 'later', kind),
  };
}

/**
 * Stores the packed caches and reports the result of each. Never rejects, because a missing cache
 * only slows later runs.
 */
export async function recordCaches(
  { caches = [] }: Execution,
  cached: readonly CachedHead[],
  shelf: () => BlobFileStore,
): Promise<void> {
  // Move all archives out of the supervisor's directory before the first await, so that they
  // survive if the supervisor dies.
  const moved = cached.map(({ archive, ...told }) => ({
    ...told,
    archive: archive === '' ? '' : keptFolder(archive),
  }));
  for (const { cache, archive, problem, isSubstitute, isBound } of moved) {
    const told = caches[cache];
    if (archive === '') {
      told?.failed(problem);
      continue;
    }
    const takes = shelf().takeFiles([archive]);
    await takes.then(
      ([named]) => told?.kept(named!, isSubstitute, isBound),
      (error: unknown) => told?.failed(errorMessage(error)),
    );
    await rm(archive, { force: true }).catch(() => undefined);
  }
}

/** Returns the outputs to record. A failed module may have produced only some of them. */
function leftOf(
  outputs: readonly ResolvedOutput[],
  { ok }: Outcome,
  taken: readonly StagedFile[],
): readonly ResolvedOutput[] {
  return ok ? outputs : outputs.filter(({ name }) => taken.some(({ output }) => output === name));
}

/**
 * Moves a finished log file into the blob store.
 * @throws SkeinError BLOB_…
 */
export async function recordLog(
  { path: live, cut, cutAt, indexPath }: KeptLog,
  shelf: BlobFileStore,
): Promise<LogRef> {
  const files = (indexPath === undefined ? [live] : [live, indexPath]).map(keptFolder);
  try {
    const [named, index] = await shelf.takeFiles(files);
    const log = { cid: named!.cid, size: named!.size, cut, cutAt };
    return index === undefined ? log : { ...log, index: { cid: index.cid, size: index.size } };
  } finally {
    for (const file of files) if (existsSync(file)) await rm(file, { force: true });
  }
}

async function namedFiles(
  files: readonly StagedFile[],
  outputs: readonly ResolvedOutput[],
  shelf: BlobFileStore,
): Promise<Record<string, FilesRef>> {
  for (const { path: where } of files)
    if (!isSafePath(where)) throw new Error(`${JSON.stringify(where)} is not a valid output path`);
  const blobOf = await reusedBlobs(files, shelf);
  // One file may belong to several outputs.
  const taken = [...new Set(files.map((file) => file.taken))].filter(
    (file) => file !== '' && !blobOf.has(file),
  );
  const named = await shelf.takeFiles(taken).catch((error: unknown) => refuseWritten(error, files));
  for (const [at, file] of taken.entries()) blobOf.set(file, named[at]!);
  const refs: Record<string, FilesRef> = {};
  for (const declared of outputs) {
    const { name } = declared;
    const own = files.filter(({ output }) => output === name);
    refs[name] = await refOf(own, namesOne(declared, own), blobOf, shelf);
  }
  return refs;
}

/** Returns the blobs of the unchanged files that need not be hashed or stored, by staged path. */
async function reusedBlobs(
  files: readonly StagedFile[],
  shelf: BlobFileStore,
): Promise<Map<string, Named>> {
  const reused = new Map<string, Named>();
  let seen = 0;
  for (const { taken, origin } of files) {
    if (origin === undefined) continue;
    if (++seen % STAMPS_PER_TURN === 0) await setImmediate();
    const blob = { cid: path.basename(origin.source) as Cid, size: origin.size };
    if (shelf.pathOf(blob.cid) === origin.source && shelf.reuse?.(blob) === true)
      reused.set(taken, blob);
  }
  return reused;
}

/**
 * Rethrows an error from the blob store, replacing its staging path with the path that the module
 * used.
 */
function refuseWritten(error: unknown, files: readonly StagedFile[]): never {
  const written = isSkeinError(error, 'MODULE_OUTPUT')
    ? files.find(({ taken }) => taken === error.data['file'])
    : undefined;
  if (written === undefined) throw error;
  throw new Error(
    `output "${written.output}": ${JSON.stringify(written.path.slice(0, 200))} was still being written after the module exited: make the module wait for the process that writes it`,
  );
}

async function refOf(
  files: readonly StagedFile[],
  single: boolean,
  blobOf: ReadonlyMap<string, Named>,
  shelf: BlobFileStore,
): Promise<FilesRef> {
  if (files.length === 0 && hasEmptyList(shelf)) return NO_FILES;
  const list = files
    .filter((file) => !isFolder(file))
    .map(({ path: where, taken, executable, marks, link }): BlobFile => ({
      path: where,
      ...blobOf.get(taken)!,
      executable,
      marks,
      ...(link === undefined ? {} : { link }),
    }));
  const [only] = list;
  if (single && only !== undefined)
    return {
      kind: only.executable ? 'program' : 'file',
      cid: only.cid,
      name: path.posix.basename(only.path),
      size: only.size,
      count: 1,
      marks: only.marks!,
    };
  const folders = files.filter(isFolder).map(({ path: where, marks, link }): BlobFolder => ({
    path: where,
    marks,
    ...(link === undefined ? {} : { link }),
  }));
  const tree = await shelf.takeBytes(await inSlices((slice) => encodeTreeInSlices(list, slice)));
  const known = await inSlices((slice) => encodeDetailsInSlices({ files: list, folders }, slice));
  const details = known && { cid: (await shelf.takeBytes(known.bytes)).cid, digest: known.digest };
  return {
    kind: 'tree',
    cid: tree.cid,
    name: '',
    size: list.reduce((sum, { size }) => sum + size, 0),
    count: list.length,
    ...(details === undefined ? {} : { details }),
  };
}

/**
 * Returns the error code for outputs that could not be stored. A full or failing disk is the node's
 * fault.
 */
function codeOfFailure(error: unknown): ErrorCode {
  const nodeCodes = ['BLOB_DISK_FULL', 'BLOB_STORE_FAILED', 'NODE_EXHAUSTED'];
  return nodeCodes.includes(codeOfError(error)) ? 'NODE_EXHAUSTED' : 'MODULE_OUTPUT';
}
