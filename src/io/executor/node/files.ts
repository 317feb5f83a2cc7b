/** The node's side of a module's files: blobs to places on the disk, and what was taken from its folder to blobs. */
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import type {
  BlobFile,
  BlobFolder,
  FilesRef,
  LogRef,
  Outcome,
  OutputSpec,
} from '../../../core/cell/spec/types.ts';
import type { Cid } from '../../../core/lib/ids.ts';
import { isSkeinError, type ErrorCode } from '../../../errors.ts';
import type { ExecutionInput, Execution } from '../../../ports/executor.ts';
import type { Observer } from '../../../ports/observer.ts';
import { encodeDetailsInSlices } from '../../../protocol/details-codec.ts';
import { encodeTreeInSlices, isSafePath } from '../../../protocol/tree-codec.ts';
import { inSlices } from '../../in-slices.ts';
import { ERROR_MESSAGE_BYTES_MAX } from '../shared/limits.ts';
import { tailAtEnd } from '../shared/node-condition.ts';
import type { Line } from '../shared/lines.ts';
import { ITEM_PATH_VARIABLE } from '../shared/messages.ts';
import type { CachedHead, CheckpointTaken, PlacedFile, TakenFile } from '../shared/messages.ts';
import type { KeptLog } from '../process/output-log.ts';
import { clipText } from '../shared/tail.ts';
import { namedPath } from '../workdir/find-outputs.ts';

const TAKEN = 'taken-';

/** Blobs on this disk. */
export interface FileShelf {
  /** Absolute path of a blob that is here. */
  pathOf(cid: Cid): string;
  /** Makes blobs of files, which are moved away. @returns what each became, in order. @throws SkeinError BLOB_… */
  takeFiles(files: readonly string[]): Promise<readonly Named[]>;
  takeBytes(bytes: Uint8Array): Promise<Named>;
}

interface Named {
  readonly cid: Cid;
  readonly size: number;
}

/** @param shelf throws when this node keeps no files; asked only for one. */
export function placedFile(entry: BlobFile | BlobFolder, shelf: () => FileShelf): PlacedFile {
  const { path: where, marks, link } = entry;
  return {
    path: where,
    source: 'cid' in entry ? shelf().pathOf(entry.cid) : '',
    executable: 'cid' in entry && entry.executable,
    ...(marks === undefined ? {} : { marks }),
    ...(link === undefined ? {} : { link }),
  };
}

/** The file that an item is comes like an input. */
export function inputsWithItem({ inputs, item }: Execution): readonly ExecutionInput[] {
  return item === undefined || item.file === null
    ? inputs
    : [...inputs, { variable: ITEM_PATH_VARIABLE, single: true, files: [item.file] }];
}

/** A pattern that names one file gives that file; any other, and one that names a folder, gives a tree, however many files that has. */
function namesOne(pattern: string, [first]: readonly TakenFile[]): boolean {
  return first !== undefined && !isFolder(first) && first.path === namedPath(pattern);
}

function isFolder({ taken }: TakenFile): boolean {
  return taken === '';
}

/**
 * @param line the supervisor's word of a checkpoint. @param shelf undefined: it is not wanted. @returns all of its files in one tree.
 * @throws SkeinError BLOB_…
 */
export async function recordCheckpoint(
  line: Line,
  shelf: FileShelf | undefined,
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
  files: readonly TakenFile[],
  use: (files: readonly TakenFile[]) => Promise<T>,
): Promise<T> {
  const first = files.find((file) => !isFolder(file));
  if (first === undefined) return await use(files);
  const folder = keptFolder(path.dirname(first.taken));
  try {
    return await use(
      files.map((file) =>
        isFolder(file) ? file : { ...file, taken: path.join(folder, path.basename(file.taken)) },
      ),
    );
  } finally {
    // Also of what could not be kept: on a full disk it would keep it full.
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * A folder or a file, out of the folder of the supervisor, which the next one removes should this one end: what its modules had finished is
 * not lost with it. At once, so that no supervisor can begin before.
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

/** What an earlier process of this node had taken and not recorded. Before the first execution. */
export function clearTaken(workDir: string): void {
  for (const name of readdirSync(workDir))
    if (name.startsWith(TAKEN)) rmSync(path.join(workDir, name), { recursive: true, force: true });
}

/** The outcome with its files and its log. Never rejects: files that cannot be kept are a failure, a log is not. */
export async function recordAll(
  outcome: Outcome,
  taken: readonly TakenFile[],
  outputs: readonly OutputSpec[],
  kept: KeptLog | undefined,
  shelf: FileShelf,
  observer: Observer,
): Promise<Outcome> {
  // Both are out of the supervisor's folder before this gives way for the first time.
  const [log, files] = await Promise.allSettled([
    kept === undefined ? undefined : recordLog(kept, shelf),
    outputs.length === 0
      ? undefined
      : moved(taken, (here) => namedFiles(here, leftOf(outputs, outcome, here), shelf)),
  ]);
  const whole =
    log.status === 'fulfilled' && log.value !== undefined
      ? { ...outcome, log: log.value }
      : outcome;
  if (log.status === 'rejected')
    observer.notify({
      level: 'warn',
      event: 'log-not-kept',
      message: `the output of a module could not be kept, only its end is: ${messageOf(log.reason)}`,
    });
  if (files.status === 'fulfilled')
    return files.value === undefined ? whole : { ...whole, files: files.value };
  // Why it failed matters more than what it left.
  if (!outcome.ok) return whole;
  const code = codeOfFailure(files.reason);
  const message = clipText(messageOf(files.reason), ERROR_MESSAGE_BYTES_MAX);
  return {
    ...whole,
    ok: false,
    values: {},
    error: { code, message },
    tail: tailAtEnd(whole.tail, code, message, true),
  };
}

/** Tells what became of each. Never rejects: without them later runs take longer, and that is all. */
export async function recordCaches(
  { caches = [] }: Execution,
  cached: readonly CachedHead[],
  shelf: () => FileShelf,
): Promise<void> {
  // All are out of the supervisor's folder before this gives way for the first time.
  const moved = cached.map(({ archive, ...told }) => ({
    ...told,
    archive: archive === '' ? '' : keptFolder(archive),
  }));
  for (const { cache, archive, problem } of moved) {
    const told = caches[cache];
    if (archive === '') {
      told?.failed(problem);
      continue;
    }
    const takes = shelf().takeFiles([archive]);
    await takes.then(
      ([named]) => told?.kept(named!),
      (error: unknown) => told?.failed(messageOf(error)),
    );
    await rm(archive, { force: true }).catch(() => undefined);
  }
}

/** Of what failed there may be some outputs, and no others. */
function leftOf(
  outputs: readonly OutputSpec[],
  { ok }: Outcome,
  taken: readonly TakenFile[],
): readonly OutputSpec[] {
  return ok ? outputs : outputs.filter(({ name }) => taken.some(({ output }) => output === name));
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** @throws SkeinError BLOB_… */
async function recordLog({ path: live, cut, cutAt }: KeptLog, shelf: FileShelf): Promise<LogRef> {
  const file = keptFolder(live);
  try {
    const [named] = await shelf.takeFiles([file]);
    return { cid: named!.cid, size: named!.size, cut, cutAt };
  } finally {
    await rm(file, { force: true });
  }
}

async function namedFiles(
  files: readonly TakenFile[],
  outputs: readonly OutputSpec[],
  shelf: FileShelf,
): Promise<Record<string, FilesRef>> {
  for (const { path: where } of files)
    if (!isSafePath(where)) throw new Error(`${JSON.stringify(where)} is no path of an output`);
  // The same file may be part of several outputs.
  const taken = [...new Set(files.flatMap((file) => (isFolder(file) ? [] : [file.taken])))];
  const named = await shelf.takeFiles(taken).catch((error: unknown) => refuseWritten(error, files));
  const blobOf = new Map(taken.map((file, at) => [file, named[at]!]));
  const refs: Record<string, FilesRef> = {};
  for (const { name, pattern } of outputs) {
    const own = files.filter(({ output }) => output === name);
    refs[name] = await refOf(own, namesOne(pattern, own), blobOf, shelf);
  }
  return refs;
}

/** Who takes files in knows them by where they lie, the module by what it called them. */
function refuseWritten(error: unknown, files: readonly TakenFile[]): never {
  const written = isSkeinError(error, 'MODULE_OUTPUT')
    ? files.find(({ taken }) => taken === error.data['file'])
    : undefined;
  if (written === undefined) throw error;
  throw new Error(
    `output "${written.output}": ${JSON.stringify(written.path.slice(0, 200))} was still written to when the module had ended: let the module wait for what writes it`,
  );
}

async function refOf(
  files: readonly TakenFile[],
  single: boolean,
  blobOf: ReadonlyMap<string, Named>,
  shelf: FileShelf,
): Promise<FilesRef> {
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

/** A full disk is the node's fault, not the module's. */
function codeOfFailure(error: unknown): ErrorCode {
  return isSkeinError(error, 'BLOB_DISK_FULL') || isSkeinError(error, 'BLOB_STORE_FAILED')
    ? 'NODE_EXHAUSTED'
    : 'MODULE_OUTPUT';
}
