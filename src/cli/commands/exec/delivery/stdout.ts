/** Writes the redirected standard output of `skein exec`, in the order of the items. */
import {
  createReadStream,
  existsSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  renameSync,
  rmSync,
  statfsSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import * as path from 'node:path';
import { Writable } from 'node:stream';
import { diskSpaceFromStatfs } from '../../../../io/disk/disk-space.ts';
import { errorMessage, isSkeinError, tryOr, usageError } from '../../../../errors.ts';
import { PACKED_BYTES_MAX } from '../../../../io/blobs/pack.ts';
import type { LogWriter } from '../../../../terminal/output.ts';
import type { Client } from '../../../../client/client.ts';
import { readPack, waitForBlobQuietly } from '../../../../client/download/download.ts';
import { hasColour, type CliIo } from '../../../io.ts';
import { oneLine } from '../../../output/format.ts';
import type { Batch, OutputFile, StdoutRef } from '../batches/batch.ts';
import { syncDescriptor, syncPath } from './durable-paths.ts';

/** The number of small outputs in one request or write. They cannot exceed a pack's size. */
const PACKED_MAX = 200;
/** Beyond this size of the spool, small outputs stay in the cluster until it is their turn. */
const SPOOL_BYTES_MAX = 256 * 1024 * 1024;
/** A large output waits here only if the disk has this many times its size free. */
const KEPT_OUTPUT_FACTOR = 4;
const SPOOL_READ_BYTES = 1024 * 1024;
const NEWLINE = 0x0a;

export class OrderedStdout {
  readonly #io: CliIo;
  readonly #client: Client;
  readonly #batch: Batch;
  #numbers: readonly number[];
  readonly #signal: AbortSignal;
  readonly #terminal: LogWriter | undefined;
  /** The position in `#numbers` of the first item whose output has not been written. */
  #next = 0;
  #writing: Promise<void> | undefined;
  #failure: unknown;
  /** The large outputs that are being copied to the journal's directory, by CID. */
  readonly #keeping = new Set<string>();

  /** @param numbers The items of the batch, in order. */
  constructor(
    io: CliIo,
    client: Client,
    batch: Batch,
    numbers: readonly number[],
    signal: AbortSignal,
  ) {
    this.#io = io;
    this.#client = client;
    this.#batch = batch;
    this.#numbers = numbers;
    this.#signal = signal;
    if (io.stdout.isTTY)
      this.#terminal = io.stdout.logWriter({ colours: hasColour(io, io.stdout), redraw: true });
  }

  /** Stops waiting for these items. Call this before the first `advance`. */
  skip(numbers: ReadonlySet<number>): void {
    this.#numbers = this.#numbers.filter((number) => !numbers.has(number));
  }

  /** Writes, in the background, the output of each item that only ended items precede. */
  advance(): void {
    if (this.#writing !== undefined || this.#failure !== undefined) return;
    const group = this.#nextGroup();
    if (group.length === 0) return;
    this.#writing = this.#write(group)
      .catch((error: unknown) => void (this.#failure = error))
      .finally(() => {
        this.#writing = undefined;
        this.advance();
      });
  }

  /** Resolves when all that can be written has been. */
  async finish(): Promise<void> {
    this.advance();
    while (this.#writing !== undefined) await this.#writing;
    this.#terminal?.end();
    this.throwIfFailed();
  }

  /** Whether the reader has closed the pipe, as in `skein exec … | head`. That is not an error. */
  get isDiscarded(): boolean {
    return (this.#failure as NodeJS.ErrnoException | undefined)?.code === 'EPIPE';
  }

  throwIfFailed(): void {
    const failure = this.#failure;
    if (failure === undefined || this.isDiscarded) return;
    if (isSkeinError(failure) || this.#signal.aborted) throw failure;
    throw usageError(`Cannot write standard output: ${errorMessage(failure)}`);
  }

  /** Copies the outputs that wait for earlier items to the spool, before their node disappears. */
  async keepWaiting(): Promise<void> {
    const batch = this.#batch;
    const { journal } = batch;
    for (const number of this.#numbers.slice(this.#next)) {
      const ref = batch.ended.get(number)?.stdout;
      if (journal?.isOpen !== true || ref === undefined || isSpooled(batch, ref)) continue;
      const offset = journal.spoolBytes;
      for await (const bytes of this.#contentOf(ref)) journal.spool(bytes);
      batch.add({ type: 'spooled', offsets: { [ref.cid]: offset } });
    }
  }

  /**
   * Makes sure that the cluster can soon drop the output of an ended item. Returns false if there is
   * no space for it here, so that it must wait for the earlier items.
   */
  keep(number: number): boolean {
    const { journal, ended } = this.#batch;
    const ref = ended.get(number)!.stdout!;
    if (number < (this.#numbers[this.#next] ?? Infinity) || this.#keeping.has(ref.cid)) return true;
    const file = journal!.outputPath(ref.cid);
    if (isSmall(ref) || this.#keeping.size > 0) return !isSmall(ref);
    const disk = tryOr(() => statfsSync(path.dirname(path.dirname(file))), undefined);
    if (disk === undefined || diskSpaceFromStatfs(disk).free < KEPT_OUTPUT_FACTOR * ref.size)
      return false;
    this.#keeping.add(ref.cid);
    void saveDurably(this.#contentOf(ref), file)
      .catch(() => undefined)
      .then(async () => {
        this.#keeping.delete(ref.cid);
        await this.#dropKept(ref);
      })
      .catch(() => undefined);
    return true;
  }

  /** Takes the next items: one with a large output, or several with small ones. */
  #nextGroup(): number[] {
    const { ended, written } = this.#batch;
    const group: number[] = [];
    for (; group.length < PACKED_MAX && ended.has(this.#numbers[this.#next] ?? 0); this.#next++) {
      const number = this.#numbers[this.#next]!;
      const { stdout } = ended.get(number)!;
      if (stdout === undefined || written.has(number)) continue;
      if (!isSmall(stdout)) return group.length === 0 ? [this.#numbers[this.#next++]!] : group;
      group.push(number);
    }
    return group;
  }

  async #write(numbers: readonly number[]): Promise<void> {
    const batch = this.#batch;
    const refs = numbers.map((number) => batch.ended.get(number)!.stdout!);
    const pieces = isSmall(refs[0]!) ? [await this.#joined(refs)] : this.#contentOf(refs[0]!);
    const file = outputFileOf(this.#io);
    const bytes = refs.reduce((sum, { size }) => sum + size, 0);
    if (file !== undefined) batch.add({ type: 'writing', file, bytes });
    for await (const piece of pieces) {
      this.#signal.throwIfAborted();
      if (this.#terminal === undefined) await this.#io.stdout.copyUnsanitized(piece);
      else this.#terminal.write(piece);
    }
    batch.add({ type: 'written', numbers, file: outputFileOf(this.#io) });
    await this.#dropKept(refs[0]!);
  }

  /** Deletes the copy of a large output, unless another item has the same one still to write. */
  async #dropKept(ref: StdoutRef): Promise<void> {
    const { ended, written, journal } = this.#batch;
    if (!isKept(this.#batch, ref)) return;
    if (
      [...ended.values()].some(
        ({ number, stdout }) => stdout?.cid === ref.cid && !written.has(number),
      )
    )
      return;
    if (outputFileOf(this.#io) !== undefined) await syncDescriptor(this.#io.stdout.descriptor!);
    await journal!.sync();
    rmSync(journal!.outputPath(ref.cid), { force: true });
  }

  async #joined(refs: readonly StdoutRef[]): Promise<Buffer> {
    const { journal, spooled } = this.#batch;
    const pieces = new Map<string, Uint8Array>();
    for (const ref of refs.filter((each) => isSpooled(this.#batch, each)))
      pieces.set(ref.cid, journal!.readSpool(spooled.get(ref.cid)!, ref.size));
    const cids = [...new Set(refs.map(({ cid }) => cid))].filter((cid) => !pieces.has(cid));
    const pack = cids.length === 0 ? [] : await readOutputs(this.#client, cids, this.#signal);
    for (const [at, cid] of cids.entries()) pieces.set(cid, pack[at]!);
    return Buffer.concat(refs.map(({ cid }) => pieces.get(cid)!));
  }

  async *#contentOf(ref: StdoutRef): AsyncGenerator<Buffer> {
    const { journal, spooled } = this.#batch;
    const { cid, size } = ref;
    if (isKept(this.#batch, ref)) return yield* createReadStream(journal!.outputPath(cid));
    if (isSpooled(this.#batch, ref)) {
      for (let at = 0; at < size; at += SPOOL_READ_BYTES)
        yield journal!.readSpool(spooled.get(cid)! + at, Math.min(SPOOL_READ_BYTES, size - at));
      return;
    }
    await waitForBlobQuietly(this.#client, cid, this.#signal);
    yield* await this.#client.download(`/api/v1/blobs/${cid}/content`, { signal: this.#signal });
  }
}

/** Copies small outputs to the batch's spool, so that `--resume` has them without their node. */
export async function spoolStdout(
  client: Client,
  batch: Batch,
  refs: readonly StdoutRef[],
  signal: AbortSignal,
): Promise<void> {
  const { journal } = batch;
  const wanted = refs.filter((ref) => isSmall(ref) && !isSpooled(batch, ref));
  const all = [...new Set(wanted.map(({ cid }) => cid))];
  while (all.length > 0) {
    if (journal?.isOpen !== true || journal.spoolBytes >= SPOOL_BYTES_MAX) return;
    const cids = all.splice(0, PACKED_MAX);
    const pack = await readOutputs(client, cids, signal);
    const offsets: Record<string, number> = {};
    let offset = journal.spoolBytes;
    for (const [at, cid] of cids.entries()) {
      offsets[cid] = offset;
      offset += pack[at]!.byteLength;
    }
    journal.spool(Buffer.concat(pack));
    batch.add({ type: 'spooled', offsets });
  }
}

function readOutputs(
  client: Client,
  cids: readonly string[],
  signal: AbortSignal,
): Promise<Uint8Array[]> {
  return client.reconnecting(() => readPack(client, cids, signal), signal);
}

/** Whether the output is stored with the batch's journal. */
export function isSpooled(batch: Batch, ref: StdoutRef): boolean {
  const { journal, spooled } = batch;
  return (
    journal?.hasSpooled((spooled.get(ref.cid) ?? Infinity) + ref.size) === true ||
    isKept(batch, ref)
  );
}

function isKept({ journal }: Batch, ref: StdoutRef): boolean {
  return !isSmall(ref) && journal?.isOpen === true && existsSync(journal.outputPath(ref.cid));
}

async function saveDurably(content: AsyncIterable<Buffer>, file: string): Promise<void> {
  const directory = path.dirname(file);
  const partial = `${file}.part`;
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  try {
    await writeFile(partial, content, { flush: true });
    renameSync(partial, file);
  } finally {
    rmSync(partial, { force: true });
  }
  await Promise.all([directory, path.dirname(directory)].map(syncPath));
}

function isSmall({ size }: StdoutRef): boolean {
  return size <= PACKED_BYTES_MAX;
}

/** Returns the regular file that receives standard output, if there is one. */
export function outputFileOf({ stdout }: CliIo): OutputFile | undefined {
  const { descriptor } = stdout;
  if (descriptor === undefined) return undefined;
  const stats = tryOr(() => fstatSync(descriptor, { bigint: true }), undefined);
  return stats?.isFile() === true
    ? { id: `${stats.dev} ${stats.ino}`, size: Number(stats.size) }
    : undefined;
}

/**
 * Prepares standard output for a resumed batch, and returns a note on what it will hold. If the
 * shell has emptied the file with the earlier output, that output is written again.
 * @param now The file as it was before this process printed anything, since it may be stderr too.
 */
export function continueStdout(
  io: CliIo,
  batch: Batch,
  now: OutputFile | undefined,
): string | undefined {
  const { outputFile, writing, written } = batch;
  if (now !== undefined && now.id === (writing?.file ?? outputFile)?.id) {
    if (now.size === 0) {
      batch.add({ type: 'unwritten' });
      return 'the file for standard output has been emptied, so it gets the output of all items';
    }
    if (now.size < (writing?.file ?? outputFile!).size)
      return 'warning: the file for standard output has become shorter, and the earlier output is not written again';
    if (writing === undefined || now.size === writing.file.size) return undefined;
    if (now.size > writing.file.size + writing.bytes)
      return 'warning: the earlier command was killed while it wrote standard output, so some of that may be repeated';
    // The earlier process was killed during this write, which is now repeated.
    ftruncateSync(io.stdout.descriptor!, writing.file.size);
    return undefined;
  }
  if (written.size === 0 || io.stdout.isTTY) return undefined;
  return 'standard output continues where the earlier command stopped';
}

/** Returns a warning if the output that these items still have to write is repeated or out of order. */
export function orderWarning(
  io: CliIo,
  batch: Batch,
  numbers: readonly number[],
): string | undefined {
  const { ended, written, lastWritten, lines } = batch;
  const late = numbers.find(
    (number) =>
      number <= lastWritten &&
      !written.has(number) &&
      (!batch.isDone(number) || ended.get(number)!.stdout !== undefined),
  );
  if (late === undefined || io.stdout.isTTY) return undefined;
  const advice =
    outputFileOf(io) === undefined
      ? ''
      : '. To rewrite the file in order, run `skein exec --resume` again with > instead of >>';
  return `warning: items that run again, such as ${lines[late - 1]}, print after the earlier standard output, which keeps what they printed before${advice}`;
}

/** Returns a stream that writes each line to standard output after the node's name. */
export function labelledStdout(io: CliIo, node: string): Writable {
  const label = Buffer.from(`${oneLine(node)}: `);
  let isMidLine = false;
  const send = (bytes: Buffer, done: (error?: Error) => void): void =>
    void io.stdout.copyUnsanitized(bytes).then(() => done(), done);
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      const parts: Buffer[] = [];
      for (let from = 0; from < chunk.length;) {
        const end = chunk.indexOf(NEWLINE, from) + 1 || chunk.length;
        if (!isMidLine) parts.push(label);
        parts.push(chunk.subarray(from, end));
        isMidLine = chunk[end - 1] !== NEWLINE;
        from = end;
      }
      send(Buffer.concat(parts), done);
    },
    final: (done) => (isMidLine ? send(Buffer.of(NEWLINE), done) : done()),
  });
}
