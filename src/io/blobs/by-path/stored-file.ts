/** A blob's file in a node's store, as the node's own user reads it from another process. */
import { constants, type Stats } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import path from 'node:path';
import { SkeinError } from '../../../errors.ts';
import { readCid } from '../../../protocol/blobs/cid.ts';
import { writeParts } from '../../disk/sparse-files.ts';
import { nameChunks } from '../import-file.ts';
import { isSealed, isUnsynced, wholeFile } from '../layout.ts';
import { SMALL_BYTES_MAX } from '../small-io.ts';
import { chunksOfFile, withDigests } from '../upload/chunks.ts';

export class StoredFile {
  readonly size: number;
  /**
   * Whether the node stored the file after the command started. The node has then just hashed it
   * and recorded its use. An older file may have decayed without a write that breaks its seal.
   */
  readonly isFresh: boolean;
  readonly #cid: string;
  readonly #handle: FileHandle;

  private constructor(cid: string, handle: FileHandle, stats: Stats, sinceMs: number) {
    this.#cid = cid;
    this.#handle = handle;
    this.size = stats.size;
    this.isFresh = stats.birthtimeMs >= sinceMs;
  }

  /**
   * Returns undefined unless the store has the blob, and has marked it as intact.
   * @param sinceMs The time at which the command started.
   */
  static async open(
    storePath: string,
    text: string,
    sinceMs: number,
  ): Promise<StoredFile | undefined> {
    const cid = readCid(text)?.cid;
    if (cid === undefined) return undefined;
    const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
    const handle = await open(path.join(storePath, wholeFile(cid)), flags).catch(() => undefined);
    if (handle === undefined) return undefined;
    const stats = await handle.stat().catch(() => undefined);
    if (stats !== undefined && isIntact(stats)) return new StoredFile(cid, handle, stats, sinceMs);
    await handle.close();
    return undefined;
  }

  /**
   * Copies the content into an empty file, and keeps its holes.
   * @throws SkeinError BLOB_INVALID if the copy may differ from the blob; errors of `target` are
   * passed through.
   */
  async copyTo(target: FileHandle, signal: AbortSignal): Promise<void> {
    let chunks = written(this.#chunks(), target, signal);
    // The store may have recreated a small file from older data, such as its journal.
    if (this.isFresh && this.size > SMALL_BYTES_MAX) {
      for await (const _ of chunks);
      const isDeleted = (await this.#handle.stat()).nlink === 0;
      if (!isDeleted) return;
      // The node has either evicted the file or found it corrupt, and only its hash shows which.
      await target.truncate();
      chunks = written(this.#chunks(), target, signal);
    }
    const { cid } = await nameChunks(withDigests(chunks));
    if (cid !== this.#cid) throw this.#damaged();
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    let after: Stats;
    try {
      yield* chunksOfFile(this.#handle, this.size);
      after = await this.#handle.stat();
    } catch (cause) {
      throw this.#damaged(cause);
    }
    if (!isIntact(after) || after.size !== this.size) throw this.#damaged();
  }

  #damaged(cause?: unknown): SkeinError {
    const cid = this.#cid;
    return new SkeinError(
      'BLOB_INVALID',
      `the node's copy of ${cid} is damaged`,
      { cid },
      { cause },
    );
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

function isIntact(stats: Stats): boolean {
  return stats.isFile() && (isSealed(stats) || isUnsynced(stats));
}

/** Yields each chunk after writing it to `target`. */
async function* written(
  chunks: AsyncIterable<Uint8Array>,
  target: FileHandle,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let position = 0;
  for await (const chunk of chunks) {
    signal.throwIfAborted();
    await writeParts(target, chunk, position);
    position += chunk.byteLength;
    yield chunk;
  }
}
